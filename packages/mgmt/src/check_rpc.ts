import { defineRpc, f, messageCodec, type MessageOf } from '@daos/cart';

const MODULE = 12;
const VERSION = 1;

const mapFields = { version: f.u32, bytes: f.bytes };
const replicaIdFields = { rank: f.u32, generation: f.u32 };

const metadataFields = {
  label: f.nullable(f.str),
  map: f.struct(mapFields),
  /** With the label property of each. */
  containers: f.array(f.struct({ uuid: f.uuid, label: f.nullable(f.str) })),
  /** The index from labels to containers. */
  labels: f.array(f.struct({ label: f.str, container: f.uuid })),
  /** Destroyed containers whose shards the service has yet to remove. */
  destroyed: f.array(f.uuid),
};

const replicaFields = {
  generation: f.u32,
  term: f.int,
  lastIndex: f.int,
  lastTerm: f.int,
  /** The service's replicas according to this one's log. */
  members: f.array(f.struct(replicaIdFields)),
  /** Absent in a replica that has not received the log yet. */
  metadata: f.nullable(f.struct(metadataFields)),
};

const shardFields = {
  /** Absent when the shard is missing or damaged. */
  size: f.nullable(f.struct({ scmBytes: f.int, nvmeBytes: f.int })),
  /** Why the shard exists but cannot be opened. */
  damage: f.nullable(f.str),
};

const clueFields = {
  /** The last map that the rank received, and the term of the leader that sent it. */
  known: f.nullable(f.struct({ map: f.struct(mapFields), term: f.int })),
  /** Why that map exists but cannot be read. */
  mapDamage: f.nullable(f.str),
  /** By target index. */
  shards: f.array(f.struct(shardFields)),
  /** Containers that have data on any target. */
  containers: f.array(f.uuid),
  replica: f.nullable(f.struct(replicaFields)),
  /** Why a replica exists but cannot be read; or, beside `replica`, why that is only a last resort. */
  replicaDamage: f.nullable(f.str),
};

const editFields = {
  label: f.nullable(f.str),
  /** Replaces an older map. */
  map: f.nullable(f.struct(mapFields)),
  /** The rank whose replica is removed from the service. */
  dropReplica: f.nullable(f.u32),
  /** Moves the object ID allocator of every container past any IDs that lost replicas had allocated. */
  skipsObjectIds: f.nullable(f.bool),
  /** Makes the label property and the label index agree. */
  containerLabel: f.nullable(f.struct({ container: f.uuid, label: f.nullable(f.str) })),
};

const redundancyFields = {
  uuid: f.uuid,
  label: f.nullable(f.str),
  redundancyFactor: f.u32,
  redundancyLevel: f.u32,
  tolerance: f.int,
  healthyVersion: f.u32,
};

const { shards: _shards, containers: _containers, ...serviceClueFields } = clueFields;
const storedPoolFields = { ...serviceClueFields, /** By the replica. */ redundancy: f.array(f.struct(redundancyFields)) };

/** What a rank's metadata directory says of a pool and its service, without the shards. */
export type StoredPool = MessageOf<typeof storedPoolFields>;
export const STORED_POOL = messageCodec(storedPoolFields);
/** `daos_engine --inspect-pools STORAGE RANK POOL...` prints a line for each pool: a `STORED_POOL` in base64, or nothing while it keeps changing. */
export const INSPECT_FLAG = '--inspect-pools';

/** What one rank stores of a pool. */
export type PoolClue = MessageOf<typeof clueFields>;
/** One target's shard of a pool. */
export type ShardClue = MessageOf<typeof shardFields>;
/** One replica of a pool service, including the entries of its log that may be uncommitted. */
export type ReplicaClue = MessageOf<typeof replicaFields>;
/** The part of a pool service's database that the checker verifies. */
export type ServiceMetadata = MessageOf<typeof metadataFields>;
/** Changes to a pool service's database; each can be repeated. */
export type ServiceEdit = MessageOf<typeof editFields>;

