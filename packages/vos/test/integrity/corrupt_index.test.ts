import { closeSync, cpSync, existsSync, openSync, readFileSync, renameSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import { Cond, isDaosError, type Uuid } from '@daos/common';
import { configureLogging } from '@daos/gurt';
import { byTier, until } from '@daos/gurt/testing';
import { jest } from '@jest/globals';

import {
  vosPoolCreate,
  vosPoolFinishReplace,
  vosPoolOpen,
  vosPoolRepair,
  vosPoolReplace,
  type UmemEvent,
  type VosContainer,
} from '../../src/index.js';
import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { CheckedStore } from '../../src/umem/integrity/checked_store.js';
import { logicalSpace } from '../../src/umem/levels/level_keys.js';
import { openLmdb } from '../../src/umem/lmdb_store.js';
import type { UmemEntry } from '../../src/umem/umem.js';
import { HASHED, MIB, NEWEST, TestObject, TestPool, bytes, unitOid } from '../fixture.js';

configureLogging({ mask: 'ERR,vos=CRIT' });

const KEYS = Array.from({ length: 90 }, (_, i) => `key-${100 + i}`);
const EXTENTS = 40;
const AKEY = bytes('a');

let test: TestPool;
let container: Uuid;
let events: UmemEvent[];
let rows: UmemEntry[];
let expected: unknown[];

const indexPath = (): string => join(test.dir, 'index.mdb');

/** Every way of reading what `createPristine` has written, and keys that it has not. */
async function readAll(): Promise<unknown[]> {
  const opened = await outcome(() => test.pool.containerOpen(container));
  if (opened === 'CSUM') return expected.map(() => 'CSUM');
  const [keys, extents] = [new TestObject(opened), new TestObject(opened, unitOid(2))];
  const listing = { oid: unitOid(1), flavours: HASHED, epr: NEWEST, limit: 1000 };
  const reads = [
    ...[...KEYS, 'key-0', 'key-145x', 'z'].map((key) => () => keys.fetchSingle(99n, bytes(key), AKEY)),
    ...KEYS.slice(0, 20).map((key) => () => keys.fetchSingle(1n, bytes(key), AKEY, Cond.AKEY_FETCH)),
    ...Array.from({ length: EXTENTS }, (_, i) => () => extents.fetchArray(99n, bytes('array'), AKEY, 4 * i, 4)),
    () => extents.fetchArray(20n, bytes('array'), AKEY, 0, 4 * EXTENTS),
    () => JSON.stringify(opened.listDkeys(listing).items, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)),
  ];
  const results: unknown[] = [];
  for (const read of reads) results.push(await outcome<unknown>(read));
  opened.close();
  return results;
}

async function outcome<T>(read: () => T | Promise<T>): Promise<T | 'CSUM'> {
  try {
    return await read();
  } catch (error) {
    if (!isDaosError(error, 'CSUM')) throw error;
    return 'CSUM';
  }
}

async function verify(): Promise<void> {
  for await (const count of test.pool.store.umem.verify?.() ?? []) expect(count).toBeGreaterThanOrEqual(0);
}

/** Changes one byte in place wherever `pattern` occurs in the file: LMDB keeps old copies of pages. */
function flip(pattern: Uint8Array, at: number, mask: number): void {
  const file = readFileSync(indexPath());
  const fd = openSync(indexPath(), 'r+');
  expect(file.indexOf(pattern)).toBeGreaterThan(0);
  for (let hit = file.indexOf(pattern); hit >= 0; hit = file.indexOf(pattern, hit + 1)) {
    writeSync(fd, Buffer.of(pattern[at]! ^ mask), 0, 1, hit + at);
  }
  closeSync(fd);
}

/** LMDB pads a key to an even length. */
function storedForm({ key, value }: UmemEntry): Buffer {
  const file = readFileSync(indexPath());
  for (let hit = file.indexOf(key); hit >= 0; hit = file.indexOf(key, hit + 1)) {
    const valueAt = file.indexOf(value, hit + key.length);
    if (valueAt >= 0 && valueAt <= hit + key.length + 1) return file.subarray(hit, valueAt + value.length);
  }
  throw new Error('the row is not in the file');
}

function rowsOf(space: number): UmemEntry[] {
  return rows.filter(({ key }) => logicalSpace(key[0]!) === space);
}

async function restore(): Promise<void> {
  await test.pool.close();
  cpSync(join(test.root, 'pristine'), test.dir, { recursive: true });
  events.length = 0;
}

