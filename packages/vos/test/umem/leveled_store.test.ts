import { seededRandom } from '@daos/gurt';
import { byTier, itLong, seedsOf } from '@daos/gurt/testing';

import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { CheckedStore } from '../../src/umem/integrity/checked_store.js';
import { LeveledStore } from '../../src/umem/levels/leveled_store.js';
import type { LmdbStore } from '../../src/umem/lmdb_store.js';
import { StoreSeek } from '../../src/umem/store_seek.js';
import type { UmemEntry } from '../../src/umem/umem.js';
import { addKeys, dkey, dkeysOf, levelsOf, verify } from './level_fixture.js';
import { MemoryStore } from './memory_store.js';

const hex = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('hex');
const shown = (rows: Iterable<UmemEntry>): string[] => Array.from(rows, ({ key, value }) => `${hex(key)}=${hex(value)}`);
const allDkeys = (store: LmdbStore): string[] =>
  shown(new StoreSeek(store).range(new IndexKey().space(Space.DKEY), new IndexKey().space(Space.DKEY + 1), false, Infinity));

describe('an index with levels', () => {
  it.each(seedsOf('umem/leveled_store', byTier({ quick: 1, long: 8 })))(
    'reads as one without, while it grows, shrinks and is reopened (seed %d)',
    async (seed) => {
      const random = seededRandom(seed);
      const [plain, below] = [new MemoryStore(), new MemoryStore()];
      const keyOf = (n: number): IndexKey => dkey(n, Math.floor(n / 30));
      const open = () => new LeveledStore(new CheckedStore(below, 'memory'), 1);
      let store = open();
      let depthMax = 0;
      for (let round = 0; round < 90; round++) {
        const removals = round < 30 ? 0 : round < 50 ? 5 : 10;
        const numbers = round < 80 ? Array.from({ length: 30 }, () => random.below(600)) : Array.from({ length: 600 }, (_, n) => n);
        const changes = [...new Set(numbers)].map((n) => ({ n, isRemoval: random.below(10) < removals }));
        for (const each of [plain, store]) {
          await each.batch(() => {
            for (const { n, isRemoval } of changes) {
              if (isRemoval) each.remove(keyOf(n));
              else each.put(keyOf(n), Uint8Array.of(round, n));
            }
          });
        }
        await store.merge(random.below(60), 1 + random.below(4));
        if (random.below(5) === 0) store = open();
        if (random.below(3) === 0) await verify(store);
        if (round > 20 && random.below(4) === 0) await store.mergeIntoBase(1 + random.below(400));
        depthMax = Math.max(depthMax, ...levelsOf(below));

        expect(allDkeys(store)).toEqual(allDkeys(plain));
        const [from, to] = [random.below(600), random.below(600)].sort((a, b) => a - b).map(keyOf) as [IndexKey, IndexKey];
        const [isReverse, limit] = [random.below(2) === 0, 1 + random.below(40)];
        const read = (each: LmdbStore) => {
          const seek = new StoreSeek(each);
          const values = changes.map(({ n }) => hex(each.getBinaryFast(keyOf(n))));
          const object = shown(seek.range(...dkeysOf(round % 20), isReverse, limit));
          return [object, shown(seek.range(from, to, isReverse, limit)), hex(seek.findLast(from, to)?.key), values];
        };
        expect(read(store)).toEqual(read(plain));
      }
      expect(depthMax).toBeGreaterThan(4);
      expect(levelsOf(below)).toEqual([]);
    },
  );

  itLong('modifies about as many pages per new key with 16,384 keys as with 2,048, unlike one without levels', async () => {
    const [CHECKPOINT_KEYS, PAGE_ROWS] = [64, 32];
    const pagesPerKey = async (keys: number, levelRowsMin: number): Promise<number> => {
      const below = new MemoryStore();
      const store = new LeveledStore(new CheckedStore(below, 'memory'), levelRowsMin);
      for (let n = 0; n < keys; n += CHECKPOINT_KEYS) await addKeys(store, n, CHECKPOINT_KEYS);
      let pages = 0;
      const rowsNow = () => Array.from(below.getRange({ start: undefined, end: undefined }), ({ key }) => hex(key));
      for (let n = keys; n < keys + 8 * CHECKPOINT_KEYS; n += CHECKPOINT_KEYS) {
        const before = new Set(rowsNow());
        await addKeys(store, n, CHECKPOINT_KEYS);
        pages += new Set(rowsNow().flatMap((key, at) => (before.has(key) ? [] : [Math.floor(at / PAGE_ROWS)]))).size;
      }
      return pages / (8 * CHECKPOINT_KEYS);
    };
    const [small, large] = [await pagesPerKey(2048, 32), await pagesPerKey(16_384, 32)];
    expect(large - small).toBeLessThan(0.2);
    expect(large).toBeLessThan(0.45);
    expect(await pagesPerKey(16_384, Infinity)).toBeGreaterThan(0.9);
  });

  it('updates and removes both copies of a row whose move was interrupted', async () => {
    const below = new MemoryStore();
    let store = new LeveledStore(new CheckedStore(below, 'memory'), 1);
    await addKeys(store, 1, 16);
    const others = allDkeys(store);
    const inLevel = new IndexKey()
      .space(Space.DKEY_LEVEL + 1)
      .u48(1)
      .u32(0);
    const flat = new CheckedStore(below, 'memory');
    flat.transactionSync(() => [dkey(0), inLevel].map((key) => flat.putSync(key, Uint8Array.of(1))));
    store = new LeveledStore(flat, 1);
    await verify(store);
    await store.batch(() => store.put(dkey(0), Uint8Array.of(2)));
    expect([dkey(0), inLevel].map((key) => hex(flat.getBinaryFast(key)))).toEqual(['02', '02']);
    expect(allDkeys(store)).toEqual(['5000000000000100000000=02', ...others]);
    await store.batch(() => store.remove(dkey(0)));
    expect(allDkeys(store)).toEqual(others);
  });
});
