import { defineRpc, f } from '@daos/cart';
import { defineServiceRpc, propField } from '@daos/pool/rpc';

export {
  ContCapa,
  ContFilterFunc,
  ContFilterKey,
  ContOpenFlag,
  ContStatusFlag,
  type ContChecksum,
  type ContFilter,
  type ContInfo,
  type ContSnapshot,
  type ContUsage,
} from './types.js';

const cont = { module: 3, version: 9 };

const infoFields = f.struct({
  uuid: f.uuid,
  label: f.nullable(f.str),
  latestSnapshot: f.u64,
  snapshotCount: f.u32,
  handleCount: f.u32,
  openTime: f.u64,
  modifyTime: f.u64,
});
const checksumFields = { type: f.u32, chunkBytes: f.u32, serverVerify: f.bool };
const openedFields = {
  info: infoFields,
  capas: f.u32,
  checksum: f.nullable(f.struct(checksumFields)),
  redundancyFactor: f.u32,
  redundancyLevel: f.u32,
  objectVersion: f.u32,
};
/** Container and container handle, for what is done under an open handle. */
const opened = { container: f.uuid, contHandle: f.uuid };

export const CONT_CREATE = defineServiceRpc({
  ...cont,
  name: 'CONT_CREATE',
  index: 0,
  callers: 'anyone',
  request: { container: f.uuid, label: f.nullable(f.str), props: f.array(propField) },
  reply: {},
});
export const CONT_DESTROY = defineServiceRpc({
  ...cont,
  name: 'CONT_DESTROY',
  index: 1,
  callers: 'anyone',
  request: { container: f.uuid, force: f.bool },
  reply: {},
});
export const CONT_OPEN = defineServiceRpc({
  ...cont,
  name: 'CONT_OPEN',
  index: 2,
  callers: 'anyone',
  request: { container: f.uuid, contHandle: f.uuid, flags: f.u32 },
  reply: openedFields,
});
/**
 * As CONT_OPEN and CONT_OPEN_BYLABEL, and tells how long the cells of erasure-coded arrays are. Servers that do not know it know no such arrays.
 */
