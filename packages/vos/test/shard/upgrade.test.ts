import { cpSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';

import { vosPoolUpgradeLayout, vosPoolOpen, type VosContainer, type VosPool } from '../../src/index.js';
import { vosChangesBackfill } from '../../src/internal.js';
import { poolOpen } from '../../src/shard/open_shards.js';
import { changed, storedEpochs } from '../changes/stored_changes.js';
import { TxObject } from '../dtx/dtx_fixture.js';
import { HASHED, TestObject, array, bytes, single, unitOid } from '../fixture.js';
import { expectCycles } from '../ilog/cycles.js';

const POOL = '3f0a1b2c-4d5e-4f60-8a7b-9c0d1e2f3a4b';
const CONTAINER = '11111111-2222-4333-8444-555555555555';
const FIXTURES = fileURLToPath(new URL('../../../test/fixtures/', import.meta.url));

let root: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'vos-upgrade-'));
});
afterEach(() => rm(root, { recursive: true, force: true }));

/** Makes a folder of a stored shard. */
async function unpack(name: string): Promise<string> {
  const dir = join(root, name);
  await mkdir(dir, { recursive: true });
  for (const file of await readdir(join(FIXTURES, name))) {
    await writeFile(join(dir, file.replace(/\.gz$/, '')), gunzipSync(await readFile(join(FIXTURES, name, file))));
  }
  return dir;
}

function value(length: number, seed: number): Buffer {
  return Buffer.from(Array.from({ length }, (_, i) => (seed * 31 + i * 7) & 255));
}

async function expectSingles(container: VosContainer): Promise<void> {
  const akeys = [
    ['small', 32, 0],
    ['a key that is longer than fifteen bytes', 1500, 100],
    ['file', 6000, 200],
  ] as const;
  for (const [akey, length, seed] of akeys) {
    for (const n of [1, 2, 3, 4, 5]) {
      for (const epoch of [10n * BigInt(n), 10n * BigInt(n) + 9n]) {
        const [found] = await container.fetch({
          oid: unitOid(1),
          flavours: HASHED,
          epoch,
          flags: 0,
          dkey: bytes('singles'),
          iods: [single(bytes(akey), 0)],
        });
        const isPunched = akey === 'small' && epoch >= 60n;
        expect(Buffer.compare(found?.pieces[0]?.data ?? bytes(''), isPunched ? bytes('') : value(length, n + seed))).toBe(0);
      }
    }
  }
  const request = { oid: unitOid(1), flavours: HASHED, epoch: 60n, flags: 0, dkey: bytes('singles'), iods: [single(bytes('small'), 0)] };
  expect((await container.fetch(request))[0]?.size).toBe(0);
}

/** The array at some epochs against what the extents say. */
async function expectArrays(container: VosContainer): Promise<void> {
  for (const epoch of [99n, 100n, 130n, 159n, 200n, 500n]) {
    const expected = Buffer.alloc(1600);
    for (let i = 0; i < 60; i++) if (100n + BigInt(i) <= epoch) expected.set(value(64, i), 24 * i);
    if (epoch >= 200n) expected.fill(0, 100, 150);
    expect(Buffer.compare(await fetchArray(container, 'extents', 1, 0, 1600, epoch), expected)).toBe(0);
  }
  expect(Buffer.compare(await fetchArray(container, 'few', 4, 10, 5, 300n), value(20, 1))).toBe(0);
  expect(Buffer.compare(await fetchArray(container, 'large', 1, 0, 8192, 300n), value(8192, 2))).toBe(0);
}

async function fetchArray(container: VosContainer, akey: string, size: number, idx: number, nr: number, epoch: bigint): Promise<Buffer> {
  const request = { oid: unitOid(2), flavours: HASHED, epoch, flags: 0, dkey: bytes('array'), iods: [array(bytes(akey), size, [idx, nr])] };
  const [found] = await container.fetch(request);
  const data = Buffer.alloc(nr * size);
  for (const { recx, data: piece } of found?.pieces ?? []) data.set(piece, (Number(recx.idx) - idx) * size);
  return data;
}

async function expectIncarnations(container: VosContainer): Promise<void> {
  for (const [epoch, expected] of [
    [299n, 0],
    [300n, 8],
    [309n, 8],
    [310n, 0],
    [319n, 0],
    [320n, 9],
    [900n, 9],
  ] as const) {
    const [found] = await container.fetch({
      oid: unitOid(3),
      flavours: HASHED,
      epoch,
      flags: 0,
      dkey: bytes('d'),
      iods: [single(bytes('a'), 0)],
    });
    expect(Buffer.compare(found?.pieces[0]?.data ?? bytes(''), value(expected, expected === 8 ? 3 : 4))).toBe(0);
  }
}

