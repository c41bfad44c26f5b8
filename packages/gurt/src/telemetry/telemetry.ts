import { GurtError } from '../error.js';
import { getLogger } from '../log/log.js';
import { Duration, TimerSnapshot } from './duration.js';
import { bucketBounds, Histogram, type HistogramShape } from './histogram.js';
import { Counter, Gauge, MemoryInfo, Timestamp, type Metric, type MetricInfo, type MetricNodeType, type MetricSnapshot } from './metric.js';
import { systemMetricClock, type MetricClock, type ReadMetricClock } from './metric_clock.js';
import { metricPathNames, MetricNode } from './metric_tree.js';
import { StatsGauge, StatsMetric } from './stats.js';

/** Metrics of one registry: 1024 for the engine, 128 per target, as DAOS sizes its region. */
const METRICS_MAX = 1024 + 128 * 128;
/** Metrics of an ephemeral directory, unless it is told otherwise. */
const EPHEMERAL_METRICS_MAX = 1024;

const log = getLogger('telem');

/** A metric's constructor, as far as telling metrics apart needs it. */
type MetricClass<M extends Metric> = abstract new (...args: never[]) => M;

/**
 * Metrics by path, `/` between the levels as in DAOS: `pool/<uuid>/ops/pool_connect`, `io/ops/update/active/tgt_0`.
 * Asking for a path again gives the same metric; a path that holds another type throws OP_NOT_PERMITTED. One registry
 * per thread; snapshots travel.
 */
export class Telemetry {
  private readonly root: MetricNode;
  private readonly readClock: ReadMetricClock;
  private readonly refreshers = new Set<() => void>();

  constructor({ metricsMax = METRICS_MAX, readClock = systemMetricClock }: { metricsMax?: number; readClock?: ReadMetricClock } = {}) {
    this.root = new MetricNode('', '', { metricsMax, metrics: 0 });
    this.readClock = readClock;
  }

  counter(path: string, info: MetricInfo = {}): Counter {
    return this.obtain(path, Counter, () => new Counter(path, info));
  }

  gauge(path: string, info: MetricInfo = {}): Gauge {
    return this.obtain(path, Gauge, () => new Gauge(path, info));
  }

  timestamp(path: string, info: MetricInfo = {}): Timestamp {
    return this.obtain(path, Timestamp, () => new Timestamp(path, info));
  }

  statsGauge(path: string, info: MetricInfo = {}, histogram?: HistogramShape): StatsGauge {
    return this.obtain(path, StatsGauge, () => new StatsGauge(path, info), histogram);
  }

  /** Of one clock: asking again with another throws DURATION_MISMATCH. */
  duration(path: string, info: MetricInfo = {}, clock: MetricClock = 'realtime', histogram?: HistogramShape): Duration {
    const duration = this.obtain(path, Duration, () => new Duration(path, info, clock, this.readClock), histogram);
    if (duration.clock === clock) return duration;
    throw new GurtError('DURATION_MISMATCH', `duration ${path} uses clock ${duration.clock}, not ${clock}`);
  }

  timerSnapshot(path: string, info: MetricInfo = {}, clock: MetricClock = 'realtime'): TimerSnapshot {
    return this.obtain(path, TimerSnapshot, () => new TimerSnapshot(path, info, clock, this.readClock));
  }

  memoryInfo(path: string, info: MetricInfo = {}): MemoryInfo {
    return this.obtain(path, MemoryInfo, () => new MemoryInfo(path, info));
  }

  /**
   * Counts the values of a stats gauge or duration in buckets, which are counters `bucket_<n>` below `path`. Throws
   * INVAL for a bad shape, OP_NOT_PERMITTED for another type of metric or a second histogram.
   */
  initHistogram(metric: Metric, shape: HistogramShape, path = metric.path): void {
    if (!(metric instanceof StatsMetric)) {
      throw new GurtError('OP_NOT_PERMITTED', `metric ${metric.path} is a ${metric.type}, which has no histogram`);
    }
    const bounds = bucketBounds(metric.path, shape);
    const counters = bounds.map((bound, i) => {
      const range = `[${bounds[i - 1] ?? 0} .. ${Number.isFinite(bound) ? bound - 1 : 'inf'}]`;
      return this.counter(`${path}/bucket_${i}`, { description: `histogram bucket ${i} ${range}`, unit: 'elements' });
    });
    metric.useHistogram(new Histogram(bounds, counters));
  }

