import { closeSync, constants as flags, fstatSync, openSync } from 'node:fs';
import { constants } from 'node:os';
import { dirname } from 'node:path';

import { fileSystemSpace } from '@daos/gurt';

import { addon } from '../addon.js';
import { fileAllocate } from './file_io.js';

/** What the kernel says when there is no room for a file: disk, quota, largest size of a file. */
const { ENOSPC, EDQUOT, EFBIG } = constants.errno;

/**
 * Opens a file as `openSync` does. An empty one is written in place from now on, also where the file system copies what is written
 * again (btrfs): so it needs no new blocks for that, which a full file system does not have.
 */
export function openInPlace(path: string, how: number, mode = 0o600): number {
  const fd = openSync(path, how, mode);
  writeInPlace(fd);
  return fd;
}

/** The same for a file that is open. One that holds something stays as it is. */
export function writeInPlace(fd: number): void {
  const stat = fstatSync(fd);
  if (stat.isFile() && stat.size === 0) addon().writeInPlace(fd);
}

/** Whether an error of the system says that there is no room. By number: Node.js has no name for EDQUOT. */
export function isFull(error: unknown): boolean {
  const { errno = 0 } = error as NodeJS.ErrnoException;
  return [ENOSPC, EDQUOT, EFBIG].includes(-errno);
}

/** Whether an error of `fileAllocate` says that the file system allocates blocks only for writes. */
export function cannotAllocate(error: unknown): boolean {
  return ['EOPNOTSUPP', 'ENOTSUP', 'ENOSYS'].includes((error as NodeJS.ErrnoException).code ?? '');
}

/**
 * Blocks behind the end of a file that others make longer: those who write there find room when the file system is full. What the
 * file reads as, and its size, stay the same.
 */
export class GrowthReserve {
  /** Up to here the file has blocks. */
  private end = 0;
  private inode = 0;

  /** The reserve is as large as the file, from `bytesMin` up to `bytes`. */
  constructor(
    private readonly path: string,
    readonly bytes: number,
    private readonly bytesMin = bytes,
  ) {}

  /**
   * Brings the reserve up to its size behind the present end of the file. Resolves with the system's error when there is no room for
   * it, else with undefined; rejects with other errors.
   */
  async renew(): Promise<Error | undefined> {
    const fd = openSync(this.path, flags.O_RDWR);
    try {
      const { size, ino } = fstatSync(fd);
      // The file may have been replaced.
      if (ino !== this.inode) [this.inode, this.end] = [ino, 0];
      const bytes = Math.min(Math.max(size, this.bytesMin), this.bytes);
      // most of it is still there
      if (this.end - size >= bytes / 2 && this.end > 0) return undefined;
      await fileAllocate(fd, size, bytes);
      this.end = size + bytes;
      return undefined;
    } catch (error) {
      if (isFull(error)) return error as Error;
      if (!cannotAllocate(error)) throw error;
      return await this.lookForRoom();
    } finally {
      closeSync(fd);
    }
  }

  /** Where nothing can be set aside: whether there is enough now. */
  private async lookForRoom(): Promise<Error | undefined> {
    const { freeBytes } = await fileSystemSpace(dirname(this.path));
    if (freeBytes >= this.bytes) return undefined;
    return Object.assign(new Error(`ENOSPC: only ${freeBytes} bytes are free`), { code: 'ENOSPC', errno: -ENOSPC });
  }
}
