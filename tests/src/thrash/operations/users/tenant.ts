import { tenantFilesOf } from '../../system/second_pool.js';
import type { Operation } from '../operation.js';
import { useFile } from './interfaces.js';

/** The second user, in a pool whose containers have no redundancy, replicas and parity. */
export const tenant: Operation = {
  name: 'tenant',
  role: 'user',
  isInEveryRound: true,
  applies: ({ hasSecondPool }) => hasSecondPool,
  async run(world, step) {
    await useFile(world, step, world.tenant, () => step.pick(tenantFilesOf(world.configuration)));
    await step.think(500);
  },
};
