import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { openLmdb, type LmdbStore, type StoreKey } from '../../src/umem/lmdb_store.js';
import { StoreSeek } from '../../src/umem/store_seek.js';
import { MIB, testRoot } from '../fixture.js';

const key = (text: string): StoreKey => ({ bytes: Buffer.from(text), length: text.length });
const textOf = (bytes: Uint8Array | undefined): string | undefined =>
  bytes && String(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));

// The index relies on these without a fallback, and lmdb does not document them. If one fails, do not upgrade lmdb before the index is adapted.
describe('lmdb', () => {
  let directory: string;
  let store: LmdbStore;

  beforeEach(async () => {
    directory = await mkdtemp(join(testRoot(), 'lmdb-'));
    store = openLmdb(join(directory, 'index'), MIB);
  });

  afterEach(async () => {
    await store.close();
    await rm(directory, { recursive: true });
  });

  async function putAll(rows: Record<string, string>): Promise<void> {
    await store.batch(() => {
      for (const [name, value] of Object.entries(rows)) store.put(key(name), Buffer.from(value));
    });
  }

  it('stores the part of a value from `start` to `end`, as they are at the call', async () => {
    const span = Object.assign(new TextEncoder().encode('0123456789'), { start: 0, end: 0 });
    await store.batch(() => {
      store.put(key('a'), Object.assign(span, { start: 0, end: 3 }));
      store.put(key('b'), Object.assign(span, { start: 4, end: 9 }));
      store.put(key('c'), Object.assign(span, { start: 9, end: 9 }));
    });
    expect(['a', 'b', 'c'].map((name) => textOf(store.getBinaryFast(key(name))))).toEqual(['012', '45678', '']);
  });

  it.each([10, 100_000])('lets the `length` of a value of %d bytes be set, and sets it again at each read', async (bytes) => {
    await putAll({ a: 'x'.repeat(bytes) });
    const found = store.getBinaryFast(key('a')) as { length: number };
    expect(found.length).toBe(bytes);
    found.length = bytes - 4;
    expect(found.length).toBe(bytes - 4);
    expect(textOf(store.getBinaryFast(key('a')))).toBe('x'.repeat(bytes));
  });

  it('reads the bounds of a range from its options whenever an iteration begins', async () => {
    await putAll({ a: 'first', c: 'second', e: 'third' });
    const seek = new StoreSeek(store);
    expect(['b', 'e', 'f'].map((to) => textOf(seek.findLast(key('a'), key(to))?.value))).toEqual(['first', 'second', 'third']);
  });
});
