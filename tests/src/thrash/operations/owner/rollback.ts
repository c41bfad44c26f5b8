import { Interrupted } from '../../system/programs.js';
import type { Operation } from '../operation.js';

/** What the manual says that running clients get. A file that is being created vanishes. */
const SIDE_EFFECTS = /BUSY|STALE|error -116|EIO|ENOENT|NO_HDL|evicted|status 503|read-only|rolled back|no such file/i;

export const rollback: Operation = {
  name: 'rollback',
  role: 'owner',
  isRisky: true,
  async run(world, step) {
    const { name, startMs, files } = step.pick(world.snapshots);
    world.versions.rollingBack(startMs);
    const endEffects = world.conditions.begin(SIDE_EFFECTS);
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
