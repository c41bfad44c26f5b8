import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { dirname } from 'node:path';

import { fileSystemSpaceSync } from '@daos/gurt';

import { DaosError } from './error.js';
import { lmdbDamagedPage, lmdbLacksPages } from './lmdb_pages.js';

/** In the first page of every file of LMDB, little endian. */
const MAGIC = 0xbeefc0de;
const MAGIC_AT = 24;
/** Its lock file and the first pages, with room to spare. */
const ROOM_BYTES = 64 * 1024;

/** An environment variable. With `1`, a process starts as after `lmdbDistrustPages`. */
export const VERIFY_PAGES = 'DAOS_VERIFY_PAGES';

let isDistrusted = process.env[VERIFY_PAGES] === '1';

/**
 * From now on this thread verifies the structure of every LMDB file before it opens it. That reads the whole file, so it is for a thread
 * that has seen an I/O error, or follows a crash. No other process may be writing to the file.
 */
export function lmdbDistrustPages(): void {
  isDistrusted = true;
}

/** What is at a path where an LMDB file is expected. */
export type LmdbFileState = 'missing' | 'empty' | 'lmdb' | 'other';

/**
 * LMDB maps what it is given and trusts it: a file that is none of its own, or lacks pages, ends the process. Look before opening
 * one. DER_DF_INVAL for a file of LMDB that was cut short, DER_CSUM after `lmdbDistrustPages`; else throws what the file system throws, but ENOENT.
 */
export function lmdbFileState(path: string): LmdbFileState {
  let fd: number;
  try {
    fd = openSync(path, 'r');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 'missing';
    throw error;
  }
  try {
    const head = Buffer.alloc(MAGIC_AT + 4);
    const length = readSync(fd, head, 0, head.length, 0);
    if (length === 0) return 'empty';
    if (length < head.length || head.readUInt32LE(MAGIC_AT) !== MAGIC) return 'other';
    if (lmdbLacksPages(fd)) {
      throw new DaosError(
        'DF_INVAL',
        `${path}: the file is truncated and is missing pages that are in use. Restore it from a backup, or discard it and rebuild ` +
          'from replicas',
      );
    }
    const damaged = isDistrusted ? lmdbDamagedPage(fd) : undefined;
    if (damaged !== undefined) throw new DaosError('CSUM', `${path}: page ${damaged} is corrupt`);
    return 'lmdb';
  } finally {
    closeSync(fd);
  }
}

/** LMDB counts on the first pages of a new file: without blocks for them the process ends. Look before opening one. DER_NOSPACE. */
export function lmdbCheckRoom(path: string, bytes = ROOM_BYTES): void {
  if (existsSync(`${path}-lock`)) return;
  const { freeBytes } = fileSystemSpaceSync(dirname(path));
  if (freeBytes < bytes)
    throw new DaosError('NOSPACE', `the file system of ${path} has ${freeBytes} bytes free, but ${bytes} are needed to open it`);
}
