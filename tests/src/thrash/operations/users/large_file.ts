import { LARGE_FILE } from '../../model/files.js';
import type { Operation } from '../operation.js';
import { useFile } from './interfaces.js';

/** A file of many chunks, through any interface. */
export const largeFile: Operation = {
  name: 'largeFile',
  role: 'user',
  applies: ({ isPoolSmall }) => !isPoolSmall,
  async run(world, step) {
    await useFile(world, step, step.pick(world.clients), () => LARGE_FILE);
    await step.think(3000);
  },
};