async function expectAll(pool: VosPool, objects = 3): Promise<void> {
  expect(pool.containerList()).toEqual([CONTAINER]);
  const container = pool.containerOpen(CONTAINER);
  expect(container.query().objectCount).toBe(objects);
  await expectSingles(container);
  await expectArrays(container);
  await expectIncarnations(container);
  container.close();
}

describe.each(['layout-1/shard', 'layout-1/crashed'])('a stored %s', (name) => {
  it('is upgraded when it is opened, and everything is there, then and after a reopen', async () => {
    const dir = await unpack(name);
    const steps: string[] = [];
    const pool = await poolOpen({ dir, uuid: POOL }, undefined, async (step) => void steps.push(step));
    expect(steps).toEqual(['arrays', 'container', 'space']);
    expect(pool.query()).toMatchObject({ layoutVersion: 2, containerCount: 1 });
    await expectAll(pool);
    await pool.close();
    const again = await poolOpen({ dir, uuid: POOL }, undefined, () => Promise.reject(new Error('it is upgraded already')));
    await expectAll(again);
    const container = again.containerOpen(CONTAINER);
    const update = {
      oid: unitOid(9),
      flavours: HASHED,
      epoch: 1000n,
      flags: 0,
      dkey: bytes('n'),
      iods: [single(bytes('n'), 5000)],
      values: [value(5000, 7)],
    };
    await container.update(update);
    const recxs = {
      oid: unitOid(2),
      flavours: HASHED,
      epr: { lo: 0n, hi: 1000n },
      limit: 500,
      dkey: bytes('array'),
      akey: bytes('extents'),
    };
    // of 60 overlapping extents the hole at [100, 150) hides one wholly
    expect(container.listRecxs(recxs).items).toHaveLength(59);
    container.close();
    await expectAll(again, 4);
    await again.close();
  });

  it('is as it was when the process is killed between two steps of the upgrade', async () => {
    const dir = await unpack(name);
    const copies: string[] = [];
    const pool = await poolOpen({ dir, uuid: POOL }, undefined, async (step) => {
      const copy = join(root, `copy-${copies.length}-${step}`);
      // a timer of the open shard would store a new generation between the copies of its files
      cpSync(dir, copy, { recursive: true });
      copies.push(copy);
    });
    await pool.close();
    expect(copies).toHaveLength(3);
    for (const copy of copies) {
      const steps: string[] = [];
      const found = await poolOpen({ dir: copy, uuid: POOL }, undefined, async (step) => void steps.push(step));
      expect(steps).toHaveLength(3);
      await expectAll(found);
      await found.close();
    }
  });

  it('can be read without an upgrade', async () => {
    const dir = await unpack(name);
    const pool = await vosPoolOpen({ dir, uuid: POOL, readOnly: true });
    expect(pool.query().layoutVersion).toBe(1);
    await expectAll(pool, 0);
    await pool.close();
    const upgraded = await vosPoolOpen({ dir, uuid: POOL });
    await expectAll(upgraded);
    await upgraded.close();
  });
});

describe('checksums of the index (layout 3)', () => {
  async function expectShard(dir: string, layoutVersion: number): Promise<void> {
    const pool = await vosPoolOpen({ dir, uuid: POOL });
    expect(pool.query().layoutVersion).toBe(layoutVersion);
    await expectAll(pool);
    await pool.close();
    expect((await readdir(dir)).filter((name) => name.startsWith('index.mdb.'))).toEqual([]);
  }

  it.each(['layout-1/shard', 'layout-1/crashed'])('are added to a stored %s on request only', async (name) => {
    const dir = await unpack(name);
    await expectShard(dir, 2);
    await expectShard(dir, 2);
    await vosPoolUpgradeLayout(dir);
    await vosPoolUpgradeLayout(dir);
    await expectShard(dir, 6);
  });

  it('are added or not when a crash interrupts the upgrade, depending on the superblock', async () => {
    const dir = await unpack('layout-1/shard');
    await expectShard(dir, 2);
    const [uncommitted, committed] = [join(root, 'uncommitted'), join(root, 'committed')];
    for (const copy of [uncommitted, committed]) await cp(dir, copy, { recursive: true });
    await vosPoolUpgradeLayout(dir);
    for (const copy of [uncommitted, committed]) await cp(join(dir, 'index.mdb'), join(copy, 'index.mdb.upgraded'));
    await cp(join(dir, 'superblock'), join(committed, 'superblock'));
    await expectShard(uncommitted, 2);
    await expectShard(committed, 6);
  });

  it('are read from a stored shard, also after its upgrade', async () => {
    const dir = await unpack('layout-3');
    await expectShard(dir, 3);
    await vosPoolUpgradeLayout(dir);
    await expectShard(dir, 6);
  });
});

