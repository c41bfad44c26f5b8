import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { levelOf } from '../../src/umem/levels/level_keys.js';
import type { LeveledStore } from '../../src/umem/levels/leveled_store.js';
import type { LmdbStore } from '../../src/umem/lmdb_store.js';

const prefixOf = (object: number): IndexKey => new IndexKey().space(Space.DKEY).u48(object);

export const dkey = (n: number, object = 1): IndexKey => prefixOf(object).u32(n);
export const dkeysOf = (object: number): [IndexKey, IndexKey] => [prefixOf(object), prefixOf(object).toPrefixEnd()];
export const scattered = (n: number): number => Math.imul(n, 0x9e37_79b1) >>> 0;

/** The levels above the base that have rows. */
export function levelsOf(store: LmdbStore): number[] {
  const rows = store.getRange({ start: new IndexKey().space(Space.DKEY_LEVEL), end: undefined });
  return [...new Set(Array.from(rows, ({ key }) => levelOf(key)))];
}

/** Adds the keys from `first` on, by default in random order, each with an akey, as one checkpoint. */
export async function addKeys(store: LeveledStore, first: number, count: number, keyOf = (n: number) => dkey(scattered(n))): Promise<void> {
  await store.batch(() => {
    for (let n = first; n < first + count; n++) {
      store.put(keyOf(n), Uint8Array.of(n));
      store.put(new IndexKey().space(Space.AKEY).u32(n), Uint8Array.of(n));
    }
  });
  await store.merge(4 * count, 8);
}

/** Checks all rows, and builds the filter. */
export async function verify(store: LeveledStore): Promise<void> {
  const slices = store['store'].verify();
  while (!(await slices.next()).done);
}
