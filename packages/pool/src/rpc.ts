import { defineRpc, f } from '@daos/cart';

import { defineServiceRpc, propField } from './service_rpc.js';

export {
  POOL_ADD_IN,
  POOL_DRAIN,
  POOL_EVAL_SELF_HEAL,
  POOL_EXCLUDE,
  POOL_EXCLUDE_OUT,
  POOL_EXTEND,
  POOL_QUERY_HEALTH,
  POOL_RANKS_GET,
  POOL_REBUILD_FAILURE,
  POOL_REBUILD_QUERY,
  POOL_REBUILD_START,
  POOL_REBUILD_STOP,
  POOL_REINT,
  POOL_UPGRADE,
  type PoolMapChange,
  type RankTargets,
} from './membership_rpc.js';
export { POOL_REPLICAS_ADD, POOL_REPLICAS_REMOVE, POOL_SVC_STOP, RSVC_START, RSVC_STOP } from './replica_rpc.js';
export { POOL_REPORT_FAILURE, REPORT_ITEMS_MAX } from './lease_rpc.js';
export { propsFromWire, propsToWire } from './props_wire.js';
export { defineServiceRpc, propField, type ServiceReply, type ServiceRequest, type ServiceRpc, type WireProp } from './service_rpc.js';
export {
  POOL_REBUILD_NONE,
  PoolCapa,
  PoolConnectFlag,
  PoolQueryBit,
  rebuildDerivedState,
  type PoolContainer,
  type PoolHealth,
  type PoolQueryResult,
  type PoolRebuildStatus,
  type PoolTargetInfo,
  type PoolTargetState,
  type PoolTierSpace,
  type PropEntry,
} from './types.js';

const MODULE = 2;
const VERSION = 7;
const pool = { module: MODULE, version: VERSION };

/** Newest pool layout that this library works with; sent with every connect. */
export const POOL_LAYOUT_VERSION = 4;

const tierFields = f.struct({
  mediaType: f.u32,
  totalBytes: f.int,
  freeBytes: f.int,
  minFreeBytes: f.int,
  maxFreeBytes: f.int,
  meanFreeBytes: f.int,
});

const infoFields = f.struct({
  uuid: f.uuid,
  label: f.nullable(f.str),
  targetCount: f.u32,
  nodeCount: f.u32,
  disabledTargetCount: f.u32,
  mapVersion: f.u32,
  layoutVersion: f.u32,
  upgradeLayoutVersion: f.u32,
  leaderRank: f.u32,
  serviceRanks: f.array(f.u32),
  enabledRanks: f.array(f.u32),
  disabledRanks: f.array(f.u32),
  deadRanks: f.array(f.u32),
  tiers: f.array(tierFields),
  isDegraded: f.bool,
});

const tierSpace = { totalBytes: f.int, freeBytes: f.int };
const targetSpace = f.struct({ target: f.u32, scm: f.struct(tierSpace), nvme: f.struct(tierSpace) });
const targetInfo = f.struct({
  rank: f.u32,
  target: f.u32,
  state: f.u32,
  scm: f.struct(tierSpace),
  nvme: f.struct(tierSpace),
});
const container = f.struct({ uuid: f.uuid, label: f.nullable(f.str) });
const aclFields = { entries: f.array(f.str), owner: f.str, group: f.str };

/** Server to server: first metadata of a new pool. */
export const POOL_CREATE = defineServiceRpc({
  ...pool,
  name: 'POOL_CREATE',
  index: 0,
  callers: 'servers',
  request: {
    label: f.nullable(f.str),
    ranks: f.array(f.u32),
    targetsPerRank: f.u32,
    props: f.array(propField),
    owner: f.str,
    group: f.str,
    acl: f.nullable(f.array(f.str)),
    faultDomains: f.array(f.u32),
  },
  reply: {},
});

/** The pool map travels behind the reply. */
export const POOL_CONNECT = defineServiceRpc({
  ...pool,
  name: 'POOL_CONNECT',
  index: 1,
  callers: 'anyone',
  request: { flags: f.u32, credential: f.bytes, bits: f.u32, layoutVersion: f.u32 },
  reply: { capas: f.u32, info: infoFields },
});

export const POOL_DISCONNECT = defineServiceRpc({
  ...pool,
  name: 'POOL_DISCONNECT',
  index: 2,
  callers: 'anyone',
  request: {},
  reply: {},
});

/** `props`: numbers of wanted properties, empty for all, absent for none. The map follows when it is newer than `mapVersion`. */
export const POOL_QUERY = defineServiceRpc({
  ...pool,
  name: 'POOL_QUERY',
  index: 3,
  callers: 'anyone',
  request: { bits: f.u32, mapVersion: f.u32, props: f.nullable(f.array(f.u32)) },
  reply: { info: infoFields, props: f.array(propField) },
});

/** All targets of the rank when none are listed. */
export const POOL_QUERY_INFO = defineServiceRpc({
  ...pool,
  name: 'POOL_QUERY_INFO',
  index: 4,
  callers: 'anyone',
  request: { rank: f.u32, targets: f.array(f.u32) },
  reply: { infos: f.array(targetInfo) },
});

export const POOL_EVICT = defineServiceRpc({
  ...pool,
  name: 'POOL_EVICT',
  index: 8,
  callers: 'servers',
  request: {
    handles: f.array(f.uuid),
    machine: f.nullable(f.str),
    destroy: f.bool,
    force: f.bool,
    recursive: f.bool,
  },
  reply: { count: f.u32 },
});