describe('a stored shard with segments of incarnation logs (layout 4)', () => {
  it('shows a key that was created and punched 100 times at every epoch', async () => {
    const pool = await poolOpen({ dir: await unpack('layout-4'), uuid: POOL });
    await expectCycles(new TestObject(pool.containerOpen(CONTAINER)), 100);
    await pool.close();
  });
});

describe('a stored shard with dkeys in two levels and in its log (layout 5)', () => {
  it('has all 600 of them, also after the levels have been merged into the base', async () => {
    const dir = await unpack('layout-5');
    const names = Array.from({ length: 600 }, (_, n) => `dkey ${n}`);
    for (let epoch = 1000n; epoch < 1004n; epoch++) {
      const pool = await poolOpen({ dir, uuid: POOL });
      const container = pool.containerOpen(CONTAINER);
      const where = { oid: unitOid(1), flavours: HASHED, epoch, flags: 0 };
      for (const name of names) {
        const [found] = await container.fetch({ ...where, dkey: bytes(name), iods: [single(bytes('a'), 0)] });
        expect(Buffer.from(found?.pieces[0]?.data ?? []).toString()).toBe(`value of ${name}`);
      }
      const { items: keys } = container.listDkeys({ ...where, epr: { lo: 0n, hi: epoch }, limit: 1000 });
      expect(keys.map((key) => Buffer.from(key).toString()).sort()).toEqual(names.toSorted());
      await container.update({ ...where, oid: unitOid(2), dkey: bytes('d'), iods: [single(bytes('a'), 1)], values: [bytes('x')] });
      container.close();
      await pool.close();
    }
  });
});

describe('the change log (layout 6)', () => {
  it('of a stored shard has its filed, pending and aborted changes', async () => {
    const pool = await poolOpen({ dir: await unpack('layout-6'), uuid: POOL });
    const container = pool.containerOpen(CONTAINER);
    expect(changed(container, 10n, 20n)).toEqual(['1/a key that is longer than fifteen bytes', '1/filed', '2']);
    expect(changed(container, 20n)).toEqual(['1/aborted', '1/new', '1/pending']);
    await container.aggregate({ lo: 0n, hi: 1n << 40n });
    expect(Object.fromEntries(storedEpochs(container))).toEqual({
      '1': [],
      '1/same': [1n, 1n, 1n],
      '1/filed': [1n, 1n, 11n],
      '1/a key that is longer than fifteen bytes': [12n, 12n, 12n],
      '1/new': [21n, 21n, 21n],
      '1/pending': [1n, 1n, (1n << 33n) + 5n],
    });
    await pool.close();
  });

  it('is refused for an upgraded shard until it is backfilled', async () => {
    const dir = await unpack('restated');
    await vosPoolUpgradeLayout(dir);
    const pool = await poolOpen({ dir, uuid: POOL });
    const container = pool.containerOpen(CONTAINER);
    expect(() => changed(container, 8n)).toThrow('DER_NOTSUPPORTED');
    await vosChangesBackfill(container, [8n]);
    expect([changed(container, 8n), changed(container, 9n)]).toEqual([['1/dkey'], []]);
    await pool.close();
  });
});

describe('the use of a stored container', () => {
  async function opened<T>(dir: string, work: (container: VosContainer) => Promise<T>): Promise<T> {
    const pool = await poolOpen({ dir, uuid: POOL });
    return work(pool.containerOpen(CONTAINER)).finally(() => pool.close());
  }

  it('is counted beside writes in layout 5, and trusted after a restart once the layout is upgraded', async () => {
    const dir = await unpack('layout-5');
    const usedBytes = Array.from({ length: 599 }, (_, n) => 2 * `dkey ${n + 1}`.length + 266).reduce((a, b) => a + b);
    await opened(dir, async (container) => {
      await new TestObject(container).punch(1000n, bytes('dkey 0'));
      expect(container.usage.isCounted).toBe(false);
      await container.settleUsage();
    });
    await vosPoolUpgradeLayout(dir);
    for (const isExact of [false, true]) {
      await opened(dir, async (container) => {
        expect(container.usage).toMatchObject({ usedBytes, retainedBytes: 278, isCounted: true, isExact });
        await container.settleUsage();
      });
    }
  });

  it('is read from the rows of 0.3.0, with an object that is marked for a count', async () => {
    await opened(await unpack('usage'), async (container) => {
      expect(container.usage).toMatchObject({ usedBytes: 526, retainedBytes: 67, isCounted: true, isExact: false });
      await new TestObject(container).punch(9n);
      expect(container.usage.usedBytes).toBe(263);
      await container.settleUsage();
      expect([container.usage.isExact, container.usage.usedBytes, await container.countUsage()]).toEqual([true, 261, 261]);
    });
  });
});

