import { defineRpc, f, type MessageOf } from '@daos/cart';

/** RPCs of the rebuild module. Only engines call them. */
const MODULE = 5;
const VERSION = 5;

/** What a run does; numbers as in DAOS. */
export const RebuildOp = {
  /** Copies shards to the places that a change of the pool's members gave them. */
  REBUILD: 0,
  /** Deletes shards that have moved. */
  RECLAIM: 1,
  /** Deletes what a rebuild that failed has copied. */
  FAIL_RECLAIM: 2,
  UPGRADE: 3,
} as const;
export type RebuildOp = (typeof RebuildOp)[keyof typeof RebuildOp];

/**
 * Names a run of a pool: the map version that it works for, what it does, and which leader began it for the how many-th time. Engines refuse
 * an older one (DER_STALE) and drop theirs for a newer one.
 */
export const REBUILD_RUN = f.struct({ version: f.u32, op: f.u32, term: f.u64, generation: f.u32 });

const run = { pool: f.uuid, run: REBUILD_RUN };

/**
 * Has the targets of an engine ready for a run: they know its map, and what was begun under an older one has ended. DER_BUSY: not yet. Answers
 * the engine's time: what it has written until then is to be copied.
 */
export const REBUILD_PREPARE = defineRpc({
  name: 'REBUILD_PREPARE',
  module: MODULE,
  version: VERSION,
  index: 0,
  callers: 'servers',
  request: run,
  reply: { epoch: f.u64 },
});

/** Starts to delete, up to an epoch, what the pool map places elsewhere. */
export const REBUILD_START = defineRpc({
  name: 'REBUILD_START',
  module: MODULE,
  version: VERSION,
  index: 1,
  callers: 'servers',
  request: { ...run, epoch: f.u64 },
  reply: {},
});

/** Starts to copy everything up to an epoch. Each target reads the work lists that are announced to it, until `REBUILD_SEAL`. */
export const REBUILD_START_ANNOUNCED = defineRpc({
  name: 'REBUILD_START_ANNOUNCED',
  module: MODULE,
  version: VERSION,
  index: 17,
  callers: 'servers',
  request: { ...run, epoch: f.u64 },
  reply: {},
});

/** All engines have finished their scans, so every work list has been announced. */
export const REBUILD_SEAL = defineRpc({
  name: 'REBUILD_SEAL',
  module: MODULE,
  version: VERSION,
  index: 18,
  callers: 'servers',
  request: run,
  reply: {},
});

/** How far an engine is. `status`: 0, or the first error. */
export const REBUILD_STATUS = defineRpc({
  name: 'REBUILD_STATUS',
  module: MODULE,
  version: VERSION,
  index: 2,
  callers: 'servers',
  request: run,
  reply: { scanned: f.bool, done: f.bool, status: f.int, found: f.u64, objects: f.u64, records: f.u64, bytes: f.u64 },
});

/** Ends a run, wherever it stands; answers when nothing of it goes on. */
export const REBUILD_END = defineRpc({
  name: 'REBUILD_END',
  module: MODULE,
  version: VERSION,
  index: 3,
  callers: 'servers',
  request: run,
  reply: {},
});

/**
 * Empties a pool's shards on targets that are to be taken back. DER_BUSY for targets that serve. `spared`: containers of which a failed target
 * keeps the shards that have no other source. They have lost data, nothing was written to them since, and this is where they are.
 * `keepsReplicas`: objects with replicas stay, too. What is the same elsewhere need not be copied.
 */
export const REBUILD_DISCARD = defineRpc({
  name: 'REBUILD_DISCARD',
  module: MODULE,
  version: VERSION,
  index: 4,
  callers: 'servers',
  request: { pool: f.uuid, targets: f.array(f.u32), spared: f.array(f.uuid), keepsReplicas: f.bool },
  reply: {},
});

/**
 * Before failed targets are reintegrated: of which unclean containers do they hold no object that is lost? None if the storage is new.
 * `since`: failures after this map version count.
 */
export const REBUILD_AUDIT = defineRpc({
  name: 'REBUILD_AUDIT',
  module: MODULE,
  version: VERSION,
  index: 16,
  callers: 'servers',
  request: { pool: f.uuid, targets: f.array(f.u32), containers: f.array(f.struct({ uuid: f.uuid, since: f.u32, faultLevel: f.u32 })) },
  reply: { intact: f.array(f.uuid) },
});

/** A shard that a target has to fill. `sources`: where it can be read, the best first, as (target id, shard). */
const missingShard = {
  container: f.uuid,
  oidHi: f.u64,
  oidLo: f.u64,
  shard: f.u32,
  layoutVersion: f.u32,
  sources: f.array(f.u32),
};
export type MissingShardMessage = MessageOf<typeof missingShard>;

/** A source has a work list for the called target. DER_NONEXIST until that has started the run. */
export const REBUILD_ANNOUNCE = defineRpc({
  name: 'REBUILD_ANNOUNCE',
  module: MODULE,
  version: VERSION,
  index: 19,
  callers: 'servers',
  request: { ...run, sourceId: f.u32 },
  reply: {},
});

/**
 * A target asks another one which shards it has to fill. `from`: how many it was told of already; those are forgotten. DER_NONEXIST while
 * the run has not begun there.
 */
