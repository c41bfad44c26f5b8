import { SERVER_FAULT } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

export const restartRank: Operation = {
  name: 'restartRank',
  role: 'administrator',
  async run(world, step) {
    const ranks = `--ranks=${step.random.below(world.configuration.ranks)}`;
    world.conditions.begin(SERVER_FAULT);
    await step.command(`dmg system stop ${ranks}`);
    await step.linger();
    await step.command(`dmg system start ${ranks}`);
  },
  refused: () => ['dmg system stop --ranks=99'],
};
