// The acceptance of a rollback, between the engines of a pool. None of this exists in DAOS; see docs/restore.md.
import { defineRpc, f, type MessageOf } from '@daos/cart';

const pool = { module: 2, version: 7 } as const;
const marks = f.array(f.struct({ rank: f.u32, mark: f.u64 }));

const image = {
  isVerified: f.bool,
  isRolledBack: f.bool,
  isFenced: f.bool,
  /** See `Divergence`. */
  isDiverged: f.bool,
  witnessed: marks,
  mapVersion: f.u32,
  /** When the storage last served the pool, and the version of its map then. */
  servedUntil: f.u64,
  servedVersion: f.u32,
  /** `servedUntil` when its engine started; EPOCH_MAX if the storage was created or accepted since. */
  startedFrom: f.u64,
  /** `placementOf` that map. */
  placement: f.u32,
  /** In that map, data is being copied to it. */
  isFilling: f.bool,
  /** The highest Raft term that it knows. */
  term: f.int,
  /** The end of its service replica's log. */
  log: f.nullable(f.struct({ term: f.int, index: f.int })),
  /** It leads an acceptance, whose last attempt may have failed with `problem`. */
  leading: f.nullable(f.struct({ problem: f.nullable(f.str) })),
};
/** What the storage of a rank holds of a pool. */
export type RankImage = MessageOf<typeof image>;

/**
 * The rank first compares its storage with `witnessed`, its highest mark that any peer remembers. With `fences` it stops serving, and
 * stops its service replica. A pool map that is newer than `mapVersion` follows the reply.
 */
export const POOL_RESTORE_SURVEY = defineRpc({
  ...pool,
  name: 'POOL_RESTORE_SURVEY',
  index: 114, // 108 in 0.3.0, with fewer fields
  callers: 'servers',
  request: { pool: f.uuid, mapVersion: f.u32, witnessed: f.u64, fences: f.bool },
  reply: image,
});

export const RESTORE_PLAN_FIELDS = {
  /** The service's least term. */
  term: f.int,
  mapVersion: f.u32,
  map: f.bytes,
  /** All that have replied, excluded ones too. */
  ranks: f.array(
    f.struct({
      rank: f.u32,
      /** The member of a redundancy group with the highest one is the source of the others. */
      moment: f.u64,
      /** Its shards under this map lack no modification before this epoch. */
      completeUntil: f.u64,
    }),
  ),
};
/** The one state that a restored pool gets. */
export type RestorePlan = MessageOf<typeof RESTORE_PLAN_FIELDS>;

/** Has the rank whose service replica is kept carry out the encoded plan that follows. One that has a plan only drops `absentRanks` from it. */
export const POOL_RESTORE_BEGIN = defineRpc({
  ...pool,
  name: 'POOL_RESTORE_BEGIN',
  index: 109,
  callers: 'servers',
  request: { pool: f.uuid, absentRanks: f.array(f.u32) },
  reply: {},
});

/** Fences a rank, and destroys its service replica. */
export const POOL_RESTORE_FENCE = defineRpc({
  ...pool,
  name: 'POOL_RESTORE_FENCE',
  index: 110,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: {},
});

/** Lifts the fence. The rank's storage is current from then on; if it is excluded, a reintegration refills it as usual. */
export const POOL_RESTORE_RELEASE = defineRpc({
  ...pool,
  name: 'POOL_RESTORE_RELEASE',
  index: 111,
  callers: 'servers',
  request: { pool: f.uuid },
  reply: {},
});

/** Has the pool's lowest rank begin an acceptance, so that only one plan is made. */
export const POOL_RESTORE_ACCEPT = defineRpc({
  ...pool,
  name: 'POOL_RESTORE_ACCEPT',
  index: 115, // 112 in 0.3.0, with fewer fields
  callers: 'servers',
  request: { pool: f.uuid, absentRanks: f.array(f.u32), force: f.bool },
  reply: {},
});

/** Of each RPC but POOL_RESTORE_ACCEPT, which waits for several of the others. */
export const RESTORE_RPC_MS = 10_000;
