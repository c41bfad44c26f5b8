import { jest } from '@jest/globals';

import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { CheckedRows } from '../../src/umem/integrity/checked_rows.js';
import { CheckedStore } from '../../src/umem/integrity/checked_store.js';
import { copyCorrected } from '../../src/umem/integrity/index_copy.js';
import { LeveledStore } from '../../src/umem/levels/leveled_store.js';
import { StoreSeek } from '../../src/umem/store_seek.js';
import { addKeys, dkey, dkeysOf, levelsOf, scattered, verify } from './level_fixture.js';
import { MemoryStore } from './memory_store.js';

let below: MemoryStore;
let store: LeveledStore;

const open = (rows = below): LeveledStore => new LeveledStore(new CheckedStore(rows, 'memory'), 8);

/** The levels, with the base, that the query of an object's last dkey seeks in. */
function levelsRead(object: number): number {
  const scan = jest.spyOn(CheckedRows.prototype, 'scan');
  expect(new StoreSeek(store).findLast(...dkeysOf(object))).toBeDefined();
  const { length } = scan.mock.calls;
  scan.mockRestore();
  return length;
}

// Objects 0 to 19 have dkey 1000 in the base, and a level takes new rows.
beforeEach(async () => {
  below = new MemoryStore();
  store = open();
  await addKeys(store, 0, 20, (n) => dkey(1000, n));
});

it.each([
  ['that ascend in several old objects', (n: number) => dkey(1000 + n, n % 3), []],
  ['of new objects', (n: number) => dkey(scattered(n), 20 + Math.floor(n / 5)), []],
  ['that descend', (n: number) => dkey(1000 - n), [1, 2, 3]],
])('dkeys %s enter a level only if they would not share pages in the base', async (_, keyOf, levels) => {
  for (const first of [20, 30, 40]) await addKeys(store, first, 10, keyOf);
  expect(levelsOf(below)).toEqual(levels);
});

describe('a range read', () => {
  beforeEach(async () => {
    await addKeys(store, 20, 10, (n) => dkey(n, n % 2 === 0 ? 2 : 8));
    await addKeys(store, 30, 10, (n) => dkey(n, n % 2 === 0 ? 8 : 12));
  });

  it('skips the levels whose key range it misses, also after a restart', () => {
    expect([1, 2, 5, 8, 12, 13].map(levelsRead)).toEqual([1, 2, 2, 3, 2, 1]);
    store = open();
    expect([1, 2, 5, 8, 12, 13].map(levelsRead)).toEqual([1, 2, 2, 3, 2, 1]);
  });

  it('skips the levels without its object, once the filter exists', async () => {
    await verify(store);
    expect([2, 5, 8, 10].map(levelsRead)).toEqual([2, 1, 3, 1]);
  });

  it('skips the part of a level that has been merged', async () => {
    expect(await store.mergeIntoBase(10)).toBe(true);
    expect([2, 8].map(levelsRead)).toEqual([1, 3]);
  });
});

describe('a verification', () => {
  function plant(level: number, n: number): void {
    const flat = new CheckedStore(below, 'memory');
    const key = new IndexKey().space(Space.DKEY_LEVEL + level);
    flat.transactionSync(() => flat.putSync(key.u48(1).u32(n), Uint8Array.of(77)));
    store = open();
  }

  it('finds a dkey that has two different rows', async () => {
    plant(1, 1000);
    await expect(verify(store)).rejects.toThrow(/DER_CSUM.*differs from its copy in level 0/);
  });

  it('finds a row in a level that is not recorded, which the repair makes readable', async () => {
    plant(5, 7);
    await expect(verify(store)).rejects.toThrow(/DER_CSUM.*is in level 5, where no read looks/);
    const repaired = new MemoryStore();
    await copyCorrected(below, repaired);
    expect(open(repaired).getBinaryFast(dkey(7))?.[0]).toBe(77);
  });
});
