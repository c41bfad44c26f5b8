import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IndexKey } from '../../src/layout/index_key.js';
import { CheckedStore } from '../../src/umem/integrity/checked_store.js';
import { openLmdb } from '../../src/umem/lmdb_store.js';

const STORED = 10_000;

describe('the first verification of an index', () => {
  let dir: string;
  let store: CheckedStore;
  let keys: number;
  const key = new IndexKey();

  /** As the update of a new key does: a lookup that misses, and a write. */
  function insert(count: number): void {
    for (let i = 0; i < count; i++) expect(store.getBinaryFast(key.space(1).u32(keys + i))).toBeUndefined();
    store.transactionSync(() => {
      for (let i = 0; i < count; i++) store.putSync(key.space(1).u32(keys++), Uint8Array.of(1));
    });
  }

  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'checked-store-'));
    const path = join(dir, 'index.mdb');
    const lmdb = openLmdb(path, 16 << 20, { isUnsynced: true });
    const filling = new CheckedStore(lmdb, path);
    filling.transactionSync(() => {
      for (keys = 0; keys < STORED; keys++) filling.putSync(key.space(1).u32(keys), Uint8Array.of(1));
    });
    store = new CheckedStore(lmdb, path);
  });

  afterEach(async () => {
    await store.close();
    await rm(dir, { recursive: true });
  });

  it('reads short slices while the index is idle', async () => {
    const slices: number[] = [];
    for await (const rows of store.verify()) slices.push(rows);
    expect([Math.max(...slices), slices.reduce((sum, rows) => sum + rows)]).toEqual([256, STORED]);
  });

  it('overtakes a load that inserts more rows between two slices than a short slice has', async () => {
    const verification = store.verify();
    let slices = 0;
    for (; slices < 10 && !(await verification.next()).done; slices++) insert(300);
    expect(slices).toBeLessThanOrEqual(4);
  });
});
