import { SAMPLES } from '../../model/files.js';
import type { Operation } from '../operation.js';
import { FileActions } from './file_actions.js';

/** Enough to make a mount read the others ahead. */
const FIRST_READS = 3;
/** A recalled lease is not granted again for a second. */
const CONTENDED_MS = 1100;

/** A mount reads the small files of a directory in random order, and another client changes one that was read ahead. */
export const dataSet: Operation = {
  name: 'dataSet',
  role: 'user',
  async run(world, step) {
    const mount = step.pick(world.mounts);
    const writer = step.pick([world.library, ...world.mounts]);
    const mode = step.pick(['replace', 'overwrite'] as const);
    for (const file of SAMPLES) await new FileActions(world, world.library, file).write(mode);
    await world.sleep(CONTENDED_MS);
    for (const left = [...SAMPLES]; left.length > 0;) {
      if (left.length === SAMPLES.length - FIRST_READS)
        await new FileActions(world, writer, step.pick(left)).write(step.pick(writer.modes));
      for (const file of left.splice(step.random.below(left.length), 1)) await new FileActions(world, mount, file).read();
      await step.think(50);
    }
  },
};
