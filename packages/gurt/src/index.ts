export { AssertionError, COSTLY_ASSERTS, assert, assertNever, unreachable } from './assert.js';
export { BufferView, DONE, appended, extended, internedBytes } from './deprecated.js';
export { Backoff, type BackoffOptions } from './backoff.js';
export { BinaryHeap } from './binary_heap.js';
export { decodeByteText, encodeByteText, printableByteText } from './text/byte_text.js';
export { systemClock, type Clock, type Timer } from './clock.js';
export { Semaphore, forEachLimit } from './concurrency.js';
export { envBoolean, envUnsigned, type Environment } from './env.js';
export {
  addDebugGroup,
  addDebugStream,
  configureLogging,
  getLogger,
  logLevelOf,
  markLog,
  setLogRank,
  type LogFields,
  type Logger,
  type LogOptions,
} from './log/log.js';
export { fileWriter, type LogWriter } from './log/log_writer.js';
export { steadyOutput } from './log/steady_output.js';
export { LOG_FACILITIES, LogLevel, LogMask, logLevelParse } from './log/log_mask.js';
export { fileSystemSpace, fileSystemSpaceSync, type FileSystemSpace } from './file_system_space.js';
export { PortClaims, findFreePorts, portsAreFree, type FreePortsOptions } from './free_ports.js';
export { IntChains, IntMap, intKeyOf, type Chained } from './int_map.js';
export { parseUnsigned, parseUnsignedBig, unsignedOption } from './text/integer.js';
export { keyModeMax } from './key_mode.js';
export { LruMap } from './lru_map.js';
export { optimizeSooner } from './optimize_sooner.js';
export { andThen, type Maybe } from './maybe.js';
export { Slab } from './slab.js';
export { pemCertificates, readPem } from './pem.js';
export { pollUntil, type PollOptions } from './poll.js';
export { identifyProcess, processState, waitForProcessEnd, type ProcessIdentity, type ProcessState } from './process_identity.js';
export { seededRandom, systemRandom, type Random } from './random.js';
export { RateLimit } from './rate_limit.js';
export { readLimited } from './read_limited.js';
export { Reloading } from './reloading.js';
export { cgroupLimits, memoryBudget, usableCpus, usableMemoryBytes, type CgroupLimits } from './resource_limits.js';
export { replaceFile, syncFolder } from './replace_file.js';
export type { Duration, TimerSnapshot } from './telemetry/duration.js';
export type { HistogramShape } from './telemetry/histogram.js';
export {
  METRIC_TYPE_CODES,
  type Counter,
  type Gauge,
  type MemoryInfo,
  type Metric,
  type MetricBucket,
  type MetricInfo,
  type MetricNodeType,
  type MetricSnapshot,
  type MetricStats,
  type MetricType,
  type Timestamp,
} from './telemetry/metric.js';
export { systemMetricClock, type MetricClock, type ReadMetricClock } from './telemetry/metric_clock.js';
export { formatMetricCsv, formatMetricTree, type MetricTextOptions } from './telemetry/metric_text.js';
export {
  decodeMetricsReply,
  decodeMetricsRequest,
  encodeMetrics,
  type MetricsReply,
  type MetricsRequest,
} from './telemetry/metric_wire.js';
export type { MetricNode } from './telemetry/metric_tree.js';
export { prometheusText, type MetricSource } from './telemetry/prometheus.js';
export { prometheusName } from './telemetry/prometheus_name.js';
export type { StatsGauge } from './telemetry/stats.js';
export { Telemetry, telemetry } from './telemetry/telemetry.js';
export { Upkeep, type UpkeepOptions } from './upkeep.js';
export { GurtError, errorMessage, type GurtErrorName } from './error.js';
export { FailGroup, FailId, FailMode, failGroupOf, failIdOf } from './fault/fail_id.js';
export { FaultAttribute, type FaultAttributeOptions } from './fault/fault_attribute.js';
export { loadFaultConfig, parseFaultConfig, type FaultConfig } from './fault/fault_config.js';
export { FaultInjection, faults } from './fault/fault_injection.js';
