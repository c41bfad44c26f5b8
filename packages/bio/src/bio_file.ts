import { unlink } from 'node:fs/promises';

import { DaosError } from '@daos/common';

import type { BlockIo } from './block_io.js';
import { BufferPool, type BufferLease } from './buffer_pool.js';
import type { ByteRange } from './byte_ranges.js';
import type { BioDevice } from './device/device.js';
import { counted, orStopped, refuseFor } from './device/guards.js';
import { ioError } from './io_error.js';
import { BlobIo } from './kdev/blob_io.js';
import { BlobStore } from './kdev/blob_store.js';
import { isBlockDevice, openIo, type Access, type OpenIoOptions } from './open_io.js';
import { StaleDataError } from './stale_data.js';
import { BLOCK_BYTES, SUPERBLOCK_BYTES, superblockDecode, superblockEncode, type Superblock } from './superblock.js';
import { WriteQueue } from './write_queue.js';

const UNREADABLE_MAX = 256;

/** Copying more than this out of the page cache would hold up the thread longer than a hop to another costs. */
const READ_NOW_BYTES_MAX = 1024 * 1024;
/** Smallest space of a data file. */
const CAPACITY_BYTES_MIN = BLOCK_BYTES;
const CLOSED = 'the file is closed';

export interface BioFileOptions {
  /** The device that the file lies on: it counts what fails, and what is asked while it does not serve fails. */
  readonly device?: BioDevice | undefined;
  /** Where leased buffers come from. Default: the thread's pool. */
  readonly pool?: BufferPool | undefined;
}

export interface BioFileOpenOptions extends BioFileOptions {
  /** How bytes travel. Default: the fastest that this system has. */
  readonly access?: Access | undefined;
  /** Past the page cache. Default: block devices only. */
  readonly direct?: boolean | undefined;
}

/** Bytes to be read, and where they go. */
export interface ReadRange {
  readonly offset: number;
  readonly into: Uint8Array;
}

/**
 * The data of one target in a file or block device. Offsets count from the first byte behind the superblock, so block
 * n of the allocator starts at n * 4096. A write starts on a block and owns its last block to the end (the rest is
 * zeroed). Reads see all earlier writes of this object, durable or not.
 */
export class BioFile {
  /** The latest ranges whose reads have failed. */
  private readonly unreadable: { readonly offset: number; readonly end: number }[] = [];
  private readonly queue: WriteQueue;
  private readonly device: BioDevice | undefined;
  private readonly pool: BufferPool;
  /** For errors. */
  private readonly writing: string;
  private readonly reading: string;
  private capacity: number;
  private closed = false;
  /** Reads and allocations that may be at the device. */
  private callsUnderWay = 0;
  private callsEnded: (() => void) | undefined;

  private constructor(
    private readonly io: BlockIo,
    /** As it was last queued: it may not be durable yet. */
    private superblock: Superblock,
    options: BioFileOptions,
  ) {
    this.capacity = superblock.capacityBytes;
    this.device = options.device;
    this.writing = `write to ${io.path}`;
    this.reading = `read of ${io.path}`;
    this.pool = options.pool ?? BufferPool.ofThread();
    this.queue = new WriteQueue(io, options.device);
  }

  /**
   * Makes a new file with space for `bytes` bytes (rounded down to blocks), sparse, and its superblock durable.
   * A block device is taken over, whatever it holds. DER_EXIST when the path exists as a regular file, DER_INVAL for less
   * than a block, DER_NOSPACE for more than a device has.
   */
  static async create(path: string, bytes: number, options: BioFileOpenOptions = {}): Promise<BioFile> {
    const io = await openData(path, { create: true, access: options.access, direct: options.direct }).catch((error: unknown) => {
      throw ioError(error, `create ${path}`);
    });
    try {
      return await BioFile.createOn(io, bytes, options);
    } catch (error) {
      await io.close();
      // a device stays where it is
      if (!isBlockDevice(path)) await unlink(path).catch(() => undefined);
      throw error;
    }
  }

  /** Opens a data file. DER_NONEXIST, DER_DF_INCOMPT (unknown format), DER_DF_INVAL (damaged or cut short). */
  static async open(path: string, options: BioFileOpenOptions = {}): Promise<BioFile> {
    const io = await openData(path, { create: false, access: options.access, direct: options.direct }).catch((error: unknown) => {
      throw ioError(error, `open ${path}`);
    });
    try {
      return await BioFile.openOn(io, options);
    } catch (error) {
      await io.close();
      throw error;
    }
  }

