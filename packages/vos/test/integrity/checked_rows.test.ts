import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { CheckedStore } from '../../src/umem/integrity/checked_store.js';
import { openLmdb } from '../../src/umem/lmdb_store.js';
import { MIB, testRoot } from '../fixture.js';

const ROWS = 100;
/** Row `n` has the key `4 * n`, so that a corrupt separator can lie between two rows. */
const keyOf = (n: number): IndexKey =>
  new IndexKey()
    .space(Space.AKEY)
    .u32(0x7777_7777)
    .u32(4 * n);

describe.each([
  ['below the last row of the left page', -1.5],
  ['above the first row of the right page', 0.5],
])('a key in a branch page that has moved %s', (_, rows) => {
  let dir: string;
  let store: CheckedStore;
  /** The row to which no search leads. */
  let hidden: number;

  beforeAll(async () => {
    dir = mkdtempSync(join(testRoot(), 'checked-rows-'));
    const path = join(dir, 'index');
    store = new CheckedStore(openLmdb(path, MIB), path);
    await store.batch(() => Array.from({ length: ROWS }, (_, n) => store.put(keyOf(n), new Uint8Array(200))));
    const { pageSize } = store.getStats();
    await store.close();
    const file = readFileSync(path);
    const branchOffset = (n: number): number | undefined =>
      [file.indexOf(keyOf(n).copy()), file.lastIndexOf(keyOf(n).copy())].find((at) => file[at - (at % pageSize) + 18]! & 1);
    const first = Array.from({ length: ROWS }, (_, n) => n).find((n) => n > 1 && branchOffset(n) !== undefined)!;
    const fd = openSync(path, 'r+');
    writeSync(fd, keyOf(first + rows).copy(), 0, keyOf(0).length, branchOffset(first));
    closeSync(fd);
    hidden = rows < 0 ? first - 1 : first;
    store = new CheckedStore(openLmdb(path, MIB), path);
  });
  afterAll(async () => {
    await store.close();
    rmSync(dir, { recursive: true });
  });

  it('fails a lookup of the hidden row', () => {
    expect(() => store.getBinaryFast(keyOf(hidden))).toThrow('DER_CSUM');
  });

  it('does not let a scan that starts at the hidden row skip it', () => {
    const first = (): Uint8Array | undefined => [...store.getRange({ start: keyOf(hidden), end: keyOf(ROWS), limit: 1 })][0]?.key;
    // from the end of the left page, LMDB's cursor moves on to the right one
    if (rows > 0) expect([...(first() ?? [])]).toEqual([...keyOf(hidden).copy()]);
    else expect(first).toThrow('DER_CSUM');
  });
});
