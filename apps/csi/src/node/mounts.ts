// Nothing here accesses a mount from this process: one whose servers are down would block the thread pool.
import { mkdtemp, realpath, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';

import { bindMount, detachMount, mountTable, remount, visibleAt, type MountEntry } from '@daos/native';

/** What is mounted at a path. */
export async function mountAt(path: string): Promise<MountEntry | undefined> {
  const parent = await realpath(dirname(path)).catch(() => undefined);
  return parent === undefined ? undefined : visibleAt(mountTable(), join(parent, basename(path)));
}

/** Removes the mounts of DAOS at a path, also those whose dfuse has ended. Throws when something else is mounted there. */
export async function detach(path: string): Promise<void> {
  for (let entry = await mountAt(path); entry; entry = await mountAt(path)) {
    if (!entry.type.endsWith('.daos')) throw new Error(`${path} is a mount of ${entry.source}, not of a DAOS volume`);
    detachMount(entry.directory);
  }
}

/** Shows a mount at another path, with additional flags. */
export async function bind({ directory, options }: MountEntry, target: string, flags: readonly string[]): Promise<void> {
  if (flags.length === 0) return bindMount(directory, target);
  // A change of flags does not propagate to the host's namespace. So the mount gets them first, where it is private.
  const scratch = await mkdtemp(join(tmpdir(), 'daos_csi-'));
  try {
    bindMount(directory, scratch);
    remount(scratch, [...options, ...flags]);
    bindMount(scratch, target);
  } finally {
    await detach(scratch);
    await rmdir(scratch);
  }
}