export const CONT_OPEN_CELLS = defineServiceRpc({
  ...cont,
  name: 'CONT_OPEN_CELLS',
  index: 71,
  callers: 'anyone',
  request: { container: f.nullable(f.uuid), label: f.str, contHandle: f.uuid, flags: f.u32 },
  reply: { ...openedFields, cellRecords: f.u32 },
});
/** Not in DAOS: as CONT_OPEN_CELLS, for a client that opens a new handle in each generation. It closes the one that it `replaces`. */
export const CONT_OPEN_RECONNECTING = defineServiceRpc({
  ...cont,
  name: 'CONT_OPEN_RECONNECTING',
  index: 130,
  callers: 'anyone',
  request: { container: f.nullable(f.uuid), label: f.str, contHandle: f.uuid, flags: f.u32, replaces: f.nullable(f.uuid) },
  reply: { ...openedFields, cellRecords: f.u32, generation: f.struct({ id: f.u64, restoredAt: f.u64 }) },
});
export const CONT_CLOSE = defineServiceRpc({
  ...cont,
  name: 'CONT_CLOSE',
  index: 3,
  callers: 'anyone',
  request: opened,
  reply: {},
});
/** `props`: numbers of wanted properties, empty for all, absent for none. */
export const CONT_QUERY = defineServiceRpc({
  ...cont,
  name: 'CONT_QUERY',
  index: 4,
  callers: 'anyone',
  request: { ...opened, props: f.nullable(f.array(f.u32)) },
  reply: { info: infoFields, props: f.array(propField) },
});
export const CONT_OID_ALLOC = defineServiceRpc({
  ...cont,
  name: 'CONT_OID_ALLOC',
  index: 5,
  callers: 'anyone',
  request: { ...opened, count: f.u64 },
  reply: { first: f.u64 },
});
/** Not in DAOS: allocates one ID, and reports whether the pool has bounded arrays. */
export const CONT_FILE_OID_ALLOC = defineServiceRpc({
  ...cont,
  name: 'CONT_FILE_OID_ALLOC',
  index: 140,
  callers: 'anyone',
  request: opened,
  reply: { lo: f.u64, hasBounds: f.bool },
});
export const CONT_ATTR_LIST = defineServiceRpc({
  ...cont,
  name: 'CONT_ATTR_LIST',
  index: 6,
  callers: 'anyone',
  request: opened,
  reply: { names: f.array(f.str) },
});
export const CONT_ATTR_GET = defineServiceRpc({
  ...cont,
  name: 'CONT_ATTR_GET',
  index: 7,
  callers: 'anyone',
  request: { ...opened, names: f.array(f.str) },
  reply: { values: f.array(f.nullable(f.bytes)) },
});
export const CONT_ATTR_SET = defineServiceRpc({
  ...cont,
  name: 'CONT_ATTR_SET',
  index: 8,
  callers: 'anyone',
  request: { ...opened, attrs: f.array(f.struct({ name: f.str, value: f.bytes })) },
  reply: {},
});
export const CONT_ATTR_DEL = defineServiceRpc({
  ...cont,
  name: 'CONT_ATTR_DEL',
  index: 9,
  callers: 'anyone',
  request: { ...opened, names: f.array(f.str) },
  reply: {},
});
/** Checked and noted as a change; aggregation goes on of its own accord. `epoch` 0: now. */
export const CONT_EPOCH_AGGREGATE = defineServiceRpc({
  ...cont,
  name: 'CONT_EPOCH_AGGREGATE',
  index: 10,
  callers: 'anyone',
  request: { ...opened, epoch: f.u64 },
  reply: {},
});
export const CONT_SNAP_LIST = defineServiceRpc({
  ...cont,
  name: 'CONT_SNAP_LIST',
  index: 11,
  callers: 'anyone',
  request: opened,
  reply: { epochs: f.array(f.u64) },
});
export const CONT_SNAP_CREATE = defineServiceRpc({
  ...cont,
  name: 'CONT_SNAP_CREATE',
  index: 12,
  callers: 'anyone',
  request: opened,
  reply: { epoch: f.u64 },
});
/** Not in DAOS: as CONT_SNAP_CREATE, with a name. */
export const CONT_SNAP_CREATE_NAMED = defineServiceRpc({
  ...cont,
  name: 'CONT_SNAP_CREATE_NAMED',
  index: 91,
  callers: 'anyone',
  request: { ...opened, name: f.str },
  reply: { epoch: f.u64 },
});
/** Not in DAOS: as CONT_SNAP_LIST, with the names. */
export const CONT_SNAP_LIST_NAMED = defineServiceRpc({
  ...cont,
  name: 'CONT_SNAP_LIST_NAMED',
  index: 92,
  callers: 'anyone',
  request: opened,
  reply: { snapshots: f.array(f.struct({ epoch: f.u64, name: f.nullable(f.str) })) },
});
export const CONT_SNAP_DESTROY = defineServiceRpc({
  ...cont,
  name: 'CONT_SNAP_DESTROY',
  index: 13,
  callers: 'anyone',
  request: { ...opened, epoch: f.u64 },
  reply: {},
});
export const CONT_PROP_SET = defineServiceRpc({
  ...cont,
  name: 'CONT_PROP_SET',
  index: 14,
  callers: 'anyone',
  request: { ...opened, props: f.array(propField) },
  reply: {},
});
/** Merges entries into the container's ACL. */
export const CONT_ACL_UPDATE = defineServiceRpc({
  ...cont,
  name: 'CONT_ACL_UPDATE',
  index: 15,
  callers: 'anyone',
  request: { ...opened, entries: f.array(f.str) },
  reply: {},
});
export const CONT_ACL_DELETE = defineServiceRpc({
  ...cont,
  name: 'CONT_ACL_DELETE',
  index: 16,
  callers: 'anyone',
  request: { ...opened, principal: f.str },
  reply: {},
});
export const CONT_OPEN_BYLABEL = defineServiceRpc({
  ...cont,
  name: 'CONT_OPEN_BYLABEL',
  index: 17,
  callers: 'anyone',
  request: { label: f.str, contHandle: f.uuid, flags: f.u32 },
  reply: openedFields,
});
export const CONT_DESTROY_BYLABEL = defineServiceRpc({
  ...cont,
  name: 'CONT_DESTROY_BYLABEL',
  index: 18,
  callers: 'anyone',
  request: { label: f.str, force: f.bool },
  reply: {},
});

/** An operation of the pool (its module and number) that this service answers: it knows the containers. */
export const POOL_FILTER_CONT = defineServiceRpc({
  module: 2,
  version: 7,
  name: 'POOL_FILTER_CONT',
  index: 21,
  callers: 'anyone',
  request: {
    parts: f.array(f.struct({ key: f.u32, func: f.u32, value: f.u64 })),
    matchAny: f.bool,
  },
  reply: { containers: f.array(infoFields) },
});

/**
 * Server to server: removes the container from all targets of a rank. Nothing there is success.
 * `isPartial`: the targets of a faulty device were left out, and still have their shards.
 */
export const CONT_TGT_REMOVE = defineRpc({
  ...cont,
  name: 'CONT_TGT_REMOVE',
  index: 170,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid },
  reply: { isPartial: f.bool },
});

