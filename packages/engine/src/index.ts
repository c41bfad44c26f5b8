export { endIfBroken } from './deprecated.js';
export { targetBitmap, type CollectiveOptions, type TargetOutcome } from './xstream/collective.js';
export { failPoint, type FaultChange } from './fault_config.js';
export { IdleWatch } from './xstream/idle_watch.js';
export { IncastVariables, type IvNamespaceSpec } from './iv/incast_variables.js';
export { IvNamespace, NO_MASTER, type IvFetchOptions, type IvNamespaceOptions, type IvUpdateOptions } from './iv/iv_namespace.js';
export { IvNamespaces } from './iv/iv_namespaces.js';
export type { IvWireClass } from './iv/iv_transport.js';
export {
  IvClassId,
  type IvChange,
  type IvClass,
  type IvFetchMessage,
  type IvGroup,
  type IvKey,
  type IvSyncMessage,
  type IvSyncMode,
  type IvTransport,
  type IvUpdateMessage,
} from './iv/iv_types.js';
export { moduleVersion, packEngineVersion, SYSTEM_PROTOCOL } from './module_versions.js';
export { RasId, RasSeverity, RasType, raiseRas, type RasNotice } from './ras.js';
export type { SchedTierSpace } from './sched/pressure.js';
export { ReqFlag, ReqType } from './sched/request_type.js';
export type { SchedRequest } from './sched/sched_request.js';
export { XstreamScheduler, type RequestClass } from './sched/xstream_scheduler.js';
export { startEngine } from './start_engine.js';
export { DEAD_RANKS } from './swim/swim_events.js';
export { tlsKey, TlsTag } from './xstream/tls_key.js';
export type {
  AutoFaulty,
  DataTier,
  DrpcMethodHandler,
  EngineInfo,
  EngineModule,
  EngineOptions,
  ModuleInstance,
  ModuleSpecifier,
  OffloadJob,
  RunningEngine,
  StandaloneOptions,
  TargetXstream,
  TlsKey,
  Xstream,
} from './types.js';
