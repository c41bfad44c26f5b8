import { lstatSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { isDaosError } from '@daos/common';

import type { Daos } from './types.js';

/** `daos_local` keeps it beside the agent's socket. */
const LOCAL_SOCKET = 'local.sock';

/**
 * Runs `connect`. If an ACL refuses root in another account's `daos_local`, it runs again as that account, whose keys root can read anyway.
 * For commands only: the whole process has that account's IDs meanwhile.
 */
export async function orAsLocalOwner<T>(daos: Daos, connect: () => Promise<T>): Promise<T> {
  try {
    return await connect();
  } catch (error) {
    if (!isDaosError(error, 'NO_PERM') || process.geteuid?.() !== 0) throw error;
    const owner = lstatSync(join(dirname(daos.systemInfo().agentPath), LOCAL_SOCKET), { throwIfNoEntry: false });
    if (!owner?.isSocket() || owner.uid === 0) throw error;
    const gid = process.getegid?.() ?? 0;
    try {
      process.setegid?.(owner.gid);
      process.seteuid?.(owner.uid);
      return await connect();
    } finally {
      process.seteuid?.(0);
      process.setegid?.(gid);
    }
  }
}