  /** `create` on a device that is already open. */
  static async createOn(io: BlockIo, bytes: number, options: BioFileOptions = {}): Promise<BioFile> {
    const capacityBytes = Math.floor(bytes / BLOCK_BYTES) * BLOCK_BYTES;
    if (!Number.isSafeInteger(capacityBytes) || capacityBytes < CAPACITY_BYTES_MIN) {
      throw new DaosError('INVAL', `invalid data file size ${bytes}: ${io.path}`);
    }
    refuseFor(options.device, `create ${io.path}`);
    try {
      await resizeFor(io, capacityBytes);
      const superblock = superblockEncode({ capacityBytes, generation: 0 });
      await io.write([{ offset: 0, buffers: [superblock], length: superblock.length }], true);
    } catch (error) {
      throw counted(options.device, 'write', ioError(error, `create ${io.path}`));
    }
    return new BioFile(io, { capacityBytes, generation: 0 }, options);
  }

  /** `open` on a device that is already open. */
  static async openOn(io: BlockIo, options: BioFileOptions = {}): Promise<BioFile> {
    const block = Buffer.alloc(SUPERBLOCK_BYTES);
    refuseFor(options.device, `open ${io.path}`);
    try {
      const length = await io.read(0, block);
      const { capacityBytes, generation } = superblockDecode(block.subarray(0, length), io.path);
      const size = await io.size();
      if (size < SUPERBLOCK_BYTES + capacityBytes) {
        throw new StaleDataError(
          `${io.path} has ${size} bytes, its superblock says ${SUPERBLOCK_BYTES + capacityBytes}: put back the whole file`,
        );
      }
      return new BioFile(io, { capacityBytes, generation }, options);
    } catch (error) {
      throw counted(options.device, 'read', ioError(error, `open ${io.path}`));
    }
  }

  /** Space for data in bytes, a multiple of 4096. */
  get capacityBytes(): number {
    return this.capacity;
  }

  /** The last one that was passed to `flushWithGeneration`: 0 before the first, undefined when it is damaged. */
  get generation(): number | undefined {
    return this.superblock.generation;
  }

  /**
   * Durably extends the space for data to `bytes` (rounded down to blocks), beside other I/O; does nothing if it is that large already. One
   * call at a time. After a crash the file opens with the old or the new capacity. DER_NOSPACE for more than a device has, DER_NVME_IO.
   */
  async grow(bytes: number): Promise<void> {
    const { io } = this;
    const capacityBytes = Math.floor(bytes / BLOCK_BYTES) * BLOCK_BYTES;
    if (capacityBytes <= this.capacity) return;
    if (this.closed) throw this.invalid('grow', 0, capacityBytes, CLOSED);
    refuseFor(this.device, `grow ${io.path}`);
    await resizeFor(io, capacityBytes).catch((error: unknown) => {
      throw ioError(error, `grow ${io.path}`);
    });
    // the new length has to be durable before the superblock relies on it; the superblock's fields lie in one sector
    for (const recorded of [this.capacity, capacityBytes]) {
      if (this.closed) throw this.invalid('grow', 0, capacityBytes, CLOSED);
      await this.flushWith({ capacityBytes: recorded });
    }
    this.capacity = capacityBytes;
  }

  /**
   * Writes the buffers back to back from `offset` (a multiple of 4096). Resolves when they are with the operating
   * system; `flush` makes them durable. The buffers must not change before the promise settles. Writes of one tick
   * (with the flush that follows) travel together, and fail together. Throws DER_INVAL for a range outside the file,
   * DER_NVME_IO, DER_NOSPACE (file system full), DER_OVERLOAD_RETRY (too much queued).
   */
  write(offset: number, data: readonly Uint8Array[]): Promise<void> {
    let length = 0;
    for (const buffer of data) length += buffer.length;
    const refusal = this.refuse(offset, length) ?? (offset % BLOCK_BYTES === 0 ? undefined : 'not block-aligned');
    if (refusal !== undefined) return Promise.reject(this.invalid('write', offset, length, refusal));
    const broken = this.device?.refusal(this.writing);
    if (broken) return Promise.reject(broken);
    return this.queue.write(SUPERBLOCK_BYTES + offset, data);
  }

