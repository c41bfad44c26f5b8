export { withBoundMark, withMarkOf } from '../bound.js';
export { TX_OPS_MAX } from '../rpc.js';
export { dcObjRestoreBound } from './bound/restore.js';
export { forEachBounded } from './bounded.js';
export {
  dcObjKeyToAnchor,
  dcObjListAkeys,
  dcObjListDkeys,
  dcObjListRecxs,
  type ObjExtent,
  type ObjListOptions,
  type ObjPage,
} from './list/enumerate.js';
export { dcObjDkeysFrom } from './list/ascending.js';
export { dcObjSettleFailed } from './failed_writes.js';
export { dcObjFetch } from './fetch.js';
export { dcObjFetchMany, dcObjFindMany } from './fetch_many.js';
export { dcObjUpdate, type ObjIoOptions } from './io.js';
export type { ObjectLayout } from './layout.js';
export { dcObjInsert } from './lease/insert.js';
export { DcLease } from './lease/lease.js';
export { dcObjKeepRoster, dcObjLacks } from './lease/rosters.js';
export { dcObjLife, type ObjLife } from './life.js';
export { dcObjPunchMany, dcObjUpdateMany, type DkeyUpdate } from './modify_many.js';
export { NearIds } from './near_ids.js';
export { DcObject, dcObjOpen } from './object.js';
export { dcObjListAll, dcObjListChanges, type ChangedObject } from './list/oids.js';
export { dcObjPunch, dcObjPunchAkeys, dcObjPunchDkey, dcObjPunchSmall, dcTxPunchGroup } from './punch.js';
export { dcObjQueryKey } from './query.js';
export type { ObjQueryKeys, ObjQueryResult } from './query_group.js';
export { dcObjRepair, type ObjRepair } from './repair.js';
export { OPERATION_TIMEOUT_MS, type ObjOptions } from './retry.js';
export {
  LeaseSession,
  type LeaseHolder,
  type LeasePlace,
  type ObjectLease,
  type ObjectState,
  type SessionTransport,
} from './session/lease_session.js';
export type { SpaceNeeds } from './session/space_grants.js';
export { dcReaderSessionOpen, dcSessionOpen } from './session/transport.js';
export type { ObjFetched, ObjFetchOptions } from './shard_fetch.js';
export { dcObjDump, type DumpedValue } from './small/dump.js';
export { dcObjMaxEpochs } from './small/epochs.js';
export {
  dcObjFetchLinked,
  dcObjFetchLinkedAcross,
  dcObjFetchSmall,
  type ArrayLink,
  type LinkedValues,
  type SmallArray,
} from './small/linked.js';
export { dcTxExpect, dcTxRely } from './tx/modify.js';
export { dcTxRun, type TxRunOptions } from './tx/run.js';
export { DcTx, type TxOptions, type TxState } from './tx/tx.js';
export { dcObjInspect, dcObjVerify } from './verify.js';
export type { ObjVerdict } from './inspect_group.js';
