import { SERVER_FAULT } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

export const restartRank: Operation = {
  name: 'restartRank',
  role: 'administrator',
  failsRank: true,
  async run(world, step) {
    const rank = step.random.below(world.configuration.ranks);
    const ranks = `--ranks=${rank}`;
    world.conditions.begin(SERVER_FAULT);
    world.failures.add(rank);
    await step.command(`dmg system stop ${ranks}`);
    await step.linger();
    await step.command(`dmg system start ${ranks}`);
  },
  refused: () => ['dmg system stop --ranks=99'],
};
