import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { isDaosError, lmdbDistrustPages, lmdbFileState } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import * as lmdb from 'lmdb';

import { openLmdb } from '../../src/umem/lmdb_store.js';
import { testRoot } from '../fixture.js';

const PAGE_BYTES = 4096;

let dir: string;
let path: string;

beforeEach(async () => {
  dir = await mkdtemp(join(testRoot(), 'cut-file-'));
  path = join(dir, 'file');
});
afterEach(() => rm(dir, { recursive: true, force: true }));

function open(): lmdb.RootDatabase<Buffer, string> {
  return lmdb.open(path, { encoding: 'binary', noSubdir: true, maxDbs: 1, overlappingSync: false, eventTurnBatching: false });
}

/** Puts this many values; some are too long for the page of their key. */
function fill(db: lmdb.Database<Buffer, string>, count: number, fillByte: number): void {
  for (let i = 0; i < count; i++) db.putSync(`key ${i}`, Buffer.alloc(i % 10 === 0 ? 9000 : 100, fillByte));
}

/** Bytes of all values: every page in use is touched. */
function readAll(db: lmdb.Database<Buffer, string>): number {
  let bytes = 0;
  for (const { value } of db.getRange()) bytes += value.length;
  return bytes;
}

async function make(table: string | undefined): Promise<number> {
  const root = open();
  const db = table === undefined ? root : root.openDB<Buffer, string>(table, { encoding: 'binary' });
  for (let round = 0; round < 4; round++) root.transactionSync(() => fill(db, 400 - 90 * round, round));
  const bytes = readAll(db);
  await root.close();
  return bytes;
}

describe('a file of LMDB that was cut short', () => {
  it.each([
    ['entries', undefined],
    ['tables', 'table'],
  ])('is refused wherever a page in use is missing: %s', async (_, table) => {
    const bytes = await make(table);
    const whole = await readFile(path);
    expect(lmdbFileState(path)).toBe('lmdb');
    let refused = 0;
    const pages = whole.length / PAGE_BYTES;
    for (let left = 2; left < pages; left++) {
      await writeFile(path, whole.subarray(0, left * PAGE_BYTES));
      try {
        lmdbFileState(path);
      } catch (error) {
        if (!isDaosError(error, 'DF_INVAL')) throw error;
        refused++;
        continue;
      }
      // reading a page that is not there ends the process
      const root = open();
      expect(readAll(table === undefined ? root : root.openDB<Buffer, string>(table, { encoding: 'binary' }))).toBe(bytes);
      await root.close();
    }
    expect(refused).toBeGreaterThan(pages / 2);
  });

  it('is told from one that ends early because its last pages were given back before they were written', async () => {
    const root = open();
    fill(root, 10, 1);
    root.transactionSync(() => {
      fill(root, 400, 2);
      for (let i = 10; i < 400; i++) root.removeSync(`key ${i}`);
    });
    const bytes = readAll(root);
    await root.close();
    const file = await readFile(path);
    const lastPage = Math.max(...[0, PAGE_BYTES].map((at) => Number(file.readBigUInt64LE(at + 144))));
    expect(file.length / PAGE_BYTES).toBeLessThanOrEqual(lastPage);
    expect(lmdbFileState(path)).toBe('lmdb');
    const again = open();
    expect(readAll(again)).toBe(bytes);
    await again.close();
  });

  it('is DER_DF_INVAL as an index, by name and with what can be done', async () => {
    await make(undefined);
    await writeFile(path, (await readFile(path)).subarray(0, 10 * PAGE_BYTES));
    expect(() => openLmdb(path, 1024 * 1024)).toThrow(/^DER_DF_INVAL\(-\d+\): .*cut-file-.*file is truncated.*backup/);
  });
});

// last: distrust holds for the rest of the thread
it.each([undefined, 'table'])('a file whose pages are corrupt is refused, or can be read to its end (table: %s)', async (table) => {
  lmdbDistrustPages();
  await make(table);
  expect(lmdbFileState(path)).toBe('lmdb');
  const intact = await readFile(path);
  const random = seededRandom(1);
  let refused = 0;
  for (let round = 0; round < 60; round++) {
    const copy = Buffer.from(intact);
    for (let i = 0; i < 8; i++)
      copy.set(random.bytes(16), PAGE_BYTES * (2 + random.below(copy.length / PAGE_BYTES - 2)) + 16 + random.below(32));
    await writeFile(path, copy);
    try {
      lmdbFileState(path);
    } catch (error) {
      expect(String(error)).toMatch(/DER_CSUM.*page \d+ is corrupt/);
      refused++;
      continue;
    }
    const root = open();
    expect(readAll(table === undefined ? root : root.openDB<Buffer, string>(table, { encoding: 'binary' }))).toBeGreaterThan(0);
    await root.close();
  }
  expect([refused > 0, refused < 60]).toEqual([true, true]);
});
