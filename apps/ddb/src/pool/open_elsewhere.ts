import { readdir, readlink, realpath } from 'node:fs/promises';
import { join } from 'node:path';

import { DaosError } from '@daos/common';

/** DER_BUSY when another process has `path`, or a file beside it in the same folder, open. */
export async function checkFree(folder: string, path: string): Promise<void> {
  const pid = await openElsewhere(folder);
  if (pid !== undefined) throw new DaosError('BUSY', `process ${pid} has ${path} open; stop the engine first (dmg system stop)`);
}

/**
 * Number of another process that has a file in a folder open, as far as this user may see; undefined when there is
 * none. Only where the kernel shows open files in /proc.
 */
async function openElsewhere(folder: string): Promise<number | undefined> {
  // the kernel tells paths without symbolic links
  const prefix = `${await realpath(folder)}/`;
  for (const name of await readdir('/proc').catch(() => [])) {
    const pid = Number(name);
    if (!Number.isInteger(pid) || pid === process.pid) continue;
    const fds = join('/proc', name, 'fd');
    // processes of others, and those that ended meanwhile, show nothing
    for (const fd of await readdir(fds).catch(() => [])) {
      const target = await readlink(join(fds, fd)).catch(() => '');
      // daos_server keeps the system database open while its engines are stopped
      if (target.startsWith(prefix) && !target.startsWith(`${prefix}control_raft/`)) return pid;
    }
  }
  return undefined;
}