describe('a stored shard with updates that were prepared and not made (format 2 of open transactions)', () => {
  it.each([2, 6])('has them in layout %d, and they are committed or taken back', async (layout) => {
    const dir = await unpack('staged');
    if (layout === 6) await vosPoolUpgradeLayout(dir);
    const pool = await poolOpen({ dir, uuid: POOL });
    const object = new TxObject(pool.containerOpen(CONTAINER));
    const idOf = (n: number) => ({ uuid: `aaaaaaaa-bbbb-4ccc-8ddd-00000000000${n}`, hlc: BigInt(n * 10) });
    await expect(object.get(30n)).rejects.toThrow('DER_INPROGRESS');
    expect(await object.container.dtxCommit([idOf(1)])).toBe(1);
    await object.container.dtxAbort(idOf(2), 20n);
    expect([await object.get(7n), await object.get(30n)]).toEqual(['old', 'new 1']);
    await pool.close();
  });
});

describe('a stored shard with an array that was written once more in its past', () => {
  it('shows the same at every epoch, whether that counts, and after aggregation', async () => {
    const pool = await poolOpen({ dir: await unpack('restated'), uuid: POOL });
    const container = pool.containerOpen(CONTAINER);
    const read = async (akey: string, epoch: bigint): Promise<string> => {
      const iods = [array(bytes(akey), 1, [0, 8])];
      const [found] = await container.fetch({ oid: unitOid(1), flavours: HASHED, epoch, flags: 0, dkey: bytes('dkey'), iods });
      return Buffer.concat((found?.pieces ?? []).map(({ data }) => data)).toString();
    };
    const epochs = [1n, 2n, 3n, 8n, 9n, 99n];
    const wanted = ['abcd', 'abcdefgh', 'abCDefgh', 'abCDefgh', 'XbCDefgh', 'XbCDefgh'];
    for (const akey of ['counts', 'open']) expect(await Promise.all(epochs.map((epoch) => read(akey, epoch)))).toEqual(wanted);
    expect(container.query().dtxActive).toBe(1);
    expect(await container.dtxCommit([{ uuid: 'aaaaaaaa-bbbb-4ccc-8ddd-000000000002', hlc: 30n }])).toBe(1);
    expect(await container.aggregate({ lo: 0n, hi: 8n })).toBe(true);
    for (const akey of ['counts', 'open'])
      expect(await Promise.all(epochs.slice(3).map((epoch) => read(akey, epoch)))).toEqual(wanted.slice(3));
    container.close();
    await pool.close();
  });
});

describe('a stored shard with parts of single values that an erasure code has split', () => {
  it('has them with the size of all of each, also those of open transactions', async () => {
    const pool = await poolOpen({ dir: await unpack('split'), uuid: POOL });
    const container = pool.containerOpen(CONTAINER);
    for (const size of [100, 2000, 6000]) {
      const read = async (epoch: bigint): Promise<unknown[]> => {
        const iods = [single(bytes(`akey ${size}`), 0)];
        const [found] = await container.fetch({ oid: unitOid(1), flavours: HASHED, epoch, flags: 0, dkey: bytes('dkey'), iods });
        const written = found?.pieces[0]?.epoch ?? 0n;
        const isSame = Buffer.alloc(size, `${written}: ${size} bytes, `).equals(Buffer.from(found?.pieces[0]?.data ?? []));
        return [written, found?.size, found?.wholeSize, isSame];
      };
      expect(await Promise.all([1n, 2n].map(read))).toEqual([
        [1n, size, undefined, true],
        [2n, size, 4 * size, true],
      ]);
      const idOf = (epoch: number) => ({ uuid: `aaaaaaaa-bbbb-4ccc-8ddd-00000000000${epoch}`, hlc: BigInt(size) });
      await container.dtxAbort(idOf(3), 3n);
      expect(await container.dtxCommit([idOf(4)])).toBe(1);
      expect(await read(9n)).toEqual([4n, size, 4 * size, true]);
    }
    container.close();
    await pool.close();
  });
});
