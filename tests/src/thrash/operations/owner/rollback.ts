import { Interrupted } from '../../system/programs.js';
import { ROLLBACK } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

export const rollback: Operation = {
  name: 'rollback',
  role: 'owner',
  isRisky: true,
  async run(world, step) {
    const { name, startMs, files } = step.pick(world.snapshots);
    world.versions.rollingBack(startMs);
    if (world.configuration.hasLifecycle) world.expiry.rollingBack();
    const endEffects = world.conditions.begin(ROLLBACK);
    const end = world.contents.begin(`the rollback to ${name}`, files);
    try {
      await step.command(`daos container rollback tank home --snap ${name} --force`);
      end('stored');
      endEffects();
    } catch (error) {
      if (!(error instanceof Interrupted && error.signal === 'SIGKILL')) endEffects();
      throw error;
    }
  },
  refused: ({ snapshots }) => [
    'daos container rollback tank home --snap missing --force',
    `daos container rollback tank home --snap ${snapshots[0]?.name}`,
  ],
};
