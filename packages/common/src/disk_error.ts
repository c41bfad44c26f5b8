import { randomBytes } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';

import { fileSystemSpaceSync } from '@daos/gurt';

import type { DerName } from './der.js';
import { DaosError } from './error.js';

/** Errors of writing and flushing that end when somebody makes room, with what to do. */
const NO_ROOM: Readonly<Record<string, string>> = {
  ENOSPC: 'the file system is full: free up space or enlarge it',
  EDQUOT: 'the disk quota is exceeded: remove files owned by the user that runs this process, or raise the quota',
  EFBIG: 'the file size limit is exceeded: raise the limit for this process (ulimit -f)',
};

const OTHERS: Readonly<Record<string, DerName>> = {
  EIO: 'NVME_IO',
  ENODEV: 'NVME_IO',
  ENXIO: 'NVME_IO',
  ENOENT: 'NONEXIST',
  ENOTDIR: 'NONEXIST',
  EEXIST: 'EXIST',
  EACCES: 'NO_PERM',
  EPERM: 'NO_PERM',
  EROFS: 'NO_PERM',
  ENOMEM: 'NOMEM',
  EBADF: 'NO_HDL',
};

/** Names of the system's errors by number: LMDB has only those. */
const NAMES = new Map(Object.entries(constants.errno).map(([name, number]) => [number, name]));
const MDB_MAP_FULL = -30792;
/** A file system with less left is full: others may have given back a little since a write failed. */
const LEFT_BYTES_MIN = 64 * 1024;

/**
 * Judges an error of the operating system, or of LMDB, as DAOS's: DER_NOSPACE, with what to do, when there is no room. `what` says what
 * was tried. `other` is for whatever the table does not know; with `isStrict` for all that is not about room.
 */
export function diskError(error: unknown, what: string, { other = 'IO', isStrict = false }: DiskErrorOptions = {}): DaosError {
  if (error instanceof DaosError) return error;
  const code = codeOf(error);
  const advice = NO_ROOM[code];
  if (advice !== undefined) return new DaosError('NOSPACE', `${what}: ${advice}`, { cause: error });
  const known = isStrict ? undefined : OTHERS[code];
  return new DaosError(known ?? other, `${what}: ${(error as Error).message}`, { cause: error });
}

export interface DiskErrorOptions {
  readonly other?: DerName;
  readonly isStrict?: boolean;
}

/** Any error as a caller is told it: the system's word that there is no room as DER_NOSPACE, others as they are. */
export function toldError(error: unknown): unknown {
  return !(error instanceof DaosError) && error instanceof Error && isNoRoom(error) ? diskError(error, error.message) : error;
}

/** Whether an error says that there is no room, for everybody, for this user, or for this file. */
export function isNoRoom(error: unknown): boolean {
  return error instanceof DaosError ? error.der === 'NOSPACE' : NO_ROOM[codeOf(error)] !== undefined;
}

/**
 * Judges a failed transaction of LMDB on the file at `path`. To LMDB a write that found room for a part of it is an I/O error, so
 * that is looked into.
 */
export function lmdbError(error: unknown, what: string, path: string, other: DerName = 'NVME_IO'): DaosError {
  const isCutShort = codeOf(error) === 'EIO' && !hasRoom(dirname(path));
  return diskError(isCutShort ? Object.assign(new Error('short write', { cause: error }), { code: 'ENOSPC' }) : error, what, {
    other,
    isStrict: true,
  });
}

/** The name of the system's error, such as EIO, that an error is or was caused by. */
export function errnoNameOf(error: unknown): string | undefined {
  for (let cause = error; typeof cause === 'object' && cause !== null; cause = (cause as Error).cause) {
    // the `code` of a DaosError is no errno
    const name = cause instanceof DaosError ? '' : codeOf(cause);
    if (name in constants.errno) return name;
  }
  return undefined;
}

/** Node.js has no name for EDQUOT, but its number. */
function codeOf(error: unknown): string {
  const { code, errno } = error as { readonly code?: unknown; readonly errno?: unknown };
  if (code === MDB_MAP_FULL) return 'ENOSPC';
  const number = typeof code === 'number' ? code : errno;
  const name = typeof number === 'number' ? NAMES.get(Math.abs(number)) : undefined;
  return name ?? (typeof code === 'string' ? code : '');
}

/** A quota shows only when something is written. */
function hasRoom(dir: string): boolean {
  const probe = join(dir, `room-${randomBytes(8).toString('hex')}`);
  try {
    if (fileSystemSpaceSync(dir).freeBytes < LEFT_BYTES_MIN) return false;
    writeFileSync(probe, Buffer.alloc(LEFT_BYTES_MIN), { flag: 'wx' });
    return true;
  } catch (error) {
    return !isNoRoom(error);
  } finally {
    rmSync(probe, { force: true });
  }
}
