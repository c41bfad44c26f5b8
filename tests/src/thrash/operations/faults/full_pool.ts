import type { KvObject } from '@daos/client';
import { isDaosError } from '@daos/common';

import { NO_SPACE } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

const DESTROY_MS_MAX = 240_000;
/** The small values only take what the large ones leave. If another fault ends those early, the whole pool would take them minutes. */
const VALUES = [
  { bytes: 1 << 20, countMax: Infinity },
  { bytes: 1 << 16, countMax: 128 },
];

/** The short deadline ends the wait for space. The exclusion of a failed device takes longer, so that gets the usual one. */
async function put(kv: KvObject, key: string, value: Buffer): Promise<void> {
  await kv.put(key, value, { timeoutMs: 3000 }).catch((error: unknown) => {
    if (!isDaosError(error, 'NVME_IO')) throw error;
    return kv.put(key, value);
  });
}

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
      for (const { bytes, countMax } of VALUES) {
        const value = Buffer.alloc(bytes);
        try {
          for (let count = 0; count < countMax; count++) await put(kv, String(world.nextStamp()), value);
        } catch (error) {
          if (!isDaosError(error, 'NOSPACE', 'TIMEDOUT')) throw error;
        }
      }
      world.log('the filler has stopped');
      await step.linger();
    } finally {
      await world.eventually(DESTROY_MS_MAX, async () => {
        if ((await world.pool.contList()).some((one) => one.label === label)) await world.pool.contDestroy(label, { force: true });
      });
    }
  },
};
