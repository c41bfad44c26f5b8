import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { BioFile } from '@daos/bio';
import { itLong } from '@daos/gurt/testing';

import { VosFlag } from '../../src/index.js';
import { superblockRead, superblockWrite } from '../../src/shard/superblock.js';
import { MIB, TestObject, TestPool, bytes } from '../fixture.js';

const SMALL = { scmBytes: 4 * MIB, nvmeBytes: 8 * MIB };
const LARGE = { scmBytes: 8 * MIB, nvmeBytes: 20 * MIB };

describe('a shard that grows', () => {
  let test: TestPool;
  let object: TestObject;
  let keys: number;

  beforeEach(async () => {
    test = await TestPool.create(SMALL);
    object = new TestObject(await test.newContainer());
    keys = 0;
  });
  afterEach(() => test.destroy());

  const valueOf = (key: number, length: number): string => String(key % 10).repeat(length);
  const sizes = () => ({ scmBytes: test.pool.query().scm.totalBytes, nvmeBytes: test.pool.query().nvme.totalBytes });
  const reopenObject = (): void => void (object.container = test.pool.containerOpen(object.container.uuid));

  /** Writes values until the shard is full, and returns how many fitted. */
  async function fill(length = MIB, flags = 0): Promise<number> {
    for (const first = keys; ; keys++) {
      try {
        await object.updateSingle(1n, bytes(`d${keys}`), bytes('a'), valueOf(keys, length), flags);
      } catch (error) {
        expect(error).toMatchObject({ der: 'NOSPACE', tier: length < 4096 ? 'scm' : 'nvme' });
        return keys - first;
      }
    }
  }

  async function expectIntact(): Promise<void> {
    for (let key = 0; key < keys; key++)
      expect((await object.fetchSingle(2n, bytes(`d${key}`), bytes('a'))) === valueOf(key, MIB)).toBe(true);
  }

  it('takes more data at once, and keeps the size after a crash', async () => {
    expect(await fill()).toBe(8);
    await test.pool.grow(LARGE);
    expect(await fill()).toBe(12);
    await test.crash();
    reopenObject();
    expect(sizes()).toEqual(LARGE);
    await expectIntact();
  });

  itLong('takes more small values', async () => {
    const before = await fill(4000);
    await test.pool.grow(LARGE);
    expect(await fill(4000)).toBeGreaterThan(before / 2);
  });

  it('never shrinks, and rejects impossible sizes', async () => {
    await test.pool.grow({ scmBytes: MIB, nvmeBytes: LARGE.nvmeBytes });
    for (const nvmeBytes of [-1, 0.5, 2 ** 50])
      await expect(test.pool.grow({ ...LARGE, nvmeBytes })).rejects.toMatchObject({ der: 'INVAL' });
    expect(sizes()).toEqual({ ...SMALL, nvmeBytes: LARGE.nvmeBytes });
  });

  it.each([
    ['the data file', false, SMALL],
    ['the superblock', true, LARGE],
  ])('opens after a crash that followed the growth of %s, and can be completed', async (_, isCommitted, expected) => {
    await fill();
    await test.crash(async (dir) => {
      const file = await BioFile.open(join(dir, 'data'));
      await file.grow(LARGE.nvmeBytes);
      await file.close();
      const path = join(dir, 'superblock');
      if (isCommitted) await superblockWrite(path, { ...(await superblockRead(path)), ...LARGE });
    });
    reopenObject();
    expect(sizes()).toEqual(expected);
    await test.pool.grow(LARGE);
    expect(await fill()).toBe(12);
    await expectIntact();
  });

  it('lends rebuilds up to its size again, which clients neither see nor use', async () => {
    await fill();
    expect(await Promise.all([test.pool.overdraw('nvme'), test.pool.overdraw('nvme')])).toEqual([true, true]);
    await test.crash();
    reopenObject();
    expect([await fill(), await fill(MIB, VosFlag.REBUILD)]).toEqual([0, 1]);
    while (await test.pool.overdraw('nvme'));
    expect(await fill(MIB, VosFlag.REBUILD)).toBe(7);
    expect(test.pool.query().nvme).toMatchObject({ totalBytes: SMALL.nvmeBytes, freeBytes: 0 });
    await test.pool.grow(LARGE);
    expect([await fill(), await fill(MIB, VosFlag.REBUILD)]).toEqual([4, 0]);
    await expectIntact();
  });

  itLong('lends rebuilds space in the index too', async () => {
    await fill(4000, VosFlag.REBUILD);
    await test.pool.overdraw('scm');
    expect(await fill(4000, VosFlag.REBUILD)).toBeGreaterThan(20);
    expect(sizes()).toEqual(SMALL);
    await object.punch(2n, bytes('d0'));
  });

  it('reads and writes the stored form of an overdraft', async () => {
    const frozen = Buffer.alloc(4096);
    frozen.write('1eaba15c020000000102030405060708090a0b0c0d0e0f1000005000000000000000a0000000000000000000', 'hex');
    frozen.write(
      '1c0000000000000000000000000000000000000000000000000010000000000000002000000000000000000000000000000000000000000000000000874e02fc',
      4032,
      'hex',
    );
    const path = join(test.root, 'frozen');
    await writeFile(path, frozen);
    const superblock = await superblockRead(path);
    expect(superblock).toMatchObject({ scmBytes: 5 * MIB, nvmeBytes: 10 * MIB, overdraft: { scm: MIB, nvme: 2 * MIB } });
    await superblockWrite(path, superblock);
    expect((await readFile(path)).equals(frozen)).toBe(true);
  });
});
