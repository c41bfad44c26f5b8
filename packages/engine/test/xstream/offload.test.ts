import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { startEngine, type RunningEngine } from '../../src/index.js';
import type { Summed } from './offload_module.js';

const MODULE = { url: new URL('./offload_module.js', import.meta.url).href, exportName: 'offloadModule' };

describe('a job that an xstream hands over', () => {
  let dir: string;
  let engine: RunningEngine;

  const start = (targetCount: number, helperCount: number): Promise<RunningEngine> =>
    startEngine({ modules: [MODULE], targetCount, helperCount, storageDir: dir, socketDir: dir, standalone: { rank: 0 } });

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'daos-offload-'));
    engine = await start(1, 9);
  });
  afterAll(async () => {
    await engine.stop();
    rmSync(dir, { recursive: true });
  });

  it('runs on a helper thread, with the bytes that it was given', async () => {
    const { xs } = engine;
    const own = [await xs.onTarget<undefined, number>(0, 'thread', undefined), await xs.onSystem<undefined, number>('thread', undefined)];
    const lengths = [10, 100_000, 1_000_000, 100_001];
    // the second time in memory that was used before
    for (let round = 0; round < 2; round++) {
      const done = [await xs.onTarget<number[], Summed[]>(0, 'sums', lengths), await xs.onSystem<number[], Summed[]>('sums', lengths)];
      for (const sums of done) expect(sums.map(({ sum }) => sum)).toEqual([10, 200_000, 3_000_000, 400_004]);
      for (const { threadId } of done.flat()) expect(own).not.toContain(threadId);
    }
  });

  it('is spread over the helpers, two per target at most, and done by the xstream itself when these have enough to do', async () => {
    const { xs } = engine;
    expect(xs.engine.helperCount).toBe(2);
    const own = await xs.onTarget<undefined, number>(0, 'thread', undefined);
    const threads = await xs.onTarget<number, number[]>(0, 'many', 50);
    const jobsOf = (thread: number): number => threads.filter((other) => other === thread).length;
    expect(new Set(threads).size).toBe(3);
    expect([...new Set(threads)].map((thread) => [thread === own, jobsOf(thread)])).toEqual(
      expect.arrayContaining([
        [false, 16],
        [false, 16],
        [true, 18],
      ]),
    );
  });

  it('may give back a part of what it was given', async () => {
    expect(await engine.xs.onTarget(0, 'part', undefined)).toEqual([1, 2]);
  });

  it('fails as it would have failed in place', async () => {
    await expect(engine.xs.onTarget(0, 'run', 'offload.fail')).rejects.toMatchObject({ der: 'CSUM', detail: 'no match' });
    await expect(engine.xs.onTarget(0, 'run', 'offload.missing')).rejects.toMatchObject({ der: 'UNREG' });
  });

  it('runs where it is when the engine has no helpers', async () => {
    const alone = await start(1, 0);
    try {
      const threadId = await alone.xs.onTarget<undefined, number>(0, 'thread', undefined);
      expect(await alone.xs.onTarget<number[], Summed[]>(0, 'sums', [10])).toEqual([{ threadId, sum: 10 }]);
    } finally {
      await alone.stop();
    }
  });
});
