// Small files that must stay writable on a full disk. Each owns the blocks of its next version, so no other writer can take them.
import { constants, existsSync, statSync } from 'node:fs';
import { link, open, readFile, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

import { syncFolder } from '@daos/gurt';

import { fileAllocate } from './file_io.js';
import { cannotAllocate, isFull, writeInPlace } from './room.js';

/** A file can grow to twice its size, or to this size, while the disk is full. */
const RESERVE_BYTES_MIN = 16 * 1024;
/** Without `O_TRUNC`, which would free the blocks. */
const OVERWRITE = constants.O_WRONLY | constants.O_CREAT;
const MODE = 0o600;

/** Allocates blocks for overwriting an open file of about `bytes` bytes, as far as the file system can. Its content and size stay. */
export async function reserveBlocks(fd: number, bytes = 0): Promise<void> {
  writeInPlace(fd);
  try {
    await fileAllocate(fd, 0, Math.max(RESERVE_BYTES_MIN, 2 * bytes));
  } catch (error) {
    if (!isFull(error) && !cannotAllocate(error)) throw error;
  }
}

/**
 * Replaces a file atomically and durably, as `replaceFile` does, but without a new block or inode: two files take turns.
 *
 * 1. The spare, `PATH.new`, is overwritten and flushed.
 * 2. The current file gets a second link, `PATH.tmp`, so that it survives step 3.
 * 3. The spare is renamed to `PATH`, and `PATH.tmp` becomes the spare.
 *
 * Identical content is not written. One call at a time for a path, and a reader must not keep the file open across two calls.
 */
export async function replaceReserved(path: string, content: string | Uint8Array): Promise<void> {
  const bytes = Buffer.from(content);
  // a file that cannot be read is replaced
  const current = await readFile(path).catch(() => undefined);
  if (!current?.equals(bytes)) {
    await recoverSpare(path);
    // After a kill in step 3, a power loss could still make the spare the current file again.
    await syncFolder(dirname(path));
    await overwrite(spareOf(path), bytes);
    await exchange(path);
  }
  await syncFolder(dirname(path));
  await reserveReplacement(path);
}

/** Prepares `replaceReserved` for a file that has no spare yet, or whose blocks a copy has dropped. Does nothing on a full disk. */
export async function reserveReplacement(path: string): Promise<void> {
  const size = statSync(path, { throwIfNoEntry: false })?.size;
  try {
    await recoverSpare(path);
    for (const name of size === undefined ? [spareOf(path)] : [spareOf(path), path]) {
      const file = await open(name, OVERWRITE, MODE);
      await reserveBlocks(file.fd, size).finally(() => file.close());
    }
  } catch (error) {
    if (!isFull(error)) throw error;
  }
}

/** Cleans up after an interrupted exchange. */
async function recoverSpare(path: string): Promise<void> {
  const [spare, retired] = [spareOf(path), retiredOf(path)];
  if (existsSync(retired)) await (existsSync(spare) ? rm(retired) : rename(retired, spare));
  // Another link is the current file, or belongs to a backup: neither may be overwritten.
  if ((statSync(spare, { throwIfNoEntry: false })?.nlink ?? 1) > 1) await rm(spare);
}

async function overwrite(path: string, bytes: Buffer): Promise<void> {
  const file = await open(path, OVERWRITE, MODE);
  try {
    await reserveBlocks(file.fd, bytes.length);
    await file.writeFile(bytes);
    // only if needed, since it frees the reserve beyond the end
    if ((await file.stat()).size > bytes.length) await file.truncate(bytes.length);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function exchange(path: string): Promise<void> {
  const isKept = await link(path, retiredOf(path)).then(
    () => true,
    // There is no current file, or no link can be made: the replacement is still correct, and a new spare is allocated.
    () => false,
  );
  await rename(spareOf(path), path);
  if (isKept) await rename(retiredOf(path), spareOf(path));
}

function spareOf(path: string): string {
  return `${path}.new`;
}

function retiredOf(path: string): string {
  return `${path}.tmp`;
}
