import { isUint8Array } from 'node:util/types';

import type { ArrayObject, OpOptions, SmallArray, Tx } from '@daos/client';
import type { Epoch, Recx } from '@daos/common';

import { DfsError, RolledBack, dfsCall, unless } from '../error.js';
import { objectLife, type FileSystem } from '../file_system.js';
import { FileReader, type ContentRead } from './file_reader.js';
import { DfsHandle, type EntryPlace } from './handle.js';
import type { Inode } from '../layout.js';
import { effectiveTimes, statOfFile, statOfInode, type DfsStat } from '../stat.js';

/** Offsets and lengths are bytes. */
export type Offset = number | bigint;

export type FileAccess = 'r' | 'w' | 'rw';

export interface FileRange {
  readonly offset: Offset;
  readonly length: Offset;
}

const ACCESS_MODES: readonly FileAccess[] = ['r', 'w', 'rw'];
const OFFSET_MAX = 2n ** 63n - 1n;
/** Reading more could take longer than the store keeps what is overwritten meanwhile. */
const READ_AT_ONCE_MAX = 1_048_576n;
/** Length of a punch that means "to the end, and set the size". */
export const PUNCH_TO_END = 2n ** 64n - 1n;

/** @deprecated See `DfsFile.fate`. When a file was last known to exist: by `performance.now()`, and by the epoch of its content. */
export interface Sighting {
  readonly ms: number;
  readonly epoch: Epoch;
}

/** @deprecated See `DfsFile.fate`. */
export type Fate =
  | { readonly kind: 'renamed'; readonly seen: Sighting }
  | { readonly kind: 'removed'; readonly epoch: Epoch }
  | { readonly kind: 'unknown' };

/** The access mode of an open, by default `r`. EINVAL for an unknown one. */
export function checkedAccess(access: FileAccess | undefined, path: string): FileAccess {
  if (ACCESS_MODES.includes(access ?? 'r')) return access ?? 'r';
  throw new DfsError('EINVAL', 'open', path, `invalid access "${access}"; expected "r", "w" or "rw"`);
}

/**
 * An open regular file. Writes are durable and visible to all readers when their promise resolves. A write or read
 * that spans chunks runs as one operation per chunk, in parallel, and is not atomic as a whole.
 *
 * After the file is removed or replaced, reads and sizes are those of its old content for as long as the servers keep that. They fail with
 * ESTALE afterwards, and when any client has written to it since.
 */
export class DfsFile extends DfsHandle {
  readonly chunkSize: number;
  /** Holds the data. It is closed with the file. */
  readonly array: ArrayObject;
  /** In any other generation of the container it only reads. */
  private readonly generation = this.fs.container.generation?.signal;
  /** @internal */
  readonly reader: FileReader;

  constructor(
    fs: FileSystem,
    place: EntryPlace,
    opened: Inode,
    readonly access: FileAccess,
  ) {
    super(fs, place, opened);
    this.chunkSize = fs.chunkSizeOf(opened);
    this.array = fs.openFileArray(opened, access === 'r' ? 'ro' : 'rw');
    this.reader = new FileReader(fs, {
      path: place.path,
      array: this.array,
      isKnownToExist: () => this.isKnownToExist(),
    });
  }

  /**
   * Reads up to `into.length` bytes from `offset`; returns how many there were. Holes read as zeros; bytes of `into`
   * beyond the end of the file are left as they are. EPERM for a write-only handle. `onHoles` is called when holes were read.
   */
  async read(into: Uint8Array, offset: Offset, onHoles?: () => void): Promise<number> {
    this.requireRead();
    const range = this.range('read', offset, BigInt(into.length));
    return into.length === 0 ? 0 : this.readRanges(into, range, onHoles);
  }

  /** As `read`, of several ranges that fill `into` exactly, one after the other. Returns how many bytes lay below the end of the file. */
  async readx(into: Uint8Array, ranges: readonly FileRange[]): Promise<number> {
    this.requireRead();
    return this.readRanges(into, this.ranges('read', ranges));
  }

