import type { ArrayObject, Tx } from '@daos/client';
import { isDaosError, unixNsToHlc, type Epoch } from '@daos/common';

import { DfsError, dfsCall } from '../error.js';
import { nowNs, objectLife, type FileSystem } from '../file_system.js';

/** Half of the time for which the targets keep the punch that proves a removal. */
const PUNCH_KEPT_MS = 10_000;
/** A truncation is a punch too, and a writer that keeps truncating a file must not stall its readers. */
const READS_MAX = 4;

/** Reads data or the size of a file. `isComplete`: it has found all the bytes that it asked for, and no hole. */
export type ContentRead<T> = (options: {
  readonly tx?: Tx;
  readonly unlessDestroyed?: boolean;
}) => Promise<{ value: T; isComplete: boolean; hasData: boolean }>;

export interface ReadFile {
  readonly path: string;
  readonly array: ArrayObject;
  /** Its entry is found, or this client keeps it open without one. */
  isKnownToExist(): Promise<boolean>;
}

/**
 * The rule for an open file that is removed or replaced: a read returns the old content or fails with ESTALE. A removal punches the
 * file's object, which then looks empty. So only an end, a hole or a size can be wrong, and for those:
 *
 * 1. The targets refuse the read if they know a punch. From then on, the handle asks for the punch after each such read.
 * 2. A file that was punched by its removal is read as of the epoch before, while the targets have that and nobody has written on.
 * 3. If the file was last seen so long ago that a punch could have been aggregated, its entry decides.
 */
export class FileReader {
  private hasMetPunch = false;
  /** The latest punch after which it was found to exist. */
  private survivedPunch: Epoch = 0n;
  /** When it was last known to exist, by `performance.now()`. */
  private seenMs = performance.now();
  /** False if its inode comes from another process, which may have read it long ago. */
  private isSeen = true;
  /** This handle has created it, and has neither written nor found data since. */
  private isEmpty = false;
  /** A write of this handle that ended then may have been the first to the object, and no removal was aggregated before it. */
  private firstWriteMs: number | undefined;

  constructor(
    private readonly fs: FileSystem,
    private readonly file: ReadFile,
  ) {}

  async read<T>(syscall: string, read: ContentRead<T>): Promise<T> {
    const { fs } = this;
    for (let reads = 1; ; reads++) {
      const { survivedPunch } = this;
      const unlessDestroyed = !this.hasMetPunch && !fs.isSnapshot;
      const beganMs = performance.now();
      let found;
      try {
        found = await read({ unlessDestroyed });
      } catch (error) {
        if (!unlessDestroyed || !isDaosError(error, 'EP_OLD')) throw error;
        this.hasMetPunch = true;
        continue;
      }
      if (found.hasData) this.isEmpty = false;
      if (found.isComplete || fs.isSnapshot) return found.value;
      const removal = unlessDestroyed ? undefined : await this.removal();
      // A rollback punches a removed file again, so it may have been gone already before the last punch.
      if (removal !== undefined) return (await this.before(removal, syscall, (tx) => read({ tx, unlessDestroyed: true }))).value;
      if (!this.isSeen || performance.now() - this.seenMs > PUNCH_KEPT_MS) await this.confirm(syscall);
      else this.seenMs = Math.max(this.seenMs, beganMs);
      // A rollback can bring a removed file back after a read has found no data, and before it asks why.
      if (this.survivedPunch === survivedPunch || reads >= READS_MAX) return found.value;
    }
  }

  /** Reads the file as it was until its removal at an epoch. */
  before<T>(removal: Epoch, syscall: string, read: (tx: Tx) => Promise<T>): Promise<T> {
    return dfsCall(syscall, this.file.path, () =>
      this.fs.beforeRemoval(this.file.array, removal, read).catch((error: unknown) => {
        throw isDaosError(error, 'EP_OLD') ? this.stale(syscall, error) : error;
      }),
    );
  }

  created(): void {
    this.isEmpty = true;
  }

  written(): void {
    const nowMs = performance.now();
    if (this.isEmpty || nowMs - this.seenMs <= PUNCH_KEPT_MS) this.firstWriteMs ??= nowMs;
    this.isEmpty = false;
  }

  /** The handle was imported. */
  distrust(): void {
    this.isSeen = false;
  }

  stale(syscall: string, cause?: unknown): DfsError {
    return new DfsError('ESTALE', syscall, this.file.path, 'the file was removed or replaced while it was open', { cause });
  }

  /** The epoch at which it was removed, if that is known. */
  private async removal(): Promise<Epoch | undefined> {
    const { punched, isPunched } = await objectLife(this.file.array.life());
    // earlier releases have emptied files by a punch alone
    if (isPunched && !(await this.file.isKnownToExist())) return punched;
    if (punched > this.survivedPunch) this.survivedPunch = punched;
    return undefined;
  }

  /** Without its entry, it counts as renamed if it is still empty, or has data that has not all been written since it was last seen. */
  private async confirm(syscall: string): Promise<void> {
    const { array } = this.file;
    const beganMs = performance.now();
    if (!(await this.file.isKnownToExist())) {
      const ageMs = performance.now() - Math.max(this.seenMs, this.firstWriteMs ?? 0);
      const seenAt = unixNsToHlc(nowNs() - BigInt(Math.round(ageMs * 1e6)));
      const [size, { born, punched }] = await Promise.all([array.getSize(), objectLife(array.life())]);
      if (size === 0n ? !this.isEmpty : born > seenAt && born !== punched) throw this.stale(syscall);
    }
    [this.isSeen, this.seenMs] = [true, beganMs];
  }
}