/** Each read is right or fails, a verification finds the corruption, and the repair restores everything. */
async function expectDetectedAndRepaired(isOpen: boolean): Promise<void> {
  if (isOpen || (await outcome(() => test.open())) !== 'CSUM') {
    const results = await readAll();
    expect(results.map((result, i) => (result === 'CSUM' ? expected[i] : result))).toEqual(expected);
    await expect(verify()).rejects.toThrow('DER_CSUM');
    // an error here would end the engine, whose scheduler polls it
    expect(test.pool.query().containerCount).toBe(1);
    expect(events.filter(({ type }) => type === 'corrupt')).toHaveLength(1);
    await test.pool.close();
  }
  expect(await vosPoolRepair(test.dir)).toBe(1);
  await test.open();
  await verify();
  expect(await readAll()).toEqual(expected);
}

async function storedRows(): Promise<UmemEntry[]> {
  const store = openLmdb(indexPath(), MIB);
  const all = [...store.getRange({ start: new IndexKey().space(0), end: new IndexKey().space(0xff) })];
  await store.close();
  return all;
}

const levelOf = ({ key }: UmemEntry): number => (key[0] === Space.DKEY ? 0 : key[0]! - Space.DKEY_LEVEL);

async function create(levelRowsMin: number): Promise<VosContainer> {
  events = [];
  test = await TestPool.create({ nvmeBytes: 0 }, { levelRowsMin, onEvent: (event) => events.push(event) });
  const opened = await test.newContainer();
  [container] = test.pool.containerList() as [Uuid];
  return opened;
}

/** Writes the keys, and a checkpoint. */
async function put(object: TestObject, keys: readonly string[], epoch: bigint): Promise<void> {
  await Promise.all(keys.map((key) => object.updateSingle(epoch, bytes(key), AKEY, `${key} at ${epoch}`)));
  await test.pool.store.umem.absorb();
}

async function createPristine(levelRowsMin: number): Promise<void> {
  const opened = await create(levelRowsMin);
  const [keys, extents] = [new TestObject(opened), new TestObject(opened, unitOid(2))];
  // descending, because ascending keys enter no level
  for (const epoch of [1n, 2n]) for (let at = KEYS.length - 10; at >= 0; at -= 10) await put(keys, KEYS.slice(at, at + 10), epoch);
  for (let i = 0; i < EXTENTS; i++) await extents.updateArray(BigInt(i + 1), bytes('array'), AKEY, 4 * i, `e${1000 + i}`);
  expected = await readAll();
  opened.close();
  await test.pool.close();
  cpSync(test.dir, join(test.root, 'pristine'), { recursive: true });
  rows = await storedRows();
}

