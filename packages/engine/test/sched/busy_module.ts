import { defineRpc, f } from '@daos/cart';
import { telemetry } from '@daos/gurt';

import { ReqType, type EngineModule } from '../../src/index.js';
import { WINDOW_CYCLES } from '../../src/sched/stats_window.js';

export const POOL = 'busy';

/** Reads or writes something; answers how many slices of background work have run beside client I/O, and how many cycles in all. */
export const WORK = defineRpc({
  name: 'WORK',
  module: 0xf2,
  version: 1,
  index: 120,
  request: { pool: f.str },
  reply: { slices: f.u32, cycles: f.u32 },
});

/** Serves requests of clients beside work in the background that never has enough. */
export const busyModule: EngineModule = {
  name: 'busy',
  id: 42,
  version: 1,
  start(xs) {
    if (xs.kind === 'system') return {};
    let slices = 0;
    xs.sched.addPool(POOL, () => [{ totalBytes: 100, freeBytes: 90, systemBytes: 0 }]);
    const cycles = telemetry.statsGauge('sched/cycle_size/xs_3');
    let lastRequestCycle = 0;
    const work = () => {
      lastRequestCycle = cycles.stats().sampleSize;
      return { output: { slices, cycles: lastRequestCycle } };
    };
    xs.operation('busy.cycles', () => cycles.stats().sampleSize);
    xs.handle(WORK, work, { type: ReqType.UPDATE, pool: ({ pool }) => pool });
    const gc = xs.sched.run({ type: ReqType.GC, pool: POOL, name: 'garbage collection' }, async (request) => {
      while (!request.isAborted) {
        // the window slides in steps of 100 cycles
        if (cycles.stats().sampleSize - lastRequestCycle < WINDOW_CYCLES - 100) slices++;
        await request.yield();
      }
    });
    return { cleanup: () => gc.wait(true) };
  },
};
