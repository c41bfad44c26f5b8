import { isDaosError } from '@daos/common';

import { NO_SPACE } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

const DESTROY_MS_MAX = 240_000;

/** Another container takes the pool's free space. */
export const fullPool: Operation = {
  name: 'fullPool',
  role: 'fault',
  applies: ({ isPoolSmall }) => isPoolSmall,
  async run(world, step) {
    const { pool } = world;
    const label = `filler${world.nextStamp()}`;
    const isRedundant = world.configuration.redundancy !== 'none';
    world.conditions.begin(NO_SPACE);
    await pool.contCreate({ label, props: { rd_fac: isRedundant ? '1' : '0', rd_lvl: '1', cksum: 'off' } });
    try {
      await using filler = await pool.contOpen(label, { mode: 'rw' });
      const kv = await filler.kvCreate({ class: isRedundant ? 'RP_2GX' : 'SX' });
      for (const value of [Buffer.alloc(1 << 20), Buffer.alloc(1 << 16)]) {
        try {
          for (;;) await kv.put(String(world.nextStamp()), value, { timeoutMs: 3000 });
        } catch (error) {
          if (!isDaosError(error, 'NOSPACE', 'TIMEDOUT')) throw error;
        }
      }
      world.log('the pool is full');
      await step.linger();
    } finally {
      await world.eventually(DESTROY_MS_MAX, async () => {
        if ((await world.pool.contList()).some((one) => one.label === label)) await world.pool.contDestroy(label, { force: true });
      });
    }
  },
};