  /**
   * A directory that goes with all its metrics, such as a pool's. Its metrics are counted on their own; it may lie in
   * another one. Throws EXIST when there is something at the path.
   */
  addEphemeralDirectory(path: string, metricsMax = EPHEMERAL_METRICS_MAX): void {
    const names = metricPathNames(path);
    if (this.root.find(names)) throw new GurtError('EXIST', `metrics already exist at ${path}`);
    this.root.obtain(names).linkRegion({ metricsMax, metrics: 0 });
  }

  /** Throws METRIC_NOT_FOUND when there is no ephemeral directory at the path. */
  deleteEphemeralDirectory(path: string): void {
    if (this.find(path)?.type !== 'link') throw new GurtError('METRIC_NOT_FOUND', `ephemeral directory ${path} does not exist`);
    this.remove(path);
  }

  /** What is at a path, links on the way followed; undefined when there is nothing. */
  find(path: string): MetricNode | undefined {
    return path === '' ? this.root : this.root.find(metricPathNames(path));
  }

  /** The metric at a path. Throws METRIC_NOT_FOUND. */
  metric(path: string): Metric {
    const metric = this.find(path)?.metric;
    if (!metric) throw new GurtError('METRIC_NOT_FOUND', `metric ${path} does not exist`);
    return metric;
  }

  /** All nodes of some types (of all, by default) at and below a path, those above before those below. */
  list(path = '', types?: readonly MetricNodeType[]): MetricNode[] {
    const top = this.find(path);
    if (!top) return [];
    return [...top.walk()].filter((node) => node.path !== '' && (!types || types.includes(node.type)));
  }

  /** Removes a metric, or all below a directory, such as those of a pool that is gone. */
  remove(path: string): void {
    const names = metricPathNames(path);
    const last = names.pop();
    if (last !== undefined) this.root.find(names)?.remove(last);
  }

  /**
   * Runs `refresh` whenever metrics are about to be read: it sets those whose values are kept elsewhere, so that they cost
   * nothing in between. Returns what ends it.
   */
  onRead(refresh: () => void): () => void {
    this.refreshers.add(refresh);
    return () => {
      this.refreshers.delete(refresh);
    };
  }

  /** All metrics at and below a path, in the order of their paths. */
  snapshot(path = ''): MetricSnapshot[] {
    for (const refresh of this.refreshers) this.refreshWith(refresh);
    return this.metricsBelow(path)
      .map((metric) => metric.snapshot())
      .sort((a, b) => (a.path < b.path ? -1 : 1));
  }

  /** All metrics at and below a path are as new. */
  reset(path = ''): void {
    for (const metric of this.metricsBelow(path)) metric.reset();
  }

  /** Where it fails, metrics keep the values that they have, and all others are read. */
  private refreshWith(refresh: () => void): void {
    try {
      refresh();
    } catch (error) {
      log.warn(`some metrics are not up to date: ${String(error)}`);
    }
  }

  private metricsBelow(path: string): Metric[] {
    return this.list(path).flatMap(({ metric }) => metric ?? []);
  }

  private obtain<M extends Metric>(path: string, type: MetricClass<M>, make: () => M, histogram?: HistogramShape): M {
    const names = metricPathNames(path);
    const found = this.root.find(names);
    if (found?.metric instanceof type) return found.metric;
    if (found && found.type !== 'directory') throw new GurtError('OP_NOT_PERMITTED', `metric ${path} is a ${found.type}`);
    if (histogram) bucketBounds(path, histogram);
    const metric = make();
    this.root.place(names, metric);
    if (histogram) this.initHistogram(metric, histogram);
    return metric;
  }
}

/** The registry of this thread. */
export const telemetry = new Telemetry();
