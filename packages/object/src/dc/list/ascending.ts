import { DaosError } from '@daos/common';

import { PAGE_ITEMS_MAX } from '../../rpc.js';
import { fetchBound } from '../bound/record.js';
import { forEachBounded } from '../bounded.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { anchorGroup, anchorInGroup, dcObjKeyToAnchor, dcObjListDkeys } from './enumerate.js';

/** Most callers want the first key only: pages begin so small, and double. */
const FIRST_PAGE_ITEMS = 4;
const PASSED_OVER_MAX = 3n;

/** How far one group is listed. */
interface Cursor {
  readonly group: number;
  /** Undefined: to its end. */
  anchor: Uint8Array | undefined;
  limit: number;
  /** Listed and not passed on yet. */
  keys: bigint[];
}

/**
 * The integer dkeys of all groups in ascending order, from one on that need not be there; `limit`: so many of each group are asked for at first.
 * DER_INVAL when dkeys are no integers.
 */
export async function* dcObjDkeysFrom(
  obj: DcObject,
  from: bigint,
  options: ObjOptions = {},
  limit = FIRST_PAGE_ITEMS,
): AsyncGenerator<bigint> {
  if (obj.flavours.dkey !== 'uint64') throw new DaosError('INVAL', `the dkeys of ${obj.subject} are not integers`);
  // to pass over a few keys costs less than to ask for a place
  const start = from <= PASSED_OVER_MAX ? undefined : await anchorOf(obj, from, options);
  const cursorOf = (group: number): Cursor => ({ group, anchor: anchorInGroup(start, group), limit, keys: [] });
  const cursors = obj.groupsWithin(obj.isBounded ? await fetchBound(obj, options) : undefined).map(cursorOf);
  for (;;) {
    const empty = cursors.filter(({ anchor, keys }) => anchor && keys.length === 0);
    await forEachBounded(empty.length, (i) => fill(obj, empty[i] as Cursor, options));
    // up to the lowest of these, no group has more
    const [known] = cursors.flatMap(({ anchor, keys }) => (anchor ? keys.slice(-1) : [])).sort(ascending);
    yield* cursors
      .flatMap((cursor) => takeUpTo(cursor, known))
      .filter((key) => key >= from)
      .sort(ascending);
    if (known === undefined) return;
  }
}

function anchorOf(obj: DcObject, dkey: bigint, { signal, timeoutMs }: ObjOptions): Promise<Uint8Array> {
  const key = Buffer.alloc(8);
  key.writeBigUInt64LE(dkey);
  return dcObjKeyToAnchor(obj, key, undefined, { signal, timeoutMs });
}

/** Lists until there is a key, or the group ends. */
async function fill(obj: DcObject, cursor: Cursor, options: ObjOptions): Promise<void> {
  while (cursor.anchor && cursor.keys.length === 0) {
    const { items, next } = await dcObjListDkeys(obj, { ...options, anchor: cursor.anchor, limit: cursor.limit });
    cursor.keys = items.map((key) => Buffer.from(key).readBigUInt64LE());
    cursor.anchor = next && anchorGroup(next) === cursor.group ? next : undefined;
    cursor.limit = Math.min(2 * cursor.limit, PAGE_ITEMS_MAX);
  }
}

function takeUpTo({ keys }: Cursor, last: bigint | undefined): bigint[] {
  const end = last === undefined ? -1 : keys.findIndex((key) => key > last);
  return keys.splice(0, end < 0 ? keys.length : end);
}

function ascending(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
