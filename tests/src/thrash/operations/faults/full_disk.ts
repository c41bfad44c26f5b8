import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { ANY_ERROR } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

/** Another program fills the file system of an engine's metadata. */
export const fullDisk: Operation = {
  name: 'fullDisk',
  role: 'fault',
  fillsDisk: true,
  async run(world, step) {
    const ballast = join(step.pick(world.servers.disks.mounted), 'ballast');
    world.conditions.begin(ANY_ERROR);
    world.log(`filling ${ballast}`);
    // ext4 keeps the blocks that a failed call has allocated
    spawnSync('fallocate', ['--length=1T', ballast]);
    await step.linger();
    rmSync(ballast);
  },
};
