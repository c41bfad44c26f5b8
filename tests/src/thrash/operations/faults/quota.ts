import type { Operation } from '../operation.js';

const RESET_MS_MAX = 240_000;

/** A limit below or near what the container uses. */
export const tightQuota: Operation = {
  name: 'tightQuota',
  role: 'fault',
  async run(world, step) {
    world.conditions.begin(/quota|EDQUOT|error -122/i);
    try {
      await world.run(`daos container set-prop tank home ${step.pick(['quota', 'total_quota'])}:${step.pick([1, 4, 16])}MiB`);
      await step.linger();
    } finally {
      await world.eventually(RESET_MS_MAX, () => world.resetQuotas());
    }
  },
};
