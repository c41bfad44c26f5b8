import { existsSync, lstatSync, readlinkSync, rmSync, statSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { getLogger } from '@daos/gurt';

import { diskError } from './disk_error.js';

/** Its header and places for more readers than there are threads. */
const LOCK_BYTES = 16 * 1024;
/** File systems that give new blocks to what is written again: btrfs, ZFS, bcachefs. */
const COPYING: ReadonlySet<number> = new Set([0x9123683e, 0x2fc12fc1, 0xca451a4e]);
const MEMORY = '/dev/shm';
const TMPFS = 0x01021994;

/**
 * LMDB writes to the map of its lock file with every transaction, also of those who read. When the file system has no block for
 * that, the process ends (SIGBUS). So the file gets its blocks before it is mapped. Where they are lost with every write, it lies
 * in memory instead, and a symbolic link takes its place. Returns what removes such a file, when LMDB has closed it. DER_NOSPACE.
 */
export function lmdbLockFile(path: string): () => void {
  const lock = `${path}-lock`;
  const type = statfsSync(dirname(path)).type;
  if (COPYING.has(type) && isTmpfs(MEMORY)) {
    const inMemory = lockInMemory(path, lock);
    // the link stays: there may be no room for another one at the next start
    if (inMemory !== undefined) return () => rmSync(inMemory, { force: true });
    getLogger('common').warn(`cannot place ${lock} in ${MEMORY}: this process will terminate if the file system of ${path} fills up`);
  }
  // a link of another file system leads nowhere
  if (linkOf(lock) !== undefined) rmSync(lock);
  if (!existsSync(lock)) makeFile(lock);
  return () => undefined;
}

/** Undefined: somebody else has a file there. */
function lockInMemory(path: string, lock: string): string | undefined {
  const { dev, ino, uid } = statSync(path);
  // a copy of the folder is another file, and has its own lock
  const wanted = join(MEMORY, `daos-lmdb-${dev}-${ino}`);
  if (!lstatSync(wanted, { throwIfNoEntry: false })) makeFile(wanted);
  const found = lstatSync(wanted);
  if (!found.isFile() || (found.uid !== uid && found.uid !== process.getuid?.())) return undefined;
  if (linkOf(lock) !== wanted) {
    rmSync(lock, { force: true });
    try {
      symlinkSync(wanted, lock);
    } catch (error) {
      throw diskError(error, lock);
    }
  }
  return wanted;
}

function linkOf(path: string): string | undefined {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ? readlinkSync(path) : undefined;
}

function makeFile(path: string): void {
  try {
    writeFileSync(path, Buffer.alloc(LOCK_BYTES), { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return;
    rmSync(path, { force: true });
    throw diskError(error, path);
  }
}

function isTmpfs(dir: string): boolean {
  return existsSync(dir) && statfsSync(dir).type === TMPFS;
}
