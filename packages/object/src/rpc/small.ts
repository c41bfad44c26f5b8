// Not in DAOS: requests that read many small objects of one target. They are shortcuts: a client reads what they skip in the usual way.
import { defineRpc, f, type MessageOf } from '@daos/cart';

import { MODULE, VERSION, answer, fetchedIod, head, iod } from './common.js';

/** Items of one request, and the data and key length up to which an item counts as small. */
export const SMALL_ITEMS_MAX = 128;
export const SMALL_BYTES_MAX = 64 * 1024;
export const SMALL_KEY_BYTES_MAX = 300;

/** A dkey of a shard, or without one the whole object. */
const item = { oid: f.oid, shard: f.u32, dkey: f.nullable(f.bytes) };

const arrayState = {
  oid: f.oid,
  /** Nil: no shard of the array's first group was ever written on this target. */
  shard: f.nullable(f.u32),
  /** Nil: the array may extend beyond its first chunk. */
  size: f.nullable(f.u64),
  lastExtentStart: f.u64,
  maxEpoch: f.u64,
  /** A fetch of one byte more than `size`. Its data follows that of the item's values. */
  content: f.nullable(fetchedIod),
};

const linkedIn = {
  head,
  items: f.array(f.struct(item)),
  iods: f.array(iod),
  /** Where the first value holds an object ID, as `lo` and `hi` in little-endian order. */
  idOffset: f.u32,
  arrayAkey: f.bytes,
  contentBytesMax: f.u32,
  findsOtherAkeys: f.bool,
};
const linked = { values: f.array(fetchedIod), isOnlyAkey: f.bool, array: f.nullable(f.struct(arrayState)) };

/** The data of the items follows the body; `lengths` cuts it apart. A skipped item is nil. */
const itemsOut = { ...answer, lengths: f.array(f.u32) };

/**
 * Fetches values of dkeys, and what this target holds of the byte arrays whose IDs they contain. An item without a dkey is such an array.
 * The client decides by the array's layout whether this target speaks for it.
 */
export const OBJ_FETCH_LINKED = defineRpc({
  name: 'OBJ_FETCH_LINKED',
  module: MODULE,
  version: VERSION,
  index: 150,
  callers: 'anyone',
  request: linkedIn,
  reply: { ...itemsOut, items: f.array(f.nullable(f.struct(linked))) },
});

/** As `OBJ_FETCH_LINKED`. With `isLeased`, the target has granted the session a shared lease on the array before it read it. */
export const OBJ_FETCH_LEASED = defineRpc({
  name: 'OBJ_FETCH_LEASED',
  module: MODULE,
  version: VERSION,
  index: 200,
  callers: 'anyone',
  request: { ...linkedIn, instance: f.u64 },
  reply: { ...itemsOut, items: f.array(f.nullable(f.struct({ ...linked, isLeased: f.bool }))) },
});

const dumped = { dkey: f.bytes, iod, value: fetchedIod };

/** All values of objects or dkeys as of a snapshot. */
export const OBJ_DUMP = defineRpc({
  name: 'OBJ_DUMP',
  module: MODULE,
  version: VERSION,
  index: 151,
  callers: 'anyone',
  request: { head, items: f.array(f.struct(item)) },
  reply: { ...itemsOut, items: f.array(f.nullable(f.array(f.struct(dumped)))) },
});

/** `isAll`, from the first group of an object: no other group holds any of it. */
const shardEpoch = { maxEpoch: f.u64, isAll: f.bool };

/** The highest epoch of the modifications of each shard. */
export const OBJ_MAX_EPOCHS = defineRpc({
  name: 'OBJ_MAX_EPOCHS',
  module: MODULE,
  version: VERSION,
  index: 152,
  callers: 'anyone',
  request: { head, items: f.array(f.struct(item)) },
  reply: { ...itemsOut, items: f.array(f.nullable(f.struct(shardEpoch))) },
});

export type ObjShardEpoch = MessageOf<typeof shardEpoch>;
export type ObjItem = MessageOf<typeof item>;
export type ObjItemsOut<T> = MessageOf<typeof itemsOut> & { readonly items: readonly (T | undefined)[] };
export type ObjLinkedIn = MessageOf<typeof linkedIn> & { readonly instance?: bigint | undefined };
export type ObjLinked = MessageOf<typeof linked> & { readonly isLeased?: boolean };
export type ObjArrayState = MessageOf<typeof arrayState>;
export type ObjDumped = MessageOf<typeof dumped>;