  /** As `write`, to several ranges that use up `data` exactly. */
  async writex(data: Uint8Array, ranges: readonly FileRange[], options?: OpOptions): Promise<void> {
    this.requireWriteOf(data);
    await dfsCall('write', this.path, () => this.array.write(this.ranges('write', ranges), data, options));
    this.reader.written();
    this.fs.metrics?.transferred('WRITE', data.length);
  }

  /** @deprecated The same as `read`. */
  readOn(into: Uint8Array, offset: Offset): Promise<number> {
    return this.read(into, offset);
  }

  /** @deprecated `read` returns no early end. ESTALE if the file, whose end was met at `end`, is removed or replaced. */
  async checkEnd(end: Offset): Promise<void> {
    const { size, maxEpoch } = await dfsCall('read', this.path, () => this.array.stat());
    if (size > 0n || (maxEpoch === 0n && BigInt(end) === 0n)) return;
    if (!(await this.isKnownToExist())) throw this.reader.stale('read');
  }

  /** Everything from `offset` on. */
  async readRest(offset: number): Promise<Buffer> {
    this.requireRead();
    const content = await this.readContent('read', async (options) => {
      const into = Buffer.alloc(Math.max(0, Number(await this.array.getSize(options)) - offset));
      const range = this.range('read', offset, BigInt(into.length));
      const { bytesRead } = into.length === 0 ? { bytesRead: 0 } : await this.array.read(range, into, options);
      return { value: into.subarray(0, bytesRead), isComplete: false, hasData: bytesRead > 0 };
    });
    this.fs.metrics?.count('GETSIZE');
    if (content.length > 0) this.fs.metrics?.transferred('READ', content.length);
    return content;
  }

  /** @deprecated A `Vfs` follows open files by itself. What has become of a file whose entry is gone, as far as its object tells. */
  async fate(seen: Sighting): Promise<Fate> {
    const { born, punched, isPunched } = await dfsCall('stat', this.path, () => objectLife(this.array.life()));
    if (isPunched) return { kind: 'removed', epoch: punched };
    if (seen.epoch !== 0n && (born === 0n || (born > seen.epoch && born !== punched))) return { kind: 'unknown' };
    return { kind: 'renamed', seen: { ms: performance.now(), epoch: born > seen.epoch ? born : seen.epoch } };
  }

  /** As `read`, of what it held until it was removed at an epoch. */
  async readBefore(removal: Epoch, into: Uint8Array, offset: Offset): Promise<number> {
    const range = this.range('read', offset, BigInt(into.length));
    const { bytesRead } = await this.reader.before(removal, 'read', (tx) => this.array.read(range, into, { tx }));
    this.fs.metrics?.transferred('READ', bytesRead);
    return bytesRead;
  }

  /** Attributes as it was opened, with the size that it had until it was removed at an epoch. That counts as its last write. */
  async statBefore(removal: Epoch): Promise<DfsStat> {
    const size = await this.reader.before(removal, 'stat', (tx) => this.array.getSize({ tx }));
    return statOfInode(this.inode, effectiveTimes(this.inode, removal), { epoch: removal }, size, this.chunkSize);
  }

  /** Writes all bytes at `offset`. EPERM for a read-only handle, ENOSPC when the pool is full, EDQUOT at the quota. */
  async write(data: Uint8Array, offset: Offset): Promise<void> {
    this.requireWriteOf(data);
    const range = this.range('write', offset, BigInt(data.length));
    if (data.length > 0) await dfsCall('write', this.path, () => this.array.write(range, data));
    this.reader.written();
    this.fs.metrics?.transferred('WRITE', data.length);
  }

