export type { PoolAcl, PoolEvictParams, PoolSvcCreateParams, PoolSvcTarget, PoolTgtCreateParams } from './api.js';
export { dsPoolReplaceShard } from './integrity/shard_repair.js';
export { POOL_CHILDREN, clientTiers, dsPoolChildLookup, type DsPoolChild, type PoolChildren } from './shard/child.js';
export { decodeText, decodeU32, decodeU64, decodeUuid, encodeText, encodeU32, encodeU64, encodeUuid } from './service/codec.js';
export { dsDeviceLed, dsDeviceList, dsDevicePools, dsDeviceSetFaulty, dsDeviceSpace, type DeviceListing } from './devices/device_orders.js';
export { dsDeviceReplace } from './devices/engine_devices.js';
export { LocalCaller } from './local_caller.js';
export { poolModule, poolModuleWith, type PoolModuleOptions } from './module.js';
export { attrsDel, attrsGet, attrsList, attrsSet, type Attr } from './ops/attr_ops.js';
export { poolHasBounds } from './level/engines.js';
export { poolConnect, poolDisconnect, poolEvict, poolHandle } from './ops/handles.js';
export { REINT_NO_DATA_SYNC, poolLabel, poolPropsGet } from './service/pool_props.js';
export {
  PoolService,
  type PoolMapChanged,
  type PoolServiceExtension,
  type PoolServiceExtensionFactory,
  type PoolServiceHost,
  type Written,
} from './service/pool_service.js';
export { checkPoolHandle, checkServer, servePoolRpc, type ServiceContext, type ServiceResult } from './serve.js';
export {
  dsPoolQueryTargets,
  dsPoolSvcCreate,
  dsPoolSvcDeleteAcl,
  dsPoolSvcDestroy,
  dsPoolSvcEvict,
  dsPoolSvcGetAcl,
  dsPoolSvcGetProp,
  dsPoolSvcListContainers,
  dsPoolSvcOverwriteAcl,
  dsPoolSvcQuery,
  dsPoolSvcSetProp,
  dsPoolSvcUpdateAcl,
  dsPoolTgtCreate,
  dsPoolTgtDestroy,
} from './svc_client.js';
export {
  dsPoolSvcDoubts,
  dsPoolSvcDrain,
  dsPoolSvcEvalSelfHeal,
  dsPoolSvcExclude,
  dsPoolSvcExtend,
  dsPoolSvcHealth,
  dsPoolSvcRanks,
  dsPoolSvcRebuildFailure,
  dsPoolSvcRebuildStart,
  dsPoolSvcRebuildStop,
  dsPoolSvcReint,
  dsPoolSvcUpgrade,
  type PoolExtendParams,
  dsPoolSvcRetire,
} from './membership/client.js';
export { poolRetiredRanks } from './membership/retirement.js';
export { dsPoolDrainSelf } from './membership/own_targets.js';
export { planResumption, type RebuildRequest } from './membership/rebuild_policy.js';
export { rebuildRulesOf } from './membership/map_change.js';
export { poolEndMovement, type MovementEnd } from './membership/end_movement.js';
export { PATH_ROOT as POOL_PATH_ROOT, PoolKey } from './service/layout.js';
export type { ContainerState } from './service/container_state.js';
export { isOutAfterFailure, type TargetFailure } from './membership/return_plan.js';
export type { AuditTargets, ContainerAudit, PoolDiscardOptions, PoolRebuild, ReconciledContainer } from './service/pool_rebuild.js';
export { dsPoolSvcAddReplicas, dsPoolSvcRemoveReplicas, dsPoolSvcStop } from './replicas/client.js';
export { PoolStorage } from './shard/storage.js';
export { storedEpoch } from './shard/stored_epoch.js';
export { svcCall } from './svc_call.js';
export type { OpId } from './service/svc_ops.js';
export { poolTargetProps, type PoolTargetProps, type ReclaimMode } from './shard/target_props.js';
export { POOL_SYSTEM, PoolSystem, dsPoolLookup, type DsPool, type PoolIvClassFactory } from './system.js';
export type { PoolIv } from './iv/pool_iv.js';
export type { SystemSelfHeal } from './membership/system_policy.js';
export type { PoolHandleRecord } from './user.js';
export { domainsMissingSince } from './health/tolerance.js';
export { withoutReturning } from './membership/map_plan.js';
export type { TargetReport } from './faults/target_report.js';