  /**
   * True when a write of this range cannot fail with DER_NOSPACE by itself: its blocks were had from the file system
   * (with a first write nearby), or the file is a device. A file system that copies on write may break that promise.
   */
  isAllocated(offset: number, length: number): boolean {
    return this.io.isAllocated?.(SUPERBLOCK_BYTES + offset, Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES) ?? true;
  }

  /** Tries to make `isAllocated` true for a range. Never rejects: a write there reports what is wrong. */
  async allocate(offset: number, length: number): Promise<void> {
    if (this.refuse(offset, length) !== undefined) return;
    const allocated = this.held(async () => this.io.allocate?.(SUPERBLOCK_BYTES + offset, Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES));
    await (this.device ? orStopped(this.device, allocated) : allocated);
  }

  /** Ranges that were allocated ahead of writes, and may be unused. */
  preallocated(): ByteRange[] {
    return (this.io.preallocated?.() ?? []).map(({ start, end }) => ({ start: start - SUPERBLOCK_BYTES, end: end - SUPERBLOCK_BYTES }));
  }

  /** Starts to move completed writes to the device. It makes nothing durable, but shortens the next `flush`. */
  startWriteback(): void {
    if (!this.closed) this.io.startWriteback?.();
  }

  /** Bytes that the file occupies in its file system; 0 when the backend cannot tell. */
  allocatedBytes(): number {
    return this.io.allocatedBytes?.() ?? 0;
  }

  /**
   * Returns the blocks of an unused range to the file system; a later write there is safe at once. One call at a time. False when the
   * backend or the file system cannot do that. DER_INVAL for a range outside the file, DER_NVME_IO.
   */
  async trim(offset: number, length: number): Promise<boolean> {
    const refusal = this.refuse(offset, length);
    if (refusal !== undefined) throw this.invalid('trim', offset, length, refusal);
    refuseFor(this.device, `trim ${this.io.path}`);
    try {
      return (await this.io.punchHole?.(SUPERBLOCK_BYTES + offset, length)) ?? false;
    } catch (error) {
      throw ioError(error, `trim ${this.io.path}`);
    }
  }

  /**
   * Resolves when every write called before is durable. Calls that overlap share a flush. After a flush has failed
   * all writes and flushes fail with its error: the device may have dropped any of them.
   */
  flush(): Promise<void> {
    if (this.closed) return Promise.reject(this.invalid('flush', 0, 0, CLOSED));
    const broken = this.device?.refusal(`flush of ${this.io.path}`);
    if (broken) return Promise.reject(broken);
    return this.queue.flush();
  }

  /** As `flush`, which also stores a positive integer below 2^48 in the superblock. It tells the file from its older copies. */
  flushWithGeneration(generation: number): Promise<void> {
    return this.flushWith({ generation });
  }

  /**
   * Bytes from `offset`, into `into` when given (its first `length` bytes are then returned as a view). Without `into`
   * a buffer is allocated, which the collector has to take back: on hot paths give one, or lease it (`readLease`).
   * Throws DER_INVAL for a range outside the file, DER_NVME_IO, also for what a failed flush may have lost.
   */
  async read(offset: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    const now = length <= READ_NOW_BYTES_MAX ? this.readNow(offset, length, into) : undefined;
    if (now) return now;
    const target = this.readTarget(offset, length, into) ?? Buffer.allocUnsafeSlow(length);
    await this.readAll([{ offset, into: target }]);
    return target;
  }

  /**
   * `read` without waiting: undefined when the bytes would have to come from the device. A read of a few KiB that is
   * cached costs a tenth of the asynchronous one: try this first.
   */
  readNow(offset: number, length: number, into?: Uint8Array): Uint8Array | undefined {
    const target = this.readTarget(offset, length, into) ?? Buffer.allocUnsafe(length);
    return this.fillNow(offset, target) ? target : undefined;
  }