/** Server to server: a snapshot is being taken at an epoch. Answered when nothing is written below it any more. */
export const CONT_TGT_SNAPSHOT_NOTIFY = defineRpc({
  ...cont,
  name: 'CONT_TGT_SNAPSHOT_NOTIFY',
  index: 25,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid, epoch: f.u64 },
  reply: {},
});
/** Server to server: what the administrator changes; the container by UUID, else by label. */
export const CONT_PROP_SET_BYLABEL = defineServiceRpc({
  ...cont,
  name: 'CONT_PROP_SET_BYLABEL',
  index: 26,
  callers: 'servers',
  request: { container: f.nullable(f.uuid), label: f.nullable(f.str), props: f.array(propField) },
  reply: {},
});

const grantFields = {
  pool: f.uuid,
  container: f.uuid,
  handle: f.uuid,
  capas: f.u32,
  checksum: f.nullable(f.struct(checksumFields)),
  isUnclean: f.bool,
  isForced: f.bool,
};
/** Server to server: makes a handle known to all targets of a rank. */
export const CONT_TGT_OPEN = defineRpc({
  ...cont,
  name: 'CONT_TGT_OPEN',
  index: 64,
  callers: 'servers',
  request: grantFields,
  reply: {},
});
/** Server to server: takes handles away from all targets of a rank. */
export const CONT_TGT_CLOSE = defineRpc({
  ...cont,
  name: 'CONT_TGT_CLOSE',
  index: 65,
  callers: 'servers',
  request: { pool: f.uuid, handles: f.array(f.uuid) },
  reply: {},
});
/** Server to server: a target asks the leader before it aggregates or scrubs a container. `now` is the leader's clock. */
export const CONT_HISTORY_FETCH = defineServiceRpc({
  ...cont,
  name: 'CONT_HISTORY_FETCH',
  index: 67,
  callers: 'servers',
  request: { container: f.uuid },
  reply: { now: f.u64, snapshots: f.array(f.u64), snapshotDeleted: f.u64, isTransformed: f.bool, checksumType: f.u32 },
});
/** Server to server: by which rules a container's objects are placed, for those who move them. */
export const CONT_PLACEMENT_FETCH = defineServiceRpc({
  ...cont,
  name: 'CONT_PLACEMENT_FETCH',
  index: 70,
  callers: 'servers',
  request: { container: f.uuid },
  reply: { redundancyLevel: f.u32, cellRecords: f.u32 },
});
/** Server to server: the classes of the objects that the working targets of a rank store. Engines of 0.7.0 do not know it. */
export const CONT_TGT_CLASSES = defineRpc({
  ...cont,
  name: 'CONT_TGT_CLASSES',
  index: 200,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: { containers: f.array(f.struct({ uuid: f.uuid, classIds: f.array(f.u32) })) },
});
/** Server to server: a target queries a container's health under the leader's pool map, whose version is `mapVersion`. */
export const CONT_HEALTH_FETCH = defineServiceRpc({
  ...cont,
  name: 'CONT_HEALTH_FETCH',
  index: 72,
  callers: 'servers',
  request: { container: f.uuid },
  reply: { isUnclean: f.bool, healthyVersion: f.u32, mapVersion: f.u32 },
});
/** Server to server: a rebuild cannot restore an object, so its container is unclean. */
export const CONT_REPORT_LOSS = defineServiceRpc({
  ...cont,
  name: 'CONT_REPORT_LOSS',
  index: 73,
  callers: 'servers',
  request: { container: f.uuid },
  reply: {},
});
/** Server to server: after the rebuild for this pool map, an object of the container tolerates only so many failures. */
export const CONT_REPORT_TOLERANCE = defineServiceRpc({
  ...cont,
  name: 'CONT_REPORT_TOLERANCE',
  index: 90,
  callers: 'servers',
  request: { container: f.uuid, mapVersion: f.u32, failures: f.u32 },
  reply: {},
});
/** Server to server: a snapshot was deleted, what it kept apart can be merged. */
export const CONT_TGT_SNAPSHOT_DELETED = defineRpc({
  ...cont,
  name: 'CONT_TGT_SNAPSHOT_DELETED',
  index: 68,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid },
  reply: {},
});
/** Server to server: whether a container may have lost data. */
export const CONT_TGT_STATUS = defineRpc({
  ...cont,
  name: 'CONT_TGT_STATUS',
  index: 69,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid, isUnclean: f.bool },
  reply: {},
});
/** Server to server: an engine asks the leader about a handle that it does not know. */
export const CONT_HDL_FETCH = defineServiceRpc({
  ...cont,
  name: 'CONT_HDL_FETCH',
  index: 66,
  callers: 'servers',
  request: { contHandle: f.uuid },
  reply: grantFields,
});

const usageFields = { usedBytes: f.int, quotaBytes: f.int, isComplete: f.bool };
/** Not in DAOS. With `needsQuota`, the targets are not asked about a container that has none, and its use is reported as 0. */
export const CONT_USAGE_QUERY = defineServiceRpc({
  ...cont,
  name: 'CONT_USAGE_QUERY',
  index: 93,
  callers: 'anyone',
  request: { ...opened, needsQuota: f.bool },
  reply: usageFields,
});