export const REBUILD_LIST = defineRpc({
  name: 'REBUILD_LIST',
  module: MODULE,
  version: VERSION,
  index: 5,
  callers: 'servers',
  request: { ...run, targetId: f.u32, from: f.u64 },
  reply: { shards: f.array(f.struct(missingShard)), isEnd: f.bool },
});

/** Some of an object, from epochs `lo` to `hi`. `dkeys`: these only. `anchor`: where to go on. */
const wantedPart = {
  oidHi: f.u64,
  oidLo: f.u64,
  shard: f.u32,
  layoutVersion: f.u32,
  lo: f.u64,
  hi: f.u64,
  withoutData: f.bool,
  verifies: f.bool,
  dkeys: f.nullable(f.array(f.bytes)),
  anchor: f.nullable(f.bytes),
};
/** `status` 0, or why the part could not be read. `sizes`: bytes of its rows, then of its larger values. */
const readPart = { status: f.int, message: f.str, sizes: f.array(f.u32), next: f.nullable(f.bytes) };
export type WantedPart = MessageOf<typeof wantedPart>;
export type ReadPart = MessageOf<typeof readPart>;

/**
 * Reads parts of objects as they are stored. The bytes of all stand behind the reply. The last ones may not be answered: they are to be asked
 * for again. DER_STALE when the target does not work for the run: it may have aggregated since, and then two parts do not fit together.
 */
export const REBUILD_READ = defineRpc({
  name: 'REBUILD_READ',
  module: MODULE,
  version: VERSION,
  index: 6,
  callers: 'servers',
  request: { ...run, container: f.uuid, parts: f.array(f.struct(wantedPart)) },
  reply: { parts: f.array(f.struct(readPart)) },
});

/** As `REBUILD_READ`, but the parts include the writes of transactions in doubt, in rows that earlier releases do not know. */
export const REBUILD_READ_DOUBTS = defineRpc({
  name: 'REBUILD_READ_DOUBTS',
  module: MODULE,
  version: VERSION,
  index: 48,
  callers: 'servers',
  request: { ...run, container: f.uuid, parts: f.array(f.struct(wantedPart)) },
  reply: { parts: f.array(f.struct(readPart)) },
});

/**
 * As `REBUILD_READ_DOUBTS`, from the detached index of a target whose device is faulty: the values of its data file are marked as damaged.
 * DER_STALE if the device has failed during the run, DER_NVME_IO if it is not faulty.
 */
export const REBUILD_READ_INDEX = defineRpc({
  name: 'REBUILD_READ_INDEX',
  module: MODULE,
  version: VERSION,
  index: 50,
  callers: 'servers',
  request: { ...run, container: f.uuid, parts: f.array(f.struct(wantedPart)) },
  reply: { parts: f.array(f.struct(readPart)) },
});

/** As `REBUILD_READ_DOUBTS`, without the bytes and checksums of values. Since 0.8.0. */
export const REBUILD_READ_OUTLINE = defineRpc({
  name: 'REBUILD_READ_OUTLINE',
  module: MODULE,
  version: VERSION,
  index: 60,
  callers: 'servers',
  request: { ...run, container: f.uuid, parts: f.array(f.struct(wantedPart)) },
  reply: { parts: f.array(f.struct(readPart)) },
});

/** Succeeds on a target that adds a stand-in's shard of a lost group to its own, instead of replacing that. Since 0.8.0. */
export const REBUILD_ADDS = defineRpc({
  name: 'REBUILD_ADDS',
  module: MODULE,
  version: VERSION,
  index: 61,
  callers: 'servers',
  request: {},
  reply: {},
});

/** The called target still has all that was written to it as a stand-in after this epoch. */
export const REBUILD_KEPT_SINCE = defineRpc({
  name: 'REBUILD_KEPT_SINCE',
  module: MODULE,
  version: VERSION,
  index: 51,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: { epoch: f.u64 },
});

/**
 * Digests of an object's dkeys, of epochs up to `hi`, in the order of the index: a target that has an earlier state finds out by them what has
 * changed. `from`: `next` of the answer before. `object` is missing when there is nothing of it. DER_STALE as of `REBUILD_READ`.
 */
export const REBUILD_DIGESTS = defineRpc({
  name: 'REBUILD_DIGESTS',
  module: MODULE,
  version: VERSION,
  index: 7,
  callers: 'servers',
  request: {
    ...run,
    container: f.uuid,
    oidHi: f.u64,
    oidLo: f.u64,
    shard: f.u32,
    layoutVersion: f.u32,
    hi: f.u64,
    from: f.nullable(f.bytes),
  },
  reply: { object: f.nullable(f.bytes), dkeys: f.array(f.struct({ key: f.bytes, digest: f.bytes })), next: f.nullable(f.bytes) },
});

/** Which of some shards a target has nothing of, up to the run's epoch. DER_STALE as of `REBUILD_READ`. */
export const REBUILD_MISSING = defineRpc({
  name: 'REBUILD_MISSING',
  module: MODULE,
  version: VERSION,
  index: 8,
  callers: 'servers',
  request: {
    ...run,
    container: f.uuid,
    shards: f.array(f.struct({ oidHi: f.u64, oidLo: f.u64, shard: f.u32, layoutVersion: f.u32 })),
  },
  reply: { isMissing: f.array(f.bool) },
});
