import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { checkReported } from '../../checks/status.js';
import { NO_SPACE, SERVER_FAULT } from '../../model/conditions.js';
import type { World } from '../../world.js';
import { diskOperation } from '../disks/disk_operation.js';
import type { Operation } from '../operation.js';

const TOP_UP_MS = 1000;

async function whileFull(world: World, directory: string, work: (fill: () => void) => Promise<unknown>): Promise<void> {
  const ballast = join(directory, 'ballast');
  // ext4 keeps the blocks that a failed call has allocated
  const fill = (): void => void spawnSync('fallocate', ['--length=1T', ballast]);
  for (const errors of [SERVER_FAULT, NO_SPACE]) world.conditions.begin(errors);
  world.failures.add(directory);
  world.log(`filling ${ballast}`);
  fill();
  await work(fill);
  rmSync(ballast);
}

/** Another program fills the file system of an engine's metadata. */
export const fullDisk: Operation = {
  name: 'fullDisk',
  role: 'fault',
  failsRank: true,
  fillsDisk: true,
  run: (world, step) => whileFull(world, step.pick(world.servers.disks.mounted), () => step.linger()),
};

/** It fills a disk of `daos_local`, and takes what the engine frees, so `status` has to call the disk full. */
export const diskFills = diskOperation('diskFills', 'fault', (world, step, bay) =>
  whileFull(world, bay.path, (fill) => {
    const timer = setInterval(fill, TOP_UP_MS);
    return Promise.all([step.linger(), checkReported(world, bay, /full/)]).finally(() => clearInterval(timer));
  }),
);
