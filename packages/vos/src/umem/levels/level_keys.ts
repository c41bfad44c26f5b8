import { copyBytes } from '../../layout/bytes.js';
import { IndexKey } from '../../layout/index_key.js';
import { Meta, Space } from '../../layout/spaces.js';
import type { StoreKey } from '../lmdb_store.js';

export const FIRST_DKEY: StoreKey = { bytes: Uint8Array.of(Space.DKEY), length: 1 };
export const AFTER_DKEYS: StoreKey = { bytes: Uint8Array.of(Space.DKEY + 1), length: 1 };
/** A dkey begins with its key space and the number of its object. */
export const OBJECT_PREFIX_BYTES = 7;

/** The row that holds the `LevelSizes`. An index without it has no levels. */
export const SIZES_KEY = new IndexKey().space(Space.META).u8(Meta.LEVELS);

/** The key space under which callers know a stored key: a dkey is the same key in every level. */
export function logicalSpace(storedSpace: number): number {
  return storedSpace > Space.DKEY_LEVEL ? Space.DKEY : storedSpace;
}

/** The level of a stored key. Rows other than dkeys are all in the base. */
export function levelOf(stored: Uint8Array): number {
  return Math.max(0, (stored[0] as number) - Space.DKEY_LEVEL);
}

/** Whether two dkeys belong to one object. */
export function isSameObject(a: StoreKey, b: StoreKey): boolean {
  if (a.length < OBJECT_PREFIX_BYTES || b.length < OBJECT_PREFIX_BYTES) return false;
  for (let at = OBJECT_PREFIX_BYTES - 1; at >= 0; at--) if (a.bytes[at] !== b.bytes[at]) return false;
  return true;
}

/** Sets `into` to the prefix of all dkeys of a dkey's object. */
export function objectPrefix({ bytes, length }: StoreKey, into: IndexKey): IndexKey {
  into.length = Math.min(length, OBJECT_PREFIX_BYTES);
  copyBytes(bytes, 0, into.length, into.bytes, 0);
  return into;
}
