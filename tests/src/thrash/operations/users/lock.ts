import { join } from 'node:path';

import type { MountAccess } from '../../access/mount_access.js';
import { LOCK_FILE } from '../../model/files.js';
import type { World } from '../../world.js';
import type { Operation } from '../operation.js';

const HELD_MS_MAX = 6000;
/** Longer than a session takes to expire. */
const WAIT_SECONDS = 45;
/** It opens the file without creating it, since the mount may be gone. */
const HOLDER = `exec 3< "$0"; flock --verbose -w ${WAIT_SECONDS} 3 >&2; date +%s%3N; sleep "$1"; date +%s%3N`;

/** Holds the lock for a while, and returns from when until when. */
export async function holdLock(world: World, { directory }: MountAccess, ms: number): Promise<[number, number]> {
  const output = await world.servers.programs.run(['sh', '-ec', HOLDER, join(directory, LOCK_FILE), String(ms / 1000)]);
  const [from = 0, until = 0] = String(output).split('\n').map(Number);
  return [from, until];
}

/** Both mounts compete for one lock. */
export const lock: Operation = {
  name: 'lock',
  role: 'user',
  async run(world, step) {
    const held: [number, number][] = [];
    await step.think(500);
    await Promise.all(
      world.mounts.map((mount) =>
        world.request(`${mount.name} lock`, async () => held.push(await holdLock(world, mount, step.random.below(HELD_MS_MAX)))),
      ),
    );
    const [a, b] = held;
    if (a && b && a[0] < b[1] && b[0] < a[1]) throw new Error('mount and asyncMount have held the lock at the same time');
  },
};