  /**
   * Writes all bytes behind the end, wherever that is by now; returns the offset. Of several who append at a time, each gets a place of its
   * own.
   */
  async append(data: Uint8Array): Promise<bigint> {
    this.requireWriteOf(data);
    const offset = await dfsCall('write', this.path, () =>
      this.fs.container.runTx(async (tx) => {
        const idx = await this.array.getSize({ tx });
        if (data.length > 0) await this.array.write(this.range('write', idx, BigInt(data.length)), data, { tx });
        this.requireWrite('write');
        return idx;
      }),
    );
    this.reader.written();
    this.fs.metrics?.transferred('WRITE', data.length);
    return offset;
  }

  async size(): Promise<bigint> {
    const size = await this.readContent('stat', async (options) => {
      const value = await this.array.getSize(options);
      return { value, isComplete: false, hasData: value > 0n };
    });
    this.fs.metrics?.count('GETSIZE');
    return size;
  }

  /** Bytes that are stored of a file of this size: holes are not. Never too few: where more than 16 chunks hold anything, each counts whole. */
  async storedBytes(size: bigint): Promise<bigint> {
    return dfsCall('stat', this.path, () => this.array.countStored(size));
  }

  /** Where the next data or the next hole begin, as `ArrayObject.seek` finds them: holes are whole chunks. */
  async seek(what: 'data' | 'hole', offset: Offset): Promise<bigint | undefined> {
    const { idx } = this.range('lseek', offset, 0n);
    return dfsCall('lseek', this.path, () => this.array.seek(what, idx));
  }

  /** Sets the size: cuts the file, or extends it with a hole. */
  async truncate(size: Offset): Promise<void> {
    await this.resize(size);
    this.fs.metrics?.count('TRUNCATE');
  }

  /**
   * Frees `[offset, offset + length)`: a hole inside the file; the tail when it reaches the end. With `PUNCH_TO_END` the
   * size becomes `offset`, also when that is larger than the file.
   */
  async punch(offset: Offset, length: Offset): Promise<void> {
    this.requireWrite('punch');
    const from = this.range('punch', offset, 0n).idx;
    const count = this.checkedOffset('punch', length);
    await this.modify('punch', async (options) => {
      if (count === PUNCH_TO_END) return this.array.setSize(from, options);
      const isTail = (size: bigint): boolean => from < size && size <= from + count;
      await this.array.clear({ idx: from, nr: count }, options);
      if (!isTail(await this.array.getSize())) return;
      // what others write behind the range meanwhile must stay
      await this.fs.container.runTx(async (tx) => {
        if (isTail(await this.array.getSize({ tx }))) await this.array.setSize(from, { tx });
      }, options);
    });
  }

  /** Frees a range, which reads as zeros then. The size stays. */
  async clear(offset: Offset, length: Offset): Promise<void> {
    this.requireWrite('punch');
    const range = this.range('punch', offset, this.checkedOffset('punch', length));
    await this.modify('punch', (options) => this.array.clear(range, options));
  }

  /** Makes the file at least so long, with a hole. Unlike `truncate` it cuts nothing off that others have written meanwhile. */
  async grow(size: Offset): Promise<void> {
    this.requireWrite('truncate');
    const { idx } = this.range('truncate', size, 0n);
    await this.modify('truncate', (options) => this.array.grow(idx, options));
  }

  /** All that the file holds, as the transaction sees it; undefined when that is more than is read at once. */
  async readWhole(tx: Tx, knownSize?: bigint): Promise<Buffer | undefined> {
    const size = knownSize ?? (await this.array.getSize({ tx }));
    if (size > READ_AT_ONCE_MAX) return undefined;
    const content = Buffer.alloc(Number(size));
    if (size > 0n) await this.array.read({ idx: 0n, nr: size }, content, { tx });
    return content;
  }

  /** Attributes of a file that was just made through this handle: nothing is asked. */
  get initialStat(): DfsStat {
    return statOfInode(this.inode, this.inode, { epoch: 0n, storedBytes: 0n }, 0n, this.chunkSize);
  }

  protected override async statOf(inode: Inode | Promise<Inode>, tx?: Tx, small?: SmallArray): Promise<DfsStat> {
    const read: ContentRead<Omit<SmallArray, 'content'>> = async (options) => {
      const value = await this.array.stat(options);
      return { value, isComplete: false, hasData: value.size > 0n };
    };
    const [own, array] = await Promise.all([inode, small ?? (tx ? this.array.stat({ tx }) : this.reader.read('stat', read))]);
    return statOfFile(own, array, this.chunkSize);
  }