  /**
   * `read` into a buffer of the pool. The caller owns the lease and releases it once, when nothing refers to its bytes
   * any more. Waits while the pool is exhausted. Throws also DER_NOMEM (more than the pool can hold), DER_NO_HDL when the
   * file was closed in the meantime.
   */
  async readLease(offset: number, length: number): Promise<BufferLease> {
    this.checkRead(offset, length);
    const lease = await this.pool.take(length);
    try {
      // not what it was when this began to wait
      this.checkRead(offset, length);
      if (length > READ_NOW_BYTES_MAX || !this.fillNow(offset, lease.bytes)) await this.readAll([{ offset, into: lease.bytes }]);
    } catch (error) {
      lease.release();
      throw error;
    }
    return lease;
  }

  /** As `readLease`, but it never waits for a buffer: undefined when the pool is exhausted. */
  async tryReadLease(offset: number, length: number): Promise<BufferLease | undefined> {
    const lease = this.pool.tryTake(length);
    if (!lease) return undefined;
    try {
      await this.read(offset, length, lease.bytes);
    } catch (error) {
      lease.release();
      throw error;
    }
    return lease;
  }

  /** `readLease` without waiting, neither for the device nor for a buffer: undefined then. */
  readLeaseNow(offset: number, length: number): BufferLease | undefined {
    this.checkRead(offset, length);
    const lease = this.pool.tryTake(length);
    if (!lease) return undefined;
    try {
      if (this.fillNow(offset, lease.bytes)) return lease;
    } catch (error) {
      lease.release();
      throw error;
    }
    lease.release();
    return undefined;
  }

  /**
   * Reads several ranges side by side; each buffer is filled. What fails is counted once, however many ranges fail.
   * Throws as `read`.
   */
  async readMany(ranges: readonly ReadRange[]): Promise<void> {
    for (const { offset, into } of ranges) this.checkRead(offset, into.length);
    const rest = ranges.filter(({ offset, into }) => into.length > READ_NOW_BYTES_MAX || !this.fillNow(offset, into));
    if (rest.length > 0) await this.readAll(rest);
  }

  /**
   * The refusal that a write of `bytes` bytes would get if it were called now; undefined when it would be queued.
   * DER_OVERLOAD_RETRY, DER_NVME_IO (device or an earlier flush), DER_NO_HDL (closed).
   */
  canQueue(bytes: number): DaosError | undefined {
    if (this.closed) return this.invalid('write', 0, bytes, CLOSED);
    return this.device?.refusal(this.writing) ?? this.queue.refusal(bytes);
  }

