import { closeSync, constants, fstatSync, ftruncateSync } from 'node:fs';

import { fileAllocate, filePunchHole, fileReadNow, fileSize, fileStartWriteback, openInPlace } from '@daos/native';

import { Allocation } from './allocation.js';
import type { BlockIo, WriteRun } from './block_io.js';
import type { ByteRange } from './byte_ranges.js';

const STAT_BLOCK_BYTES = 512;

export interface OpenOptions {
  /** Makes a new regular file: EEXIST when it is there. Else the file or device must exist. */
  readonly create: boolean;
  /**
   * Past the page cache (O_DIRECT; EINVAL where the file system cannot): places, lengths and addresses of all
   * transfers must be multiples of 4096 then. `DirectIo` sees to that.
   */
  readonly direct?: boolean;
}

/** Opens a file or device as a descriptor. Throws the system's error. */
export function openDescriptor(path: string, options: OpenOptions): number {
  const create = options.create ? constants.O_CREAT | constants.O_EXCL : 0;
  const direct = options.direct ? constants.O_DIRECT : 0;
  return openInPlace(path, constants.O_RDWR | create | direct);
}

/** What all accesses through a descriptor of the addon share; how bytes travel is the subclass's. */
export abstract class FdIo implements BlockIo {
  /** Regular files only, made at the first write. */
  private allocation: Allocation | undefined;
  /** Writes wait for it: one that overtook it could be erased. Never rejects. */
  private punching: Promise<void> | undefined;
  /** Never rejects. */
  private writeback: Promise<void> | undefined;

  protected constructor(
    readonly path: string,
    protected readonly fd: number,
    private readonly direct: boolean,
  ) {}

  protected abstract transfer(runs: readonly WriteRun[], sync: boolean): Promise<void>;
  abstract read(offset: number, into: Uint8Array): Promise<number>;

  async size(): Promise<number> {
    return fileSize(this.fd);
  }

  async resize(bytes: number): Promise<void> {
    const stat = fstatSync(this.fd);
    if (!stat.isFile()) return;
    ftruncateSync(this.fd, bytes);
    if (stat.size > 0 && bytes >= stat.size) this.allocation?.extended(bytes);
    else this.allocation = undefined;
  }

  isAllocated(offset: number, length: number): boolean {
    return this.allocated().has(offset, length);
  }

  async allocate(offset: number, length: number): Promise<void> {
    await this.punching;
    await this.allocated()
      .prepare([{ offset, length }])
      ?.catch(() => undefined);
  }

  preallocated(): ByteRange[] {
    return this.allocated().preallocated();
  }

  startWriteback(): void {
    // the kernel keeps an error for the next flush to report
    const ended = (): void => (this.writeback = undefined);
    this.writeback ??= fileStartWriteback(this.fd).then(ended, ended);
  }

  allocatedBytes(): number {
    return fstatSync(this.fd).blocks * STAT_BLOCK_BYTES;
  }

  async punchHole(offset: number, length: number): Promise<boolean> {
    const allocation = this.allocated();
    allocation.punched(offset, length);
    const punched = filePunchHole(this.fd, offset, length);
    this.punching = Promise.allSettled([punched]).then(async () => {
      // a concurrent allocation declares its region allocated, although the hole may have been punched after it
      await allocation.idle();
      allocation.punched(offset, length);
      this.punching = undefined;
    });
    await this.punching;
    return punched;
  }

  write(runs: readonly WriteRun[], sync: boolean): Promise<void> {
    if (this.punching) return this.punching.then(() => this.write(runs, sync));
    const prepared = this.allocated().prepare(runs);
    return prepared ? prepared.then(() => this.transfer(runs, sync)) : this.transfer(runs, sync);
  }

  readNow(offset: number, into: Uint8Array): number {
    // without a page cache every read waits for the device
    return this.direct ? -1 : fileReadNow(this.fd, offset, into);
  }

  async close(): Promise<void> {
    // the descriptor's number may be another file's next
    await this.punching;
    await this.allocation?.idle();
    await this.writeback;
    closeSync(this.fd);
  }

  private allocated(): Allocation {
    return (this.allocation ??= this.newAllocation());
  }

  private newAllocation(): Allocation {
    const stat = fstatSync(this.fd);
    const allocate = (offset: number, length: number): Promise<void> => fileAllocate(this.fd, offset, length);
    return new Allocation(stat.isFile() ? stat.size : 0, allocate, stat.blocks * STAT_BLOCK_BYTES);
  }
}
