export { entryDecode, entryEncode, RdbOpcode, type RdbEntry, type RdbOperation } from './entry.js';
export type { Marks } from './history/mark_file.js';
export { ACCEPT_ROLLBACK, StorageHistory, type StorageState } from './history/storage_history.js';
export type { KvsTable } from './kvs_table.js';
export { KvsTree, KvsTreeView, KVS_TREE_EMPTY, type KvsTreeHead } from './kvs_tree.js';
export { RDB_ROOT, rdbIntegerKey, rdbIntegerOf, rdbStringKey, type KvsClass, type RdbPath } from './path.js';
export type { RdbKeyValue, RdbQueries } from './queries.js';
export { RdbReplica, type RdbClue, type RdbCreateParams, type RdbInfo, type RdbModifyResult, type RdbParams } from './replica.js';
export { isSameReplica, replicaIdOf, replicaIdToText, type RdbReplicaId } from './replica_id.js';
export { RdbRouter, type RdbEndpoint, type RdbRouterOptions, type RdbTransport } from './router.js';
export { RDB_APPENDENTRIES, RDB_INSTALLSNAPSHOT, RDB_REQUESTVOTE } from './rpc.js';
export type { RdbCallbacks } from './steps.js';
export { RdbTx } from './transaction.js';
export {
  RAFT_PARAMS,
  RaftFile,
  RaftNode,
  raftMembersDecode,
  raftParamsFromEnv,
  type RaftFileOptions,
  type RaftId,
  type RaftMemberChange,
  type RaftNodeEvents,
  type RaftNodeOptions,
  type RaftParams,
  type RaftStateMachine,
  type RaftStorage,
} from './raft/index.js';
