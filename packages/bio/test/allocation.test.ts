import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Allocation } from '../src/allocation.js';
import { BioFile } from '../src/index.js';

const MIB = 1024 * 1024;

describe('Allocation', () => {
  const KIB = 1024;

  /** A file system with `freeBytes` left. */
  function recording(fileBytes: number, freeBytes = Infinity, occupiedBytes = 0) {
    const asked: number[][] = [];
    let left = freeBytes;
    const allocate = async (offset: number, length: number): Promise<void> => {
      asked.push([offset / KIB, length / KIB]);
      if (length > left) throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
      left -= length;
    };
    const allocation = new Allocation(fileBytes, allocate, occupiedBytes);
    /** True when the write had to wait. */
    const write = async (offset: number, length: number): Promise<boolean> => {
      const prepared = allocation.prepare([{ offset, length }]);
      await prepared;
      await allocation.idle();
      return prepared !== undefined;
    };
    return { allocation, asked, write };
  }

  it('starts with 128 KiB, and stops at the end of the file', async () => {
    const { allocation, asked, write } = recording(200 * KIB);
    await Promise.all([write(0, 4096), write(4096, 4096)]);
    expect(asked).toEqual([[0, 128]]);
    expect([allocation.has(0, 128 * KIB), allocation.has(0, 128 * KIB + 1)]).toEqual([true, false]);
    expect([await write(64 * KIB, 4096), await write(128 * KIB, 72 * KIB)]).toEqual([false, false]);
    expect(asked).toEqual([
      [0, 128],
      [128, 72],
    ]);
  });

  it('stays ahead of a stream of writes by at most a quarter of its length, and 64 MiB', async () => {
    const { allocation, asked, write } = recording(4096 * MIB);
    let waits = 0;
    for (let mib = 1; mib <= 1024; mib++) {
      if (await write((mib - 1) * MIB, MIB)) waits++;
      expect(allocation.has(mib * MIB + Math.min((mib * MIB) / 4, 64 * MIB) + 128 * KIB, 1)).toBe(false);
    }
    expect(waits).toBeLessThan(8);
    expect(asked.length).toBeLessThan(80);
    const [ahead, ...others] = allocation.preallocated();
    expect([others, (ahead?.start ?? 0) > 960 * MIB, allocation.has((ahead?.end ?? 0) - 1, 1)]).toEqual([[], true, true]);
  });

  it('forgets what is punched, and only that', async () => {
    const { allocation, write } = recording(MIB);
    await write(0, MIB);
    allocation.punched(4096, 8192);
    expect([0, 4096, 8192, 12_288].map((offset) => allocation.has(offset, 4096))).toEqual([true, false, false, true]);
    expect([await write(8192, 4096), allocation.has(0, MIB)]).toEqual([true, true]);
  });

  it('learns a large file in large units', async () => {
    const { asked, write } = recording(1024 * 1024 * MIB, Infinity, 16 * 1024 * MIB);
    await write(17 * MIB, 4096);
    expect(asked).toEqual([[16 * 1024, 16 * 1024]]);
  });

  it('gets the blocks of a write alone when there is no room for a unit, and refuses the write when there is none for them', async () => {
    const { allocation, asked, write } = recording(128 * MIB, 32 * KIB);
    await write(4 * KIB, 20 * KIB);
    await expect(write(MIB, 20 * KIB)).rejects.toMatchObject({ code: 'ENOSPC' });
    await write(MIB, 12 * KIB);
    expect(asked).toEqual([
      [0, 128],
      [4, 20],
      [1024, 20],
      [1024, 12],
    ]);
    expect([allocation.has(4 * KIB, 20 * KIB), allocation.has(MIB, 20 * KIB)]).toEqual([true, false]);
  });

  it('gives up when the file system cannot, and asks nothing of a device', async () => {
    let asked = 0;
    const refusing = new Allocation(MIB, () => {
      asked++;
      return Promise.reject(new Error('EOPNOTSUPP'));
    });
    await refusing.prepare([{ offset: 0, length: 1 }]);
    expect(refusing.prepare([{ offset: 0, length: 1 }])).toBeUndefined();
    expect(asked).toBe(1);
    expect(refusing.has(0, 1)).toBe(false);
    const device = new Allocation(0, () => Promise.reject(new Error('asked')));
    expect(device.prepare([{ offset: 0, length: 4096 }])).toBeUndefined();
    expect(device.has(0, 4096)).toBe(true);
  });

  it('leaves size and content of a data file as they are', async () => {
    const dir = await mkdtemp(join(tmpdir(), 'bio-'));
    try {
      const path = join(dir, 'data');
      const file = await BioFile.create(path, MIB);
      await file.write(0, [Buffer.from('first')]);
      await file.flush();
      await file.close();
      const { size } = await stat(path);
      const again = await BioFile.open(path);
      expect(again.isAllocated(0, 1)).toBe(false);
      await again.write(8192, [Buffer.from('second')]);
      await again.flush();
      expect([again.isAllocated(0, 65_536), again.isAllocated(MIB / 2, 4096)]).toEqual([true, false]);
      await again.allocate(MIB / 2, 4096);
      again.startWriteback();
      expect(again.isAllocated(MIB / 2, 4096)).toBe(true);
      expect(again.allocatedBytes()).toBeLessThan(MIB / 2);
      expect(Buffer.from(await again.read(0, 5)).toString()).toBe('first');
      expect(await again.read(4096, 4096)).toEqual(Buffer.alloc(4096));
      await again.close();
      expect((await stat(path)).size).toBe(size);
    } finally {
      await rm(dir, { recursive: true, force: true });
    }
  });
});