describe.each([
  ['without levels', Infinity, [0]],
  ['with levels', 20, [0, 1, 2, 3]],
])('an index %s', (_, levelRowsMin, levels) => {
  beforeAll(async () => {
    await createPristine(levelRowsMin);
    expect([...new Set(rowsOf(Space.DKEY).map(levelOf))]).toEqual(levels);
  });
  afterAll(() => test.destroy());

  describe.each([
    ['stopped', false],
    ['running', true],
  ])('one flipped bit in the index of a %s shard', (_, isOpen) => {
    it.each(byTier({ quick: ['DKEY'], long: ['CONTAINER', 'OBJECT', 'DKEY', 'AKEY', 'VALUE', 'LIVE', 'TIME'] } as const))(
      'in a %s row',
      async (space) => {
        const candidates = rowsOf(Space[space]);
        // the key space, the parent, the end of the key in both directions, and the value
        const places = ({ key }: UmemEntry, length: number) => [
          [0, 1],
          [6, 0x80],
          [key.length - 1, key.at(-1)! & -key.at(-1)! || 1],
          [key.length - 2, 0x80],
          [length - 5, 4],
        ];
        for (let i = 0; i < 5; i++) {
          await restore();
          const row = candidates[Math.floor(((i + (isOpen ? 0.9 : 0)) * candidates.length) / 5)]!;
          const stored = storedForm(row);
          const [at, mask] = places(row, stored.length)[i]!;
          if (isOpen) await test.open().then(verify);
          flip(stored, row.value.length === 4 && i === 4 ? stored.length - 1 : at!, mask!);
          await expectDetectedAndRepaired(isOpen);
        }
      },
    );
  });

  describe('a corrupt index', () => {
    const dkeyRow = (): UmemEntry => rowsOf(Space.DKEY)[45]!;

    beforeEach(async () => {
      await restore();
      await test.open().then(verify);
    });

    it('fails a conditional insert of the hidden key, and takes no modification afterwards', async () => {
      flip(storedForm(dkeyRow()), dkeyRow().key.length - 1, 0x80);
      const object = new TestObject(test.pool.containerOpen(container));
      const hidden = KEYS.find((key) => Buffer.from(dkeyRow().value).includes(key))!;
      await expect(object.updateSingle(9n, bytes(hidden), AKEY, 'again', Cond.DKEY_INSERT)).rejects.toThrow('DER_CSUM');
      await expect(object.updateSingle(9n, bytes('another'), AKEY, 'new')).rejects.toThrow('DER_NVME_IO');
      object.container.close();
      await expectDetectedAndRepaired(true);
    });

    it('serves and keeps an update that only the log holds when its row is corrupt at the replay', async () => {
      const hidden = KEYS.find((key) => Buffer.from(dkeyRow().value).includes(key))!;
      let object = new TestObject(test.pool.containerOpen(container));
      await object.punch(9n, bytes(hidden));
      object.container.close();
      const crashed = join(test.root, 'crashed');
      cpSync(test.dir, crashed, { recursive: true });
      await test.pool.close();
      cpSync(crashed, test.dir, { recursive: true });
      flip(storedForm(dkeyRow()), 6, 0x80);
      for (const isRepaired of [false, false, true]) {
        await test.pool.close();
        if (isRepaired) expect(await vosPoolRepair(test.dir)).toBe(1);
        events.length = 0;
        object = new TestObject((await test.open()).containerOpen(container));
        const read = (epoch: bigint): Promise<string> => object.fetchSingle(epoch, bytes(hidden), AKEY);
        expect([await read(8n), await read(9n)]).toEqual([`${hidden} at 2`, '']);
        expect(events.some(({ type }) => type === 'corrupt')).toBe(!isRepaired);
        object.container.close();
      }
    });

    it('is left as it is when a record has two flipped bits, and serves the other records', async () => {
      await test.pool.close();
      flip(storedForm(dkeyRow()), dkeyRow().key.length - 1, 0xc0);
      const before = readFileSync(indexPath());
      await expect(vosPoolRepair(test.dir)).rejects.toThrow(/DER_CSUM.*more than one flipped bit/);
      expect(readFileSync(indexPath()).equals(before)).toBe(true);
      await test.open();
      const results = await readAll();
      expect(results.map((result, i) => (result === 'CSUM' ? expected[i] : result))).toEqual(expected);
      expect(results.filter((result) => result !== 'CSUM').length).toBeGreaterThan(expected.length / 2);
    });

    it('whose leaf page has lost a row fails its verification, and is not repaired without it', async () => {
      const file = readFileSync(indexPath());
      const fd = openSync(indexPath(), 'r+');
      const stored = storedForm(dkeyRow());
      for (let hit = file.indexOf(stored); hit >= 0; hit = file.indexOf(stored, hit + 1)) {
        // twice the number of rows in the page
        const at = hit - (hit % 4096) + 20;
        writeSync(fd, Buffer.of(file[at]! - 2), 0, 1, at);
      }
      closeSync(fd);
      await expect(verify()).rejects.toThrow('DER_CSUM');
      await test.pool.close();
      await expect(vosPoolRepair(test.dir)).rejects.toThrow(/DER_CSUM.*records can be read/);
    });

    it('with a corrupt key in a branch page hides nothing, and is repaired', async () => {
      await test.pool.close();
      // a key that occurs without its value separates two leaf pages
      const file = readFileSync(indexPath());
      const fd = openSync(indexPath(), 'r+');
      for (const row of rowsOf(Space.AKEY)) {
        for (let hit = file.indexOf(row.key); hit >= 0; hit = file.indexOf(row.key, hit + 1)) {
          const isBranch = (file.readUInt16LE(hit - (hit % 4096) + 18) & 1) !== 0;
          if (isBranch) writeSync(fd, Buffer.of(row.key[6]! ^ 8), 0, 1, hit + 6);
        }
      }
      closeSync(fd);
      const results = (await outcome(() => test.open())) === 'CSUM' ? [] : await readAll();
      expect(results).toContain('CSUM');
      expect(results.map((result, i) => (result === 'CSUM' ? expected[i] : result))).toEqual(expected);
      await test.pool.close();
      expect(await vosPoolRepair(test.dir)).toBe(0);
      await test.open();
      expect(await readAll()).toEqual(expected);
    });
  });
});