export const POOL_ATTR_LIST = defineServiceRpc({
  ...pool,
  name: 'POOL_ATTR_LIST',
  index: 13,
  callers: 'anyone',
  request: {},
  reply: { names: f.array(f.str) },
});
export const POOL_ATTR_GET = defineServiceRpc({
  ...pool,
  name: 'POOL_ATTR_GET',
  index: 14,
  callers: 'anyone',
  request: { names: f.array(f.str) },
  reply: { values: f.array(f.nullable(f.bytes)) },
});
export const POOL_ATTR_SET = defineServiceRpc({
  ...pool,
  name: 'POOL_ATTR_SET',
  index: 15,
  callers: 'anyone',
  request: { attrs: f.array(f.struct({ name: f.str, value: f.bytes })) },
  reply: {},
});
export const POOL_ATTR_DEL = defineServiceRpc({
  ...pool,
  name: 'POOL_ATTR_DEL',
  index: 16,
  callers: 'anyone',
  request: { names: f.array(f.str) },
  reply: {},
});

export const POOL_LIST_CONT = defineServiceRpc({
  ...pool,
  name: 'POOL_LIST_CONT',
  index: 19,
  callers: 'anyone',
  request: {},
  reply: { containers: f.array(container) },
});

/** Any rank of the pool answers: its map behind the reply when it is newer than `version`. */
export const POOL_TGT_QUERY_MAP = defineRpc({
  ...pool,
  name: 'POOL_TGT_QUERY_MAP',
  index: 20,
  callers: 'anyone',
  request: { pool: f.uuid, version: f.u32 },
  reply: { version: f.u32 },
});

/** Server to server: space of the pool on all targets of a rank. */
export const POOL_TGT_QUERY = defineRpc({
  ...pool,
  name: 'POOL_TGT_QUERY',
  index: 24,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: { targets: f.array(targetSpace) },
});

/** Brings the pool's shards on a rank to the layout of this release. DER_AGAIN while that is under way. */
export const POOL_TGT_UPGRADE = defineRpc({
  ...pool,
  name: 'POOL_TGT_UPGRADE',
  index: 72,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: {},
});

export const POOL_PROP_GET = defineServiceRpc({
  ...pool,
  name: 'POOL_PROP_GET',
  index: 25,
  callers: 'servers',
  request: { numbers: f.array(f.u32) },
  reply: { props: f.array(propField) },
});
export const POOL_PROP_SET = defineServiceRpc({
  ...pool,
  name: 'POOL_PROP_SET',
  index: 27,
  callers: 'servers',
  request: { props: f.array(propField) },
  reply: {},
});
/** `overwrite`: the entries replace the whole ACL. */
export const POOL_ACL_UPDATE = defineServiceRpc({
  ...pool,
  name: 'POOL_ACL_UPDATE',
  index: 28,
  callers: 'servers',
  request: { entries: f.array(f.str), overwrite: f.bool },
  reply: aclFields,
});
export const POOL_ACL_DELETE = defineServiceRpc({
  ...pool,
  name: 'POOL_ACL_DELETE',
  index: 29,
  callers: 'servers',
  request: { principal: f.str },
  reply: aclFields,
});

const mapFields = { pool: f.uuid, version: f.u32, term: f.int, leaderRank: f.u32, svcRanks: f.array(f.u32) };

/** Server to server: the leader hands its map to a rank of the pool; the map follows behind the request. */
export const POOL_TGT_MAP_UPDATE = defineRpc({
  ...pool,
  name: 'POOL_TGT_MAP_UPDATE',
  index: 64,
  callers: 'servers',
  request: mapFields,
  reply: {},
});

/** As `POOL_TGT_MAP_UPDATE`, with the changes from an earlier map as data. They are applied only if the result has the SHA-256 `digest`. */
export const POOL_TGT_MAP_DELTA = defineRpc({
  ...pool,
  name: 'POOL_TGT_MAP_DELTA',
  index: 100,
  callers: 'servers',
  request: { ...mapFields, digest: f.bytes },
  reply: { isApplied: f.bool },
});

/** Bytes that clients can still write to the pool, before redundancy. Absent when no rank reports its space. */
export const POOL_QUERY_AVAILABLE = defineServiceRpc({
  ...pool,
  name: 'POOL_QUERY_AVAILABLE',
  index: 66,
  callers: 'anyone',
  request: {},
  reply: { bytes: f.nullable(f.int) },
});

/** Server to server: bytes that clients can still write to each target of a rank, by target index. */
export const POOL_TGT_QUERY_AVAILABLE = defineRpc({
  ...pool,
  name: 'POOL_TGT_QUERY_AVAILABLE',
  index: 67,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: { bytes: f.array(f.int) },
});

/** As POOL_QUERY_AVAILABLE, for the metadata tier: what bounds the number of keys and small files. */
export const POOL_QUERY_INDEX_AVAILABLE = defineServiceRpc({
  ...pool,
  name: 'POOL_QUERY_INDEX_AVAILABLE',
  index: 68,
  callers: 'anyone',
  request: {},
  reply: { bytes: f.nullable(f.int) },
});

export const POOL_TGT_QUERY_INDEX_AVAILABLE = defineRpc({
  ...pool,
  name: 'POOL_TGT_QUERY_INDEX_AVAILABLE',
  index: 69,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: { bytes: f.array(f.int) },
});

/** Bytes that each target can take in each tier before it is fuller than the rest, by target ID. A target beyond the end has none. */
export const POOL_QUERY_HEADROOM = defineServiceRpc({
  ...pool,
  name: 'POOL_QUERY_HEADROOM',
  index: 170,
  callers: 'anyone',
  request: {},
  reply: { dataBytes: f.array(f.int), indexBytes: f.array(f.int) },
});

export { POOL_TGT_BOUNDS } from './deprecated.js';
export { DAMAGE_STATE_NAMES, POOL_SCRUB, ScrubAction, type PoolScrubStatus } from './scrub_rpc.js';