  /**
   * Waits for what is queued and for reads at the device, then closes. Does not flush. On a device that serves no more
   * it waits for nothing: the descriptor stays open until what is under way has ended.
   */
  async close(): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    const isQuiet = this.queue.isIdle && this.callsUnderWay === 0;
    const released = this.release();
    await (isQuiet || !this.device ? released : orStopped(this.device, released));
  }

  private async flushWith(change: Partial<Superblock>): Promise<void> {
    const refusal = this.canQueue(SUPERBLOCK_BYTES);
    if (refusal) throw refusal;
    const superblock = { ...this.superblock, ...change };
    const block = superblockEncode(superblock);
    this.superblock = superblock;
    await Promise.all([this.queue.write(0, [block]), this.queue.flush()]);
  }

  private async release(): Promise<void> {
    await this.queue.idle();
    // a read that still holds the descriptor would get the bytes of the file that has its number next
    if (this.callsUnderWay > 0) await new Promise<void>((resolve) => (this.callsEnded = resolve));
    this.queue.close();
    await this.io.close();
  }

  /** Checks a read and returns where it goes when the caller gave a place. */
  private readTarget(offset: number, length: number, into: Uint8Array | undefined): Uint8Array | undefined {
    this.checkRead(offset, length);
    if (into && into.length < length) throw new DaosError('TRUNC', `cannot read ${length} bytes into a buffer of ${into.length} bytes`);
    return into?.subarray(0, length);
  }

  private checkRead(offset: number, length: number): void {
    const refusal = this.refuse(offset, length);
    if (refusal !== undefined) throw this.invalid('read', offset, length, refusal);
    if (this.device) refuseFor(this.device, this.reading);
    const loss = this.queue.lossOf(SUPERBLOCK_BYTES + offset, length);
    if (loss)
      throw new DaosError('NVME_IO', `${length} bytes at ${offset} of ${this.io.path} may be lost: ${loss.detail}`, { cause: loss });
  }

  /** Whether all bytes could be had at once. */
  private fillNow(offset: number, into: Uint8Array): boolean {
    switch (this.queue.peek(SUPERBLOCK_BYTES + offset, into)) {
      case 'served':
        return true;
      case 'wait':
        return false;
      case 'none':
        try {
          return this.io.readNow(SUPERBLOCK_BYTES + offset, into) === into.length;
        } catch (error) {
          throw this.countedOnce({ offset, into }, this.readError(error, offset, into.length));
        }
    }
  }

  private readAll(ranges: readonly ReadRange[]): Promise<void> {
    return this.held(() => this.readRanges(ranges));
  }

  /** Keeps the descriptor open during a call that does not go through the queue. */
  private async held(call: () => Promise<void>): Promise<void> {
    this.callsUnderWay++;
    try {
      await call();
    } finally {
      this.callsUnderWay--;
      if (this.callsUnderWay === 0) this.callsEnded?.();
    }
  }

  private async readRanges(ranges: readonly ReadRange[]): Promise<void> {
    const waits: Promise<void>[] = [];
    const rest = ranges.filter((range) => !this.fillFromQueue(range, waits));
    if (waits.length > 0) {
      await Promise.all(waits);
      for (const { offset, into } of rest) this.checkRead(offset, into.length);
    }
    // the time that writes took is not the reads' own
    const token = this.device?.ioStarted();
    const results = await Promise.allSettled(rest.map((range) => this.readOne(range)));
    if (token !== undefined) this.device?.ioEnded(token);
    for (const [i, result] of results.entries())
      if (result.status === 'rejected') throw this.countedOnce(rest[i] as ReadRange, result.reason as DaosError);
  }

  /** Retries and scrubs read a bad block again and again, which must not make its device faulty. */
  private countedOnce({ offset, into }: ReadRange, error: DaosError): DaosError {
    const [unreadable, end] = [this.unreadable, offset + into.length];
    if (unreadable.some((range) => range.offset < end && offset < range.end)) return error;
    if (error.der === 'NVME_IO' && unreadable.push({ offset, end }) > UNREADABLE_MAX) unreadable.shift();
    return counted(this.device, 'read', error);
  }

  /** Whether a queued write holds all bytes of a range. Adds to `waits` the end of those that hold a part each. */
  private fillFromQueue({ offset, into }: ReadRange, waits: Promise<void>[]): boolean {
    const queued = this.queue.peek(SUPERBLOCK_BYTES + offset, into);
    if (queued === 'wait') waits.push(this.queue.writesEnded(SUPERBLOCK_BYTES + offset, into.length));
    return queued === 'served';
  }

  private async readOne({ offset, into }: ReadRange): Promise<void> {
    let done: number;
    try {
      done = await this.io.read(SUPERBLOCK_BYTES + offset, into);
    } catch (error) {
      throw this.readError(error, offset, into.length);
    }
    if (done < into.length) {
      throw new DaosError('NVME_IO', `short read of ${this.io.path} at offset ${offset}: ${into.length - done} bytes are missing`);
    }
  }

  private readError(error: unknown, offset: number, length: number): DaosError {
    return ioError(error, `read ${length} bytes at ${offset} of ${this.io.path}`);
  }

  private refuse(offset: number, length: number): string | undefined {
    if (this.closed) return CLOSED;
    const inside = Number.isInteger(offset) && offset >= 0 && length >= 0 && offset + length <= this.capacity;
    return inside ? undefined : `outside its ${this.capacityBytes} bytes`;
  }

  private invalid(what: string, offset: number, length: number, why: string): DaosError {
    return new DaosError(this.closed ? 'NO_HDL' : 'INVAL', `${what} of ${length} bytes at ${offset} of ${this.io.path}: ${why}`);
  }
}

/** A path in the directory of a blob store names a blob. */
function openData(path: string, options: OpenIoOptions): Promise<BlockIo> {
  const store = BlobStore.around(path);
  return store ? BlobIo.open(store, path, options) : openIo(path, options);
}

/** DER_NOSPACE when the device is too small. */
async function resizeFor(io: BlockIo, capacityBytes: number): Promise<void> {
  const needed = SUPERBLOCK_BYTES + capacityBytes;
  await io.resize(needed);
  const size = await io.size();
  if (size < needed) throw new DaosError('NOSPACE', `${io.path} has ${size} bytes, not ${needed}`);
}