  protected override async resize(size: Offset): Promise<void> {
    this.requireWrite('truncate');
    const { idx } = this.range('truncate', size, 0n);
    await this.modify('truncate', (options) => this.array.setSize(idx, options));
  }

  override async close(): Promise<void> {
    await Promise.all([super.close(), this.array.close()]);
  }

  private readContent<T>(syscall: string, read: ContentRead<T>): Promise<T> {
    return dfsCall(syscall, this.path, () => this.reader.read(syscall, read));
  }

  private async readRanges(into: Uint8Array, ranges: Recx | Recx[], onHoles?: () => void): Promise<number> {
    const found = { hasHoles: false };
    const length = await this.readContent('read', async ({ tx, unlessDestroyed = false }) => {
      found.hasHoles = false;
      const holes = (): void => void (found.hasHoles = true);
      const { bytesRead } = await this.array.read(ranges, into, { ...(tx && { tx }), unlessDestroyed, onHoles: holes });
      return { value: bytesRead, isComplete: bytesRead === into.length && !(found.hasHoles as boolean), hasData: bytesRead > 0 };
    });
    if (found.hasHoles) onHoles?.();
    this.fs.metrics?.transferred('READ', length);
    return length;
  }

  /** True when its entry is found, or this client keeps it open without one. */
  private async isKnownToExist(): Promise<boolean> {
    const open = this.fs.openInodes.find(this.oid);
    const isKept = async (): Promise<boolean> => (await open?.locate(this.fs)) !== undefined || this.fs.orphans.owns(this.oid);
    if (open && (await dfsCall('stat', this.path, isKept))) return true;
    return (await unless(['ENOENT'], this.stat())) !== undefined;
  }

  /** For a modification that begins with a read, which may be the first request in a new generation. */
  private async modify(syscall: string, run: (options: { readonly signal?: AbortSignal }) => Promise<void>): Promise<void> {
    const { generation: signal } = this;
    try {
      await dfsCall(syscall, this.path, () => run(signal ? { signal } : {}));
      this.reader.written();
    } catch (error) {
      this.requireWrite(syscall);
      throw error;
    }
  }

  private requireRead(): void {
    if (this.access === 'w') throw new DfsError('EPERM', 'read', this.path, 'opened for writing only');
  }

  private requireWrite(syscall: string): void {
    this.fs.requireWritable(syscall, this.path);
    if (this.access === 'r') throw new DfsError('EPERM', syscall, this.path, 'opened for reading only');
    if (this.generation?.aborted) throw new RolledBack(syscall, this.path);
  }

  private requireWriteOf(data: Uint8Array): void {
    this.requireWrite('write');
    if (!isUint8Array(data)) throw new DfsError('EINVAL', 'write', this.path, 'the data must be a Uint8Array');
  }

  /** `BigInt` alone would take an empty string or `false` for 0, and a truncate would empty the file. */
  private checkedOffset(syscall: string, value: Offset): bigint {
    if ((typeof value === 'bigint' || Number.isInteger(value)) && value >= 0) return BigInt(value);
    throw new DfsError('EINVAL', syscall, this.path, `invalid offset or length "${String(value)}"; expected a non-negative integer`);
  }

  private ranges(syscall: string, ranges: readonly FileRange[]): Recx[] {
    return ranges.map(({ offset, length }) => this.range(syscall, offset, this.checkedOffset(syscall, length)));
  }

  private range(syscall: string, offset: Offset, length: bigint): { idx: bigint; nr: bigint } {
    const idx = this.checkedOffset(syscall, offset);
    if (idx + length > OFFSET_MAX) throw new DfsError('EFBIG', syscall, this.path, 'the range exceeds the maximum file size');
    return { idx, nr: length };
  }
}
