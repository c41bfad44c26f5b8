export { BufferPool } from '@daos/gurt/internal';
export { tagAddress, uriOf, type Address } from './connection/address.js';
export { CartContext, cartClient, cartListen } from './context.js';
export type { CartListenOptions, CartOptions } from './options.js';
export {
  asDaosError,
  CollectiveNode,
  type CollectiveNodeOptions,
  type CollectiveOutcome,
  type CollectiveReply,
} from './collective/collective_node.js';
export {
  isExcluded,
  planCollective,
  type CollectiveGroup,
  type CollectivePlan,
  type CollectiveScope,
} from './collective/collective_plan.js';
export { runCollectiveNode, type CollectiveWork } from './collective/collective_run.js';
export type { CollectiveOptions, CollectiveResult, CorpcOps } from './collective/corpc.js';
export { treeChildren, treeParent, TREE_TOPOLOGY_DEFAULT, type TreeTopology } from './collective/tree.js';
export { defineOneWayRpc, defineRpc, messageCodec, opcodeOf, type RpcFeatureSpec, type RpcSpec } from './wire/define_rpc.js';
export { BULK_REF, type BulkHandle, type BulkPermission, type BulkRef } from './bulk/bulk_handle.js';
export { bulkTransfer, type BulkTransfer, type BulkTransferOptions } from './bulk/bulk_transfer.js';
export type { Fault, FaultHook, FaultPoint } from './fault.js';
export { GROUP_ID_DEFAULT, NO_RANK } from './group/group_id.js';
export { NO_INCARNATION, PrimaryGroup, type GroupChange, type PrimaryModify, type RankEvent } from './group/primary_group.js';
export type { GroupOp } from './group/rank_list.js';
export { type SecondaryGroup, type SecondaryGroupOptions, type SecondaryModify } from './group/secondary_group.js';
export { serve, serveOneWay, type ServedProtocol } from './call/handler_table.js';
export { PROTO_QUERY, URI_LOOKUP } from './protocol/internal_rpc.js';
export { NegotiatedProtocols, type ProtocolPeers } from './protocol/negotiated_protocols.js';
export { protoQuery } from './protocol/proto_query.js';
export { f, type Field, type MessageOf } from './wire/field.js';
export {
  TAG_SWIM,
  TAG_SYSTEM,
  targetTag,
  RpcFeature,
  type CallOptions,
  type CallResult,
  type DataProgress,
  type Endpoint,
  type GroupMember,
  type Impostor,
  type MessageCodec,
  type OneWayHandler,
  type OneWayRpc,
  type ReplySink,
  type RpcCaller,
  type RpcCallers,
  type RpcDef,
  type RpcHandler,
  type RpcReply,
  type RpcRequest,
} from './types.js';
export { clientMessages, type ClientMessages } from './net_metrics.js';
export { SECRET_BYTES } from './connection/proof.js';
export { tlsFilesOf, type TlsFiles } from './connection/tls_identity.js';
export { DATA_BYTES_MAX, INLINE_BYTES_MAX } from './limits.js';
export * from './ctl/rpc.js';
export { serveCtl, type CtlChange, type CtlFault, type CtlFaults, type CtlHost } from './ctl/service.js';
export { SELF_TEST_START, SELF_TEST_STATUS } from './self_test/rpc.js';
export {
  SELF_TEST_ENDPOINTS_MAX,
  SELF_TEST_IN_FLIGHT_MAX,
  SELF_TEST_REPETITIONS_MAX,
  SELF_TEST_REPLIES_BYTES_MAX,
  selfTestCheck,
  selfTestRun,
  type SelfTestLatency,
  type SelfTestPlan,
  type SelfTestResult,
} from './self_test/run.js';
export { serveSelfTest } from './self_test/service.js';
export { SwimDriver, type SwimDriverOptions } from './swim/driver.js';
export { SWIM_DROP_FAULT, swimDropFault } from './swim/drop_fault.js';
export { type SwimMember } from './swim/beliefs.js';
export { SwimStatus, type SwimEvent, type SwimState } from './swim/message.js';
export { SWIM_DEFAULTS, swimParametersOf, type SwimParameters } from './swim/parameters.js';
export { decodeGlobalHandle } from './global_handle.js';