const limitFields = { quotaBytes: f.int, totalQuotaBytes: f.int };
const takenFields = { usedBytes: f.int, retainedBytes: f.int };
const spaceFields = { ...takenFields, ...limitFields, isComplete: f.bool };
/** As `CONT_USAGE_QUERY`, which clients before 0.5.0 send, with retained bytes and the total quota. */
export const CONT_SPACE_QUERY = defineServiceRpc({
  ...cont,
  name: 'CONT_SPACE_QUERY',
  index: 97,
  callers: 'anyone',
  request: { ...opened, needsQuota: f.bool },
  reply: spaceFields,
});
/** Server to server: the use of all containers of the pool, for the administrator. */
export const CONT_SPACE_LIST = defineServiceRpc({
  ...cont,
  name: 'CONT_SPACE_LIST',
  index: 98,
  callers: 'servers',
  request: {},
  reply: { containers: f.array(f.struct({ uuid: f.uuid, label: f.nullable(f.str), ...spaceFields })) },
});
/** Server to server: a target renews its allowance. */
export const CONT_SPACE_FETCH = defineServiceRpc({
  ...cont,
  name: 'CONT_SPACE_FETCH',
  index: 99,
  callers: 'servers',
  request: { container: f.uuid },
  reply: { ...takenFields, ...limitFields, isReclaiming: f.bool, targetCount: f.u32, cellRecords: f.u32 },
});
/** With `wantsReclaim`, the targets hasten the aggregation of the containers. */
/** Server to server: tells all targets of a rank the quotas of containers, and returns for each its use on the listed `targets`. */
export const CONT_TGT_SPACE = defineRpc({
  ...cont,
  name: 'CONT_TGT_SPACE',
  index: 100,
  callers: 'servers',
  request: {
    pool: f.uuid,
    targets: f.array(f.u32),
    effort: f.u32,
    wantsReclaim: f.bool,
    containers: f.array(f.struct({ uuid: f.uuid, ...limitFields, ...takenFields })),
  },
  reply: { usages: f.array(f.struct({ ...takenFields, isCounted: f.bool, isExact: f.bool, isReclaiming: f.bool })) },
});

/** Not in DAOS: see `contBeginRewrite`. `writers`: an `OtherWriters`. */
export const CONT_REWRITE_BEGIN = defineServiceRpc({
  ...cont,
  name: 'CONT_REWRITE_BEGIN',
  index: 101,
  callers: 'anyone',
  request: { ...opened, name: f.str, writers: f.u32 },
  reply: { stable: f.u64, isResumed: f.bool },
});
/** Not in DAOS: see `contEndRewrite`. */
export const CONT_REWRITE_END = defineServiceRpc({
  ...cont,
  name: 'CONT_REWRITE_END',
  index: 102,
  callers: 'anyone',
  request: { ...opened, name: f.nullable(f.str) },
  reply: {},
});
/** Not in DAOS: see `ContUndos.abort`. */
export const CONT_REWRITE_ABORT = defineServiceRpc({
  ...cont,
  name: 'CONT_REWRITE_ABORT',
  index: 150,
  callers: 'anyone',
  request: { ...opened, stable: f.u64, force: f.bool },
  reply: { stable: f.u64, isPending: f.bool, failure: f.nullable(f.str) },
});
/** Server to server: the targets finish their writes and stop aggregating the container. */
export const CONT_TGT_QUIESCE = defineRpc({
  ...cont,
  name: 'CONT_TGT_QUIESCE',
  index: 151,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid, targets: f.array(f.u32) },
  reply: {},
});
/** Server to server: a target discards the epochs of an aborted rewrite. It is repeated until `isDone`. */
export const CONT_TGT_DISCARD = defineRpc({
  ...cont,
  name: 'CONT_TGT_DISCARD',
  index: 152,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid, target: f.u32, lo: f.u64, hi: f.u64 },
  reply: { isDone: f.bool },
});
export const CONT_REWRITE_FETCH = defineServiceRpc({
  ...cont,
  name: 'CONT_REWRITE_FETCH',
  index: 103,
  callers: 'servers',
  request: { container: f.uuid },
  reply: { rewrite: f.nullable(f.struct({ owner: f.uuid, stable: f.u64 })) },
});
/** Server to server: targets send CONT_REWRITE_FETCH before they admit another request for the container. */
export const CONT_TGT_REWRITE = defineRpc({
  ...cont,
  name: 'CONT_TGT_REWRITE',
  index: 104,
  callers: 'servers',
  request: { pool: f.uuid, container: f.uuid },
  reply: {},
});

export * from './deprecated.js';
