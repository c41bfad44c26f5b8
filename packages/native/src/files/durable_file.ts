import { close, constants, fdatasync, fstat, ftruncate, open, read, statfsSync, write, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { addon } from '../addon.js';
import { alignedBuffer, isAligned } from './file_io.js';
import { writeInPlace } from './room.js';
import { Uring } from './uring.js';

const openFd = promisify(open);
const closeFd = promisify(close);
const statFd = promisify(fstat);
const syncFd = promisify(fdatasync);
const truncateFd = promisify(ftruncate);

/** Names another way to devices than io_uring, for a whole process. */
const ACCESS_VARIABLE = 'DAOS_BIO_ACCESS';
/** Writes begin and end at multiples of this. */
const SECTOR_BYTES = 512;
/** So long is waited for writes of a process that has ended. */
const OTHERS_WRITES_MS = 30_000;
const POLL_MS = 5;
/** Aligned memory that is kept for further writes; larger ones get their own. */
const SPACE_BYTES = 128 * 1024;
/** Type of a file system in memory. */
const TMPFS = 0x01021994;

/**
 * A file whose writes are on stable storage when they resolve, for logs. They go past the page cache where the file system says
 * that whole sectors may, and through io_uring where there is one: then no other thread has to wake up for them. In memory there is
 * nothing to wait for, and they are made at once.
 *
 * Such a write may reach the disk after its process was killed. So `open` waits until none is under way: read the file only then.
 * One process has it open at a time, once.
 *
 * Use no other descriptor to read or write it meanwhile: the kernel fails a direct write whose folio it cannot evict from the page cache.
 */
export class DurableFile {
  private readonly spaces: Uint8Array[] = [];
  private readonly mayUseRing = ['', 'uring'].includes(access());

  private constructor(
    private readonly fd: number,
    private readonly isDirect: boolean,
    /** Writes need not wait for anything. */
    private readonly isInMemory: boolean,
  ) {}

  /**
   * `flags` beyond those for writing, as for `open`. Rejects with the system's error, as all calls do: EBUSY when another process
   * goes on writing.
   */
  static async open(path: string, flags = 0): Promise<DurableFile> {
    const fd = await openFd(path, constants.O_RDWR | constants.O_DSYNC | flags, 0o600);
    try {
      writeInPlace(fd);
      const isDirect = await makeDirect(fd, path);
      if (isDirect && (flags & constants.O_TRUNC) === 0) await evict(fd);
      return new DurableFile(fd, isDirect, access() === '' && statfsSync(path).type === TMPFS);
    } catch (error) {
      await closeFd(fd);
      throw error;
    }
  }

  /** Writes whole sectors at byte `at`; `from` must not change before. Throws RangeError for parts of sectors. */
  async write(from: Uint8Array, at: number): Promise<void> {
    if (from.length % SECTOR_BYTES !== 0 || at % SECTOR_BYTES !== 0) {
      throw new RangeError(`${from.length} bytes at ${at} are not aligned to sectors of ${SECTOR_BYTES} bytes`);
    }
    if (!this.isDirect || isAligned(from, SECTOR_BYTES)) return this.writeAll(from, at);
    const space = (from.length <= SPACE_BYTES && this.spaces.pop()) || alignedBuffer(Math.max(from.length, SPACE_BYTES), SECTOR_BYTES);
    space.set(from);
    try {
      await this.writeAll(space.subarray(0, from.length), at);
    } finally {
      if (space.length === SPACE_BYTES) this.spaces.push(space);
    }
  }

  /** Fills `into` from any byte `at` on, and returns how many bytes there were before the end of the file. */
  async read(into: Uint8Array, at: number): Promise<number> {
    const skipped = at % SECTOR_BYTES;
    const wanted = Math.min(into.length, (await this.size()) - at);
    if (wanted <= 0) return 0;
    if (!this.isDirect) return this.readAtLeast(wanted, into, at);
    const sectors = alignedBuffer(Math.ceil((skipped + wanted) / SECTOR_BYTES) * SECTOR_BYTES, SECTOR_BYTES);
    const end = await this.readAtLeast(skipped + wanted, sectors, at - skipped);
    const found = sectors.subarray(skipped, Math.min(end, skipped + wanted));
    into.set(found);
    return found.length;
  }

  async size(): Promise<number> {
    return (await statFd(this.fd)).size;
  }

  truncate(bytes: number): Promise<void> {
    return truncateFd(this.fd, bytes);
  }

  /** Makes durable what an earlier process has written. */
  sync(): Promise<void> {
    return syncFd(this.fd);
  }

  /** No write may be under way: its descriptor may soon be another file's. */
  close(): Promise<void> {
    return closeFd(this.fd);
  }

  private async readAtLeast(bytes: number, into: Uint8Array, at: number): Promise<number> {
    let done = 0;
    while (done < bytes) {
      const count = await new Promise<number>((resolve, reject) => {
        read(this.fd, into, done, into.length - done, at + done, (error, got) => (error ? reject(error) : resolve(got)));
      });
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  private async writeAll(from: Uint8Array, at: number): Promise<void> {
    if (this.isInMemory) return this.writeAllNow(from, at);
    const ring = this.mayUseRing ? Uring.ofThread() : undefined;
    if (ring) return ring.write(this.fd, [{ offset: at, buffers: [from] }], { sync: false, inOrder: true });
    for (let done = 0; done < from.length;) done += await this.writeSome(from, done, at + done);
  }

  private writeAllNow(from: Uint8Array, at: number): void {
    for (let done = 0; done < from.length;) done += writeSync(this.fd, from, done, from.length - done, at + done);
  }

  private writeSome(from: Uint8Array, start: number, at: number): Promise<number> {
    return new Promise((resolve, reject) => {
      write(this.fd, from, start, from.length - start, at, (error, written) => {
        if (error) reject(error);
        else resolve(written);
      });
    });
  }
}

/** Waits as `DurableFile.open` does, before a file is used through the page cache instead. */
export async function awaitDirectWrites(path: string): Promise<void> {
  const fd = await openFd(path, constants.O_RDONLY);
  await makeDirect(fd, path).finally(() => closeFd(fd));
}

/** Of what buffered I/O has left in the page cache, such as that of a restore. */
async function evict(fd: number): Promise<void> {
  await syncFd(fd);
  addon().dropCache(fd);
}

/** How devices are accessed; empty: the best way that there is. */
function access(): string {
  return process.env[ACCESS_VARIABLE] ?? '';
}

/** Whether writes go past the page cache from now on. */
async function makeDirect(fd: number, path: string): Promise<boolean> {
  const deadline = performance.now() + OTHERS_WRITES_MS;
  for (;;) {
    const answer = addon().makeDirect(fd, SECTOR_BYTES);
    if (answer >= 0) return answer === 1;
    if (performance.now() >= deadline)
      throw Object.assign(new Error(`EBUSY: another process has ${path} open for writing`), { code: 'EBUSY' });
    await sleep(POLL_MS);
  }
}
