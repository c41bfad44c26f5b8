import { defineRpc, f, type MessageOf } from '@daos/cart';

import { MODULE, VERSION, answer, head } from './common.js';

/** Why a shard has no content for a key. `UNDECIDED`: a transaction in doubt has written it. */
export const KeyDamage = { NONE: 0, UNDECIDED: 1, CORRUPT: 2, DISPUTED: 3, LOST: 4 } as const;

/**
 * What is wrong with a redundancy group, the worst last:
 * - `DAMAGED`: a copy is corrupt and could not be repaired, but the data can be read.
 * - `INCONSISTENT`: copies with valid checksums disagree.
 * - `LOST`: some bytes have no intact copy.
 */
export const GroupState = { SOUND: 0, DAMAGED: 1, INCONSISTENT: 2, LOST: 3 } as const;

/** An akey, or with an empty one the dkey itself. A position has the same fields. */
const keyName = { dkey: f.bytes, akey: f.bytes };
const KEY_NAME = f.struct(keyName);
/** The signature of a range of a cell. `name` has its epoch and its extent in the indices of data shards. */
const cellPrint = { cell: f.u32, name: f.str, signature: f.bytes };
const keyContent = { lanes: f.array(f.bytes), prints: f.array(f.struct(cellPrint)) };
/** `life`: the views in which the key begins or ceases to exist. */
const keySummary = { ...keyName, life: f.array(f.u32), ...keyContent, damage: f.u32, lostAt: f.u64 };
/** `views`: the epochs to read at, ascending. The keys in `[from, to)`, or `only` one. */
const summaryRange = { views: f.array(f.u64), from: KEY_NAME, to: f.nullable(KEY_NAME), only: f.nullable(KEY_NAME) };
const shardSummary = {
  keys: f.array(f.struct(keySummary)),
  /** Where the page has ended before `to`. */
  next: f.nullable(KEY_NAME),
  bytes: f.int,
  /** Corrupt values that were repaired. */
  repaired: f.u32,
  /** Aggregation may have passed the last view. */
  isOutdated: f.bool,
  hasDoubts: f.bool,
  /** Clients keep the target busy. */
  isBusy: f.bool,
};

export type KeyName = MessageOf<typeof keyName>;
export type CellPrint = MessageOf<typeof cellPrint>;
export type KeyContent = MessageOf<typeof keyContent>;
export type KeySummary = MessageOf<typeof keySummary>;
export type SummaryRange = MessageOf<typeof summaryRange>;
export type ShardSummary = MessageOf<typeof shardSummary>;

/** Not in DAOS: `summarizeShard`. DER_STALE unless the target has this pool map. */
export const OBJ_SUMMARIZE = defineRpc({
  name: 'OBJ_SUMMARIZE',
  module: MODULE,
  version: VERSION,
  index: 180,
  callers: 'servers',
  request: {
    pool: f.uuid,
    container: f.uuid,
    mapVersion: f.u32,
    oid: f.oid,
    shard: f.u32,
    layoutVersion: f.u32,
    cellRecords: f.u32,
    isUrgent: f.bool,
    range: f.struct(summaryRange),
  },
  reply: shardSummary,
});

/**
 * Not in DAOS: verifies the redundancy group of a shard, at the head's epoch or else in the present and in all snapshots; with `dkey`, only
 * that. The client repeats it until it is done. The fields are those of `ObjVerdict`.
 */
export const OBJ_VERIFY = defineRpc({
  name: 'OBJ_VERIFY',
  module: MODULE,
  version: VERSION,
  index: 181,
  callers: 'anyone',
  request: { head, dkey: f.nullable(f.bytes) },
  reply: { ...answer, isDone: f.bool, state: f.u32, detail: f.str, repaired: f.u32 },
});
