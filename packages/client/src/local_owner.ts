import { lstatSync, type Stats } from 'node:fs';
import { dirname, join } from 'node:path';

import { isDaosError } from '@daos/common';
import { Semaphore } from '@daos/gurt';

import type { Daos } from './types.js';

/** `daos_local` keeps it beside the agent's socket. */
const LOCAL_SOCKET = 'local.sock';

/** The IDs belong to the whole process, so its connects take turns. */
let turns: Semaphore | undefined;

/**
 * Runs `connect`. If an ACL refuses root in another account's `daos_local`, it runs again as that account, whose keys root can read anyway.
 * For commands only: the whole process has that account's IDs meanwhile.
 */
export async function orAsLocalOwner<T>(daos: Daos, connect: () => Promise<T>): Promise<T> {
  const owner = process.getuid?.() === 0 && lstatSync(join(dirname(daos.systemInfo().agentPath), LOCAL_SOCKET), { throwIfNoEntry: false });
  if (!owner || !owner.isSocket() || owner.uid === 0) return connect();
  return (turns ??= new Semaphore(1)).run(() =>
    connect().catch((error: unknown) => {
      if (!isDaosError(error, 'NO_PERM') || process.geteuid?.() !== 0) throw error;
      return runAs(owner, connect);
    }),
  );
}

async function runAs<T>({ uid, gid }: Stats, work: () => Promise<T>): Promise<T> {
  const ownGid = process.getegid?.() ?? 0;
  try {
    process.setegid?.(gid);
    process.seteuid?.(uid);
    return await work();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(ownGid);
  }
}
