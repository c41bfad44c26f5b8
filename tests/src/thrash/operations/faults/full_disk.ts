import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { NO_SPACE, SERVER_FAULT } from '../../model/conditions.js';
import type { Operation } from '../operation.js';

/** Another program fills the file system of an engine's metadata. */
export const fullDisk: Operation = {
  name: 'fullDisk',
  role: 'fault',
  fillsDisk: true,
  async run(world, step) {
    const ballast = join(step.pick(world.servers.disks.mounted), 'ballast');
    for (const errors of [SERVER_FAULT, NO_SPACE]) world.conditions.begin(errors);
    world.log(`filling ${ballast}`);
    // ext4 keeps the blocks that a failed call has allocated
    spawnSync('fallocate', ['--length=1T', ballast]);
    await step.linger();
    rmSync(ballast);
  },
};
