import type { BioFile } from '@daos/bio';
import { until } from '@daos/gurt/testing';
import { VEA_BLOCK_BYTES, Vea } from '@daos/vea';

import { Trimmer } from '../../src/value/trimmer.js';
import { IndexVeaStore } from '../../src/value/vea_rows.js';
import { MemoryUmem } from '../extent/memory_umem.js';
import { MIB, TestObject, TestPool, bytes } from '../fixture.js';

const MIB_BLOCKS = MIB / VEA_BLOCK_BYTES;

describe('freed blocks of a data file', () => {
  let nowMs: number;
  let vea: Vea;
  let trimmer: Trimmer;
  let trimmed: number[][];
  let fileMib: number;
  let ahead: { start: number; end: number }[];

  beforeEach(() => {
    const rows = new IndexVeaStore(new MemoryUmem());
    Vea.format(rows, 4096 * MIB_BLOCKS);
    nowMs = 0;
    trimmed = [];
    fileMib = 0;
    ahead = [];
    vea = Vea.load(rows, { reusesFirst: true, nowMs: () => nowMs });
    const trim = (offset: number, length: number) => Promise.resolve(trimmed.push([offset / MIB, length / MIB]) > 0);
    const allocatedBytes = () => trimmed.reduce((mib, [, length = 0]) => mib - length, fileMib) * MIB;
    trimmer = new Trimmer({ checkWritable: () => undefined }, { trim, allocatedBytes, preallocated: () => ahead }, vea);
  });
  afterEach(() => trimmer.stop());

  function allocate(blocks: number): number {
    const reservation = vea.reserve(blocks, vea.hint(0));
    vea.publish(reservation);
    return reservation.offset;
  }

  function free(offset: number, blocks: number): void {
    vea.free(offset, blocks);
    trimmer.freed(offset, blocks);
  }

  it('are reused before untouched ones', () => {
    const live: number[] = [];
    let highest = 0;
    for (; nowMs < 2_000_000; nowMs += 1000) {
      live.push(allocate(MIB_BLOCKS));
      highest = Math.max(highest, ...live);
      if (live.length > 10) vea.free(live.shift() as number, MIB_BLOCKS);
    }
    expect(highest / MIB_BLOCKS).toBeLessThan(100);
  });

  it('are trimmed once, after they have aged, and around live data', async () => {
    allocate(16 * MIB_BLOCKS);
    free(0, 9 * MIB_BLOCKS);
    free(10 * MIB_BLOCKS, 6 * MIB_BLOCKS);
    await trimmer.pass();
    expect(trimmed).toEqual([]);
    nowMs += 10_000;
    await trimmer.pass();
    await trimmer.pass();
    expect(trimmed).toEqual([
      [0, 9],
      [10, 6],
    ]);
  });

  it('are not trimmed when they are reserved again', async () => {
    free(allocate(8 * MIB_BLOCKS), 8 * MIB_BLOCKS);
    await vea.flush();
    expect(vea.reserve(MIB_BLOCKS).offset).toBe(0);
    await trimmer.pass();
    expect(trimmed).toEqual([[1, 7]]);
  });

  it('are trimmed when they held small values', async () => {
    for (const offset of Array.from({ length: 1024 }, () => allocate(1))) free(offset, 1);
    nowMs += 10_000;
    await trimmer.pass();
    expect(trimmed).toEqual([[0, 4]]);
  });

  it('are found by a sweep when they were freed before the shard was opened', async () => {
    fileMib = 80;
    allocate(fileMib * MIB_BLOCKS);
    vea.free(0, 5 * MIB_BLOCKS);
    vea.free(6 * MIB_BLOCKS, 74 * MIB_BLOCKS);
    await vea.flush();
    await trimmer.pass();
    expect(trimmed).toEqual([
      [0, 5],
      [6, 32],
      [38, 32],
    ]);
  });

  it('stay allocated while the shard is busy', async () => {
    free(allocate(8 * MIB_BLOCKS), 8 * MIB_BLOCKS);
    nowMs += 10_000;
    trimmer.allocated(100 * MIB_BLOCKS);
    await trimmer.pass();
    expect(trimmed).toEqual([]);
  });

  it('are trimmed on a busy shard as far as it will not need them soon', async () => {
    fileMib = 256;
    free(allocate(fileMib * MIB_BLOCKS), fileMib * MIB_BLOCKS);
    nowMs += 10_000;
    trimmer.allocated(20 * MIB_BLOCKS);
    await trimmer.pass();
    expect(trimmed.map(([, mib]) => mib)).toEqual([32, 32, 32]);
  });

  it('take along what was preallocated behind live data', async () => {
    allocate(2 * MIB_BLOCKS);
    ahead = [{ start: MIB, end: 10 * MIB }];
    await trimmer.pass();
    expect(trimmed).toEqual([[2, 8]]);
  });
});

describe('a shard whose data file is trimmed', () => {
  it('keeps live values, and those written during the trim, through a crash', async () => {
    const test = await TestPool.create({ nvmeBytes: 64 * MIB });
    try {
      const [kept, deleted] = [new TestObject(await test.newContainer()), new TestObject(await test.newContainer())];
      // logged, written beside the log, and written before it
      const valueOf = (key: number): string => String(key % 10).repeat([8192, 30_000, MIB / 2][key % 3] as number);
      const put = (key: number) => kept.updateSingle(1n, bytes(`d${key}`), bytes('a'), valueOf(key));
      for (let key = 0; key < 3; key++) {
        await deleted.updateSingle(1n, bytes(`d${key}`), bytes('a'), Buffer.alloc(12 * MIB, 1));
        await put(key);
      }
      deleted.container.close();
      await test.pool.containerDestroy(deleted.container.uuid);
      await until(() => !test.pool.hastenRelease('nvme'));
      const { data } = test.pool['store'];
      await data['vea']?.flush();
      const file = data['file'] as BioFile;
      const trim = file.trim.bind(file);
      let trimmedBytes = 0;
      file.trim = (offset, length) => {
        trimmedBytes += length;
        return trim(offset, length);
      };

      const pass = data['trimmer']?.pass();
      for (let key = 3; key < 18; key++) await put(key);
      await pass;
      expect(trimmedBytes).toBeGreaterThanOrEqual(16 * MIB);

      await test.crash();
      kept.container = test.pool.containerOpen(kept.container.uuid);
      for (let key = 0; key < 18; key++) expect((await kept.fetchSingle(2n, bytes(`d${key}`), bytes('a'))) === valueOf(key)).toBe(true);
    } finally {
      await test.destroy();
    }
  });
});
