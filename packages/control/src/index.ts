export { fileFailure, readAclFile } from './acl_file.js';
export { formatAcl, type AclWithOwners } from './text/acl_text.js';
export { ConfigError, loadConfig, parseConfig, type ConfigErrorKind, type ConfigProblem, type ConfigSchema } from './config/config_file.js';
export { Fault, findFault, isFault, quoteText, type FaultFields } from './fault.js';
export * as clientFaults from './client_faults.js';
export { ContextError, describeError, formatStatus, jsonStatus, resolutionOf, rootCause, statusText } from './text/error_text.js';
export {
  NotLeaderError,
  NotReplicaError,
  PoolNotFoundError,
  RpcStatusError,
  Sentinel,
  annotateError,
  decodeWireError,
  type AnnotatedError,
} from './wire_error.js';
export { CLIENT_TRANSPORT_NO_EFFECT, configNotices, type NoEffectKeys } from './config/config_notices.js';
export { HostList, HostListError } from './config/host_list.js';
export { RankSet, RankSetError, formatRanges } from './rank_set.js';
export { formatBinaryBytes, formatBytes, parseSize, sizeComplaint } from './text/size.js';
export { formatBanner, formatEntity, formatTable, indentText, type EntityAttribute } from './text/text_table.js';
export { KeyValueError, parseKeyValues, parseKeys } from './text/key_value.js';
export { SYSTEM_NAME_RULE, isLabel, isLabelOrUuid, isSystemName } from './text/label.js';
export {
  MEMBER_STATES,
  MEMBER_STATE_MASK_ALL,
  memberStateBit,
  memberStateByName,
  parseMemberStates,
  type MemberState,
} from './member_state.js';
export { yamlText } from './text/yaml_text.js';
export { DAOS_VERSION, buildText, currentBuild, versionLine, versionedSystemName } from './version.js';
export {
  CONTROL_PORT_DEFAULT,
  SYSTEM_NAME_DEFAULT,
  controlConfigFailure,
  defaultControlConfig,
  loadControlConfig,
  localConfigPaths,
  resolveHosts,
  type ControlConfig,
} from './config/control_config.js';
export { CallTimeoutError, type CallOptions, type Component, type RpcTransport, type TransportConfig } from './rpc/transport.js';
export { GrpcTransport } from './rpc/grpc_transport.js';
export { loadGrpc } from './rpc/load_grpc.js';
export { MsUnreachableError, invokeMs, isUnavailable, isUninitialized, type MsContext, type MsRequest } from './rpc/ms_request.js';
export { HostErrors, invokeHosts, type HostResults } from './rpc/host_request.js';
export { SYSTEM_TIMING, backoffMs, formatDuration, type Timing } from './rpc/timing.js';
export { ControlLog, type ControlLogLevel, type ControlLogMask, type ControlLogOptions } from './control_log.js';
export { ControlClient, type ControlClientOptions, type ControlOptions } from './api/control_client.js';
export {
  followReplicas,
  getAttachInfo,
  leaderQuery,
  systemErase,
  systemExclude,
  systemQuery,
  systemStart,
  systemStop,
  type LeaderInfo,
  type MemberSelection,
} from './api/system.js';
export {
  systemCheckDisable,
  systemCheckEnable,
  systemCheckGetPolicy,
  systemCheckQuery,
  systemCheckRepair,
  systemCheckSetPolicy,
  systemCheckStart,
  systemCheckStop,
  type CheckPolicy,
} from './api/system_check.js';
export { systemGetAttr, systemGetProp, systemSetAttr, systemSetProp } from './api/system_attributes.js';
export {
  REBUILD_OPERATIONS,
  systemCleanup,
  systemDrain,
  systemRebuild,
  systemSelfHealEval,
  type RebuildOperation,
} from './api/system_pools.js';
export { SELF_HEAL_FLAGS, SYSTEM_PROPERTIES, checkSystemProperty, systemProperty, type SystemProperty } from './system_property.js';
export { engineFailures, storageFormat, storageScan, type StorageFormatOptions, type StorageScanOptions } from './api/storage.js';
export {
  poolCreate,
  poolDestroy,
  poolEvict,
  poolGetProp,
  poolList,
  poolQuery,
  poolContainerUsage,
  poolQueryTargets,
  poolSetProp,
  targetStateName,
  type PoolCreateParams,
  type PoolListing,
} from './api/pool.js';
export {
  poolDrain,
  poolExclude,
  poolExtend,
  poolRebuildStart,
  poolRebuildStop,
  poolReintegrate,
  poolUpgrade,
  type PoolRanksParams,
} from './api/pool_ranks.js';
export { replaceProblem, systemReplace, systemReplaceWait, type ReplaceParams } from './api/system_replace.js';
export { systemRetire } from './api/system_retire.js';
export { poolResize, type PoolResizeParams } from './api/pool_resize.js';
export { systemRecover, type SystemRecoverParams } from './api/system_recover.js';
export { FAULT_ROLLED_BACK, databaseAcceptRollback, poolAcceptRollback, type AcceptRollbackOptions } from './api/rollback.js';
export { poolDeleteAcl, poolGetAcl, poolOverwriteAcl, poolUpdateAcl } from './api/pool_acl.js';
export { containerSetOwner } from './api/container.js';
export {
  deviceLed,
  deviceReplace,
  deviceSetFaulty,
  nvmeAddDevice,
  nvmeRebind,
  smdQuery,
  type DeviceOptions,
  type LedOrder,
  type SmdQueryOptions,
} from './api/devices.js';
export { LOG_FUNCTIONS, SERVER_INFOS, SERVER_LOGS, collectLog, type CollectLogParams, type LogFunction } from './api/support.js';
export { DMG_LOG_FOLDER, HOST_LOG_FOLDERS, archiveCollectedLogs } from './log_archive.js';
export { SSD_WARNING, joinedRankProblems } from './rank_reason.js';
export { planServerConfig, type HostOffer, type NetClass, type ServerConfigWishes } from './config/server_config_plan.js';
export { hostActivity } from './api/activity.js';
export { cartCtlChange } from './api/cart_ctl.js';
export { poolListTransactions } from './api/transactions.js';
export { networkScan } from './api/network.js';
export { formatFabric, hostFabric, type HostFabric } from './host/fabric.js';
export { Sysfs } from './host/sysfs.js';
export { formatTopology, readTopology, type Topology } from './host/topology.js';
export { formatTargetInfo, targetInfoJson, type TargetInfo } from './target_info.js';
export { checkLogWords, type LogWords } from './log_names.js';
export { setEngineLogMasks, type LogMaskOptions } from './api/log_masks.js';
export { MetricNotFoundError, metricsList, metricsQuery, type MetricsHost, type MetricsOptions } from './api/metrics.js';
export { METRICS_PORT_DEFAULT } from './metrics_port.js';
export {
  PrometheusTextError,
  isSampled,
  parsePrometheusText,
  type MetricLabels,
  type MetricSet,
  type MetricSetType,
  type ScrapedMetric,
} from './text/prometheus_text.js';
export { poolScrub, poolScrubWait, scrubJson, scrubLine, scrubLines, scrubProblem, type ScrubAction } from './api/scrub.js';
export { silentPoolProblem, type PoolHealth } from './pool_health.js';
export { tierBytesOfShare } from './api/pool_size.js';
export {
  POOL_QUERY_BITS,
  POOL_QUERY_MASK_DEFAULT,
  formatPoolQuery,
  isPoolHealthy,
  isWarning,
  poolInfoJson,
  tierImbalance,
  type PoolInfo,
  type PoolQueryPart,
  type PoolRebuild,
  type PoolTier,
} from './pool_info.js';
export { formatPoolList, poolName, type PoolListStyle } from './pool_list.js';
export { certificateExpiries, expiryMetrics, expiryWarnings, logExpiry, type CertificateExpiry } from './config/certificate_expiry.js';
export { readTextFile } from './text/text_file.js';
