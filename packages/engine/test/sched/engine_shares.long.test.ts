import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { cartClient, targetTag } from '@daos/cart';
import { FailId, FailMode } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { startEngine } from '../../src/index.js';
import { WEIGHTS, ReqType } from '../../src/sched/request_type.js';
import { WINDOW_CYCLES } from '../../src/sched/stats_window.js';
import { POOL, WORK } from './busy_module.js';

const REQUESTS = 6000;
const IN_FLIGHT = 16;

describe('a request that is lost on a target', () => {
  it('is served when its sender sends it again, and does not keep the engine from stopping', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'daos-lost-'));
    const url = new URL('./busy_module.js', import.meta.url).href;
    const engine = await startEngine({
      modules: [{ url, exportName: 'busyModule' }],
      targetCount: 1,
      storageDir: dir,
      socketDir: dir,
      standalone: { rank: 0 },
    });
    const client = cartClient();
    client.setGroup([{ rank: 0, uri: engine.uri }]);
    const call = (options = {}) => client.call({ rank: 0, tag: targetTag(0) }, WORK, { pool: POOL }, options);
    try {
      await call();
      await engine.xs.changeFaults({ kind: 'location', failLoc: FailId.LOST_REQUEST | FailMode.ONCE });
      await expect(call({ timeoutMs: 1000 })).rejects.toMatchObject({ der: 'TIMEDOUT' });
      await expect(call()).resolves.toMatchObject({ output: {} });
    } finally {
      await engine.xs.changeFaults({ kind: 'location', failLoc: 0 });
      await client.close();
      await engine.stop();
      rmSync(dir, { recursive: true });
    }
  });
});

describe('an engine with work in its background', () => {
  it('gives it no more than its share beside client I/O', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'daos-shares-'));
    const url = new URL('./busy_module.js', import.meta.url).href;
    const engine = await startEngine({
      modules: [{ url, exportName: 'busyModule' }],
      targetCount: 1,
      storageDir: dir,
      socketDir: dir,
      standalone: { rank: 0 },
    });
    const client = cartClient();
    client.setGroup([{ rank: 0, uri: engine.uri }]);
    const call = async (): Promise<{ slices: number; cycles: number }> =>
      (await client.call({ rank: 0, tag: targetTag(0) }, WORK, { pool: POOL })).output;
    try {
      const before = await call();
      // a client that pauses for longer than the window leaves the thread to the background work
      await until(
        async () => (await engine.xs.onTarget<undefined, number>(0, 'busy.cycles', undefined)) > before.cycles + 2 * WINDOW_CYCLES,
      );
      let left = REQUESTS;
      let after = before;
      await Promise.all(
        Array.from({ length: IN_FLIGHT }, async () => {
          while (left-- > 0) {
            const answer = await call();
            if (answer.slices >= after.slices) after = answer;
          }
        }),
      );
      // a tenth of what runs, or what every window grants
      const gcWeight = (after.slices - before.slices) * (WEIGHTS[ReqType.GC] as number);
      const ioWeight = REQUESTS * (WEIGHTS[ReqType.UPDATE] as number);
      const windows = Math.ceil((after.cycles - before.cycles) / WINDOW_CYCLES) + 1;
      expect(gcWeight).toBeLessThanOrEqual(ioWeight / 9 + windows * 2500);
    } finally {
      await client.close();
      await engine.stop();
      rmSync(dir, { recursive: true });
    }
  });
});