/** dRPC from daos_server to an engine in check mode, which forwards the RPC with this opcode to the rank. */
export const CHK_RELAY_REQUEST = messageCodec({ rank: f.u32, opcode: f.u32, input: f.bytes });
export const CHK_RELAY_REPLY = messageCodec({ status: f.int, detail: f.str, output: f.bytes });
/** A rank serves one RPC at a time, and may have to replay the logs of its shards first. */
export const CHK_TIMEOUT_MS = 10 * 60_000;

/** The RPCs between engines in check mode. All are idempotent. */
export const CheckRpc = {
  POOL_LIST: defineRpc({
    name: 'CHK_POOL_LIST',
    module: MODULE,
    version: VERSION,
    index: 0,
    callers: 'servers',
    request: {},
    reply: { pools: f.array(f.uuid) },
  }),
  /** No clue when the rank has no storage for the pool. */
  POOL_INSPECT: defineRpc({
    name: 'CHK_POOL_INSPECT',
    module: MODULE,
    version: VERSION,
    index: 1,
    callers: 'servers',
    request: { pool: f.uuid },
    reply: { clue: f.nullable(f.struct(clueFields)) },
  }),
  POOL_DESTROY: defineRpc({
    name: 'CHK_POOL_DESTROY',
    module: MODULE,
    version: VERSION,
    index: 2,
    callers: 'servers',
    request: { pool: f.uuid },
    reply: {},
  }),
  CONT_DESTROY: defineRpc({
    name: 'CHK_CONT_DESTROY',
    module: MODULE,
    version: VERSION,
    index: 3,
    callers: 'servers',
    request: { pool: f.uuid, container: f.uuid },
    reply: {},
  }),
  /** Replaces shards with empty ones. The old files are kept. */
  SHARD_RESET: defineRpc({
    name: 'CHK_SHARD_RESET',
    module: MODULE,
    version: VERSION,
    index: 4,
    callers: 'servers',
    request: { pool: f.uuid, targets: f.array(f.u32), scmBytes: f.int, nvmeBytes: f.int },
    reply: {},
  }),
  /** Moves the files of the rank's replica aside. */
  REPLICA_RETIRE: defineRpc({
    name: 'CHK_REPLICA_RETIRE',
    module: MODULE,
    version: VERSION,
    index: 5,
    callers: 'servers',
    request: { pool: f.uuid },
    reply: {},
  }),
  /** Makes the rank's replica the only one, in a term above `termMin`. */
  REPLICA_DICTATE: defineRpc({
    name: 'CHK_REPLICA_DICTATE',
    module: MODULE,
    version: VERSION,
    index: 6,
    callers: 'servers',
    request: { pool: f.uuid, termMin: f.int },
    reply: {},
  }),
  /** Starts the rank's replica if necessary, and commits the edit if it leads; DER_NOTLEADER otherwise. The next other RPC stops it. */
  SERVICE_EDIT: defineRpc({
    name: 'CHK_SERVICE_EDIT',
    module: MODULE,
    version: VERSION,
    index: 7,
    callers: 'servers',
    request: { pool: f.uuid, edit: f.struct(editFields) },
    reply: {},
  }),
  /** Replaces the rank's copy of the pool map, whatever its version. */
  MAP_STORE: defineRpc({
    name: 'CHK_MAP_STORE',
    module: MODULE,
    version: VERSION,
    index: 8,
    callers: 'servers',
    request: { pool: f.uuid, map: f.struct(mapFields), term: f.int, svcRanks: f.array(f.u32) },
    reply: {},
  }),
  /** As `SERVICE_EDIT`: records the rank's excluded targets as absent, so that the pool trusts their data when they return. */
  RANK_TRUST: defineRpc({
    name: 'CHK_RANK_TRUST',
    module: MODULE,
    version: VERSION,
    index: 9,
    callers: 'servers',
    request: { pool: f.uuid, rank: f.u32 },
    reply: {},
  }),
} as const;