describe('a dkey that is corrupted while the shard is open, and then gets new neighbors', () => {
  const names = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, i) => `key-${1000 + from + i}`);
  const VICTIM = 'key-1029';

  afterEach(() => (jest.restoreAllMocks(), test.destroy()));

  it.each([
    { where: 'without levels', levelRowsMin: Infinity, keysBefore: 10, levels: [0, 0] },
    { where: 'in the base and a level', levelRowsMin: 64, keysBefore: 10, levels: [0, 1] },
    { where: 'in two levels', levelRowsMin: 64, keysBefore: 140, levels: [1, 2] },
  ])('reads as absent, and the repair keeps the value that is written next: $where', async ({ levelRowsMin, keysBefore, levels }) => {
    let opened = await create(levelRowsMin);
    const object = (lo: number): TestObject => new TestObject(opened, unitOid(lo));
    const close = (): Promise<void> => (opened.close(), test.pool.close());
    const stores = jest.spyOn(CheckedStore.prototype, 'watch').mock.contexts as CheckedStore[];
    // this also empties the cache of key heads
    const open = async (): Promise<void> => {
      opened = (await test.open()).containerOpen(container);
      await verify();
      // the verification in the background would find the corruption in time
      await until(() => stores.every((store) => store['building'].length === 0));
    };
    const victimRows = async (): Promise<UmemEntry[]> =>
      (await storedRows()).filter(({ key, value }) => logicalSpace(key[0]!) === Space.DKEY && Buffer.from(value).includes(VICTIM));
    // keys after the last one of their object would enter no level
    await put(object(1), [...names(0, 1), 'key-9999'], 1n);
    await put(object(2), [...names(100, 100 + keysBefore), 'key-9999'], 1n);
    await put(object(1), names(1, 30), 1n);
    await put(object(2), names(300, 310), 1n);
    await close();
    const [row] = (await victimRows()) as [UmemEntry];
    await open();

    // the key becomes greater than the next ten, which are therefore inserted before it
    flip(storedForm(row), Buffer.from(row.key).indexOf(VICTIM) + 4, 8);
    await put(object(1), names(30, 40), 1n);
    await put(object(2), names(400, 520), 1n);
    expect(await object(1).fetchSingle(9n, bytes(VICTIM), AKEY)).toBe('');
    await put(object(1), [VICTIM], 2n);
    await expect(verify()).rejects.toThrow('DER_CSUM');
    await close();
    expect((await victimRows()).map(levelOf)).toEqual(levels);

    expect(await vosPoolRepair(test.dir)).toBe(1);
    await open();
    for (const key of names(0, 40)) expect(await object(1).fetchSingle(9n, bytes(key), AKEY)).toBe(`${key} at ${key === VICTIM ? 2 : 1}`);
    opened.close();
  });
});

describe('replacing a shard', () => {
  beforeAll(async () => (await create(Infinity)).close());
  afterAll(() => test.destroy());

  it('keeps the old one readable, and completes after a crash', async () => {
    const place = { dir: join(test.root, 'replaced'), dataPath: join(test.root, 'replaced.data') };
    const { uuid } = test;
    const containersIn = async (dir: string): Promise<Uuid[]> => {
      const pool = await vosPoolOpen({ dir, uuid });
      const list = pool.containerList();
      await pool.close();
      return list;
    };
    await vosPoolCreate({ ...place, uuid, scmBytes: 4 * MIB, nvmeBytes: 4 * MIB });
    const pool = await vosPoolOpen({ dir: place.dir, uuid });
    await pool.containerCreate(container);
    await expect(vosPoolReplace(place)).rejects.toThrow('DER_BUSY');
    await pool.close();
    const [oldDir, oldData] = (await vosPoolReplace(place)) as [string, string];
    expect([await containersIn(place.dir), await containersIn(oldDir)]).toEqual([[], [container]]);

    // as right after the commit
    renameSync(place.dir, `${place.dir}.new`);
    renameSync(place.dataPath, `${place.dataPath}.new`);
    renameSync(oldData, place.dataPath);
    await vosPoolFinishReplace(place, '.old');
    expect([await containersIn(place.dir), existsSync(`${place.dataPath}.old`)]).toEqual([[], true]);
  });
});
