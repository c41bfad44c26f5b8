import { DaosError } from '@daos/common';

import type { BlockIo, WriteRun } from './block_io.js';
import type { BioDevice } from './device/device.js';
import { ioError } from './io_error.js';
import { BLOCK_BYTES } from './superblock.js';
import { Unflushed } from './unflushed.js';

/** Writes that add up to this start with their tick: sharing the trip of a flush that comes later would gain nothing. */
const LARGE_BYTES = 256 * 1024;
/** Batches at the device at once: writes go on beside a flush, and the data of one flush never waits for many others. */
const BATCHES_MAX = 4;
/** Bytes of a batch that more are gathered behind: while it is flushed, those are written. */
const BATCH_BYTES = 4 * 1024 * 1024;
/** Bytes that may be queued or at the device before writes are refused. */
export const QUEUED_BYTES_MAX = 512 * 1024 * 1024;

const ZEROS = new Uint8Array(BLOCK_BYTES);

interface QueuedWrite extends Waiter {
  /** Counts the writes of the queue. */
  readonly number: number;
  readonly offset: number;
  /** With the padding to whole blocks. */
  readonly end: number;
  readonly length: number;
  readonly buffers: readonly Uint8Array[];
  /** Readers that wait for its end, good or bad. */
  readonly watchers: (() => void)[];
}

interface Waiter {
  resolve(): void;
  reject(error: Error): void;
}

/** Wants the writes up to a number durable. */
interface Flusher extends Waiter {
  readonly after: number;
}

/** Work handed to the device as one call. */
class Batch {
  readonly writes: QueuedWrite[] = [];
  /** Those who wait for the flush that ends it; none: it has no flush. */
  flushers: readonly Flusher[] = [];
  /** Its flush covers, besides its own writes, those with a lower number. */
  covers = 0;
  bytes = 0;
  private low = Infinity;
  private high = 0;

  /** Number of the first write; infinite without writes. */
  get first(): number {
    return this.writes[0]?.number ?? Infinity;
  }

  add(write: QueuedWrite): void {
    this.writes.push(write);
    this.bytes += write.length;
    this.low = Math.min(this.low, write.offset);
    this.high = Math.max(this.high, write.end);
  }

  /** Small writes that nobody wanted durable when they started. */
  get isSmallAhead(): boolean {
    return this.flushers.length === 0 && this.bytes < LARGE_BYTES;
  }

  /** Keeps the first writes up to `BATCH_BYTES`, and returns the others. */
  cutOff(): Batch {
    const rest = new Batch();
    if (this.bytes < BATCH_BYTES) return rest;
    const writes = this.writes.splice(0);
    this.bytes = 0;
    this.low = Infinity;
    this.high = 0;
    for (const write of writes) (this.bytes < BATCH_BYTES ? this : rest).add(write);
    return rest;
  }

  /** The last write that touches bytes from `offset` to `end`. */
  newestOver(offset: number, end: number): QueuedWrite | undefined {
    if (offset >= this.high || end <= this.low) return undefined;
    return this.writes.findLast((write) => offset < write.end && end > write.offset);
  }

  overlaps(other: Batch): boolean {
    return other.writes.some((write) => this.newestOver(write.offset, write.end) !== undefined);
  }
}

/**
 * Gathers writes and flushes into batches. A batch is one call to the device, however many writes and flushes it
 * serves; contiguous writes become one system call. One flush is at the device at a time, so that its failure is known
 * before another one answers, and everything gathered meanwhile shares the next. Large writes do not wait for it: they
 * go ahead in batches of their own, and a flush that needs them starts when they have ended. Neither do small ones that
 * nobody wants durable, one batch of them at a time.
 */
export class WriteQueue {
  private current = new Batch();
  /** Those who wait for a flush that has not started, in the order of what they need. */
  private flushers: Flusher[] = [];
  /** At the device. No two of them have a write to the same place. */
  private readonly active = new Set<Batch>();
  /** The one that ends with a flush. */
  private flushing: Batch | undefined;
  private lastNumber = 0;
  /** Of `current` and `active`. */
  private bytes = 0;
  private scheduled: 'no' | 'later' | 'soon' = 'no';
  private idleWaiters: (() => void)[] = [];
  /** A failed flush loses written data without telling which: nothing may be acknowledged after it. */
  private failure: DaosError | undefined;
  private readonly unflushed = new Unflushed();
  /** For errors. */
  private readonly writing: string;
  private readonly stopWatching: (() => void) | undefined;

  /** `device` counts what goes wrong, once per batch, and ends those who wait when it serves no more. */
  constructor(
    private readonly io: BlockIo,
    private readonly device?: BioDevice,
  ) {
    this.writing = `write to ${io.path}`;
    this.stopWatching = device?.onStop(() => this.refuseAll(device));
  }

  /** The error of a write of so many bytes that would be queued now: that of the failed flush, DER_OVERLOAD_RETRY. */
  refusal(bytes: number): DaosError | undefined {
    if (this.failure) return this.failure;
    if (this.bytes + bytes <= QUEUED_BYTES_MAX) return undefined;
    return new DaosError('OVERLOAD_RETRY', `a write of ${bytes} bytes: ${this.bytes} bytes are already queued for ${this.io.path}`);
  }

  /** The error of the flush that may have lost what was written to a range; what is read there may be older. */
  lossOf(offset: number, length: number): DaosError | undefined {
    return this.failure && this.unflushed.overlaps(offset, offset + length) ? this.failure : undefined;
  }

  /** Resolves when the bytes are with the operating system. They must not change before. */
  write(offset: number, buffers: readonly Uint8Array[]): Promise<void> {
    let length = 0;
    for (const buffer of buffers) length += buffer.length;
    const refusal = this.refusal(length);
    if (refusal) return Promise.reject(refusal);
    const end = offset + Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;
    this.bytes += length;
    return new Promise<void>((resolve, reject) => {
      this.current.add({ number: ++this.lastNumber, offset, end, length, buffers, resolve, reject, watchers: [] });
      this.schedule(length >= LARGE_BYTES ? 'soon' : 'later');
    });
  }

  /** Resolves when all that was written before this call is durable. */
  flush(): Promise<void> {
    if (this.failure) return Promise.reject(this.failure);
    return new Promise<void>((resolve, reject) => {
      this.flushers.push({ after: this.lastNumber, resolve, reject });
      this.schedule('soon');
    });
  }

  /**
   * Bytes of a range that is on its way to the device: copied from memory when one write holds it all, 'wait' when
   * several do (`writesEnded`), 'none' when no write touches it.
   */
  peek(offset: number, into: Uint8Array): 'served' | 'wait' | 'none' {
    const end = offset + into.length;
    const found = this.newestOver(offset, end);
    if (!found) return 'none';
    if (offset < found.offset || end > found.end) return 'wait';
    copyRange(found, offset - found.offset, into);
    return 'served';
  }

  /** Resolves when the writes that now touch a range have ended, well or not; later ones are not waited for. */
  async writesEnded(offset: number, length: number): Promise<void> {
    const end = offset + length;
    const found = [this.current, ...this.active].flatMap(({ writes }) =>
      writes.filter((write) => offset < write.end && end > write.offset),
    );
    await Promise.all(found.map((write) => new Promise<void>((resolve) => write.watchers.push(resolve))));
  }

  get isIdle(): boolean {
    return this.active.size === 0 && this.current.writes.length === 0 && this.flushers.length === 0;
  }

  /** Resolves when nothing is queued or at the device any more, failed or not. */
  async idle(): Promise<void> {
    if (!this.isIdle) await new Promise<void>((resolve) => this.idleWaiters.push(resolve));
  }

  /** The device is not listened to any more. */
  close(): void {
    this.stopWatching?.();
  }

  private newestOver(offset: number, end: number): QueuedWrite | undefined {
    const queued = this.current.newestOver(offset, end);
    if (queued) return queued;
    for (const batch of this.active) {
      const found = batch.newestOver(offset, end);
      if (found) return found;
    }
    return undefined;
  }

  /** Small writes alone wait for the end of the tick, so that a flush that follows shares their trip. */
  private schedule(urgency: 'later' | 'soon'): void {
    if (this.scheduled === 'soon' || this.scheduled === urgency) return;
    if (this.active.size > 0 && !this.mayFlush() && !this.mayGoAhead()) return;
    this.scheduled = urgency;
    if (urgency === 'soon') queueMicrotask(this.start);
    else setImmediate(this.start);
  }

  private readonly start = (): void => {
    this.scheduled = 'no';
    for (let batch = this.take(); batch; batch = this.take()) this.send(batch);
    this.tellIdle();
  };

  private send(batch: Batch): void {
    const refusal = this.device?.refusal(this.writing);
    if (refusal) {
      this.finish(batch, refusal);
      return;
    }
    if (batch.flushers.length > 0) {
      this.flushing = batch;
      batch.covers = Math.min(this.firstActive(), this.current.first, this.lastNumber + 1);
    }
    this.active.add(batch);
    const token = this.device?.ioStarted();
    this.io.write(toRuns(batch.writes), batch.flushers.length > 0).then(
      () => this.answered(batch, token, undefined),
      (error: unknown) => this.answered(batch, token, ioError(error, this.writing)),
    );
  }

  /** The next batch, if one can start now. */
  private take(): Batch | undefined {
    const { current } = this;
    if (current.writes.length === 0 && this.flushers.length === 0) return undefined;
    if (this.mayFlush()) {
      // when many bytes are gathered behind what it needs, it starts without them, and they go on beside it
      const needsNothing = (this.flushers[0] as Flusher).after < current.first && current.writes.length > 0;
      const batch = this.active.size > 0 || (needsNothing && current.bytes >= LARGE_BYTES) ? new Batch() : this.takeGathered();
      this.takeFlushers(batch);
      return batch;
    }
    const isAlone = this.active.size === 0 && current.writes.length > 0;
    return isAlone || (this.active.size > 0 && this.mayGoAhead()) ? this.takeGathered() : undefined;
  }

  private takeGathered(): Batch {
    const { current } = this;
    this.current = current.cutOff();
    return current;
  }

  /** Those whose writes have all ended, or are in the batch. */
  private takeFlushers(batch: Batch): void {
    const next = Math.min(this.current.first, this.firstActive());
    const count = this.flushers.findIndex(({ after }) => after >= next);
    batch.flushers = this.flushers.splice(0, count < 0 ? this.flushers.length : count);
  }

  /** Whether a flush can start: of what has ended, or with what is gathered when nothing is at the device. */
  private mayFlush(): boolean {
    const [next] = this.flushers;
    if (!next || this.flushing) return false;
    return this.active.size === 0 || (this.active.size < BATCHES_MAX && next.after < Math.min(this.current.first, this.firstActive()));
  }

  /** Whether what is gathered starts beside what is at the device. */
  private mayGoAhead(): boolean {
    const { current, active } = this;
    if (active.size >= BATCHES_MAX || current.writes.length === 0) return false;
    const isSmall = current.bytes < LARGE_BYTES;
    if (isSmall && this.isFlushWanted()) return false;
    for (const batch of active) if ((isSmall && batch.isSmallAhead) || batch.overlaps(current)) return false;
    return true;
  }

  /** Whether somebody wants any of what is gathered durable. */
  private isFlushWanted(): boolean {
    const last = this.flushers.at(-1);
    return last !== undefined && last.after >= this.current.first;
  }

  /** Number of the first write at the device. */
  private firstActive(): number {
    let first = Infinity;
    for (const batch of this.active) first = Math.min(first, batch.first);
    return first;
  }

  private answered(batch: Batch, token: number | undefined, error: DaosError | undefined): void {
    if (token !== undefined) this.device?.ioEnded(token);
    this.active.delete(batch);
    if (this.flushing === batch) this.flushing = undefined;
    if (error && isFlushFailure(error)) this.failure = error;
    if (!error && batch.flushers.length > 0) this.unflushed.flushed(batch.covers);
    else for (const write of batch.writes) this.unflushed.add(write);
    if (error?.der === 'NVME_IO') this.device?.mediaError('write', error.detail);
    this.finish(batch, this.failure ?? error);
    this.start();
  }

  private tellIdle(): void {
    if (this.isIdle) for (const resolve of this.idleWaiters.splice(0)) resolve();
  }

  private finish(batch: Batch, error: DaosError | undefined): void {
    this.bytes -= batch.bytes;
    settle(batch, error);
    if (this.failure) this.refuseQueued(this.failure);
    else if (error) this.refuseFlushers(batch.first, error);
  }

  /** Ends those who want bytes durable that were not written. */
  private refuseFlushers(firstLost: number, error: DaosError): void {
    const refused = this.flushers.filter(({ after }) => after >= firstLost);
    this.flushers = this.flushers.filter(({ after }) => after < firstLost);
    settleWaiters(refused, error);
  }

  /** Ends those who wait for what has not started. */
  private refuseQueued(error: DaosError): void {
    const batch = this.current;
    this.current = new Batch();
    this.bytes -= batch.bytes;
    settle(batch, error);
    settleWaiters(this.flushers.splice(0), error);
  }

  /**
   * Ends all who wait, also for what is at the device, which may never answer. What it still takes of their bytes
   * reaches places that nothing refers to.
   */
  private refuseAll(device: BioDevice): void {
    const error = device.refusal(this.writing);
    if (!error) return;
    for (const batch of this.active) settle(batch, error);
    this.refuseQueued(error);
    this.tellIdle();
  }
}

/** Ends those who wait for a batch. Once: a promise that is settled stays so. */
function settle(batch: Batch, error: DaosError | undefined): void {
  settleWaiters(batch.writes, error);
  for (const { watchers } of batch.writes) for (const ended of watchers) ended();
  settleWaiters(batch.flushers, error);
}

function settleWaiters(waiters: readonly Waiter[], error: DaosError | undefined): void {
  for (const waiter of waiters) {
    if (error) waiter.reject(error);
    else waiter.resolve();
  }
}

/** The system may have dropped dirty pages, not only refused new ones. */
function isFlushFailure(error: DaosError): boolean {
  return (error.cause as { syscall?: string } | undefined)?.syscall === 'fdatasync';
}

/** Orders writes by place and joins neighbours; each is filled up to whole blocks, so that no block is read first. */
function toRuns(writes: readonly QueuedWrite[]): WriteRun[] {
  const runs: { offset: number; length: number; buffers: Uint8Array[] }[] = [];
  for (const write of sorted(writes)) {
    let run = runs.at(-1);
    if (!run || run.offset + run.length !== write.offset) {
      run = { offset: write.offset, length: 0, buffers: [] };
      runs.push(run);
    }
    for (const buffer of write.buffers) if (buffer.length > 0) run.buffers.push(buffer);
    const padding = write.end - write.offset - write.length;
    if (padding > 0) run.buffers.push(ZEROS.subarray(0, padding));
    run.length += write.end - write.offset;
  }
  return runs;
}

/** In order of place; in order of call when any two overlap, so that the later one wins. */
function sorted(writes: readonly QueuedWrite[]): readonly QueuedWrite[] {
  if (isAscending(writes)) return writes;
  const ordered = writes.toSorted((x, y) => x.offset - y.offset);
  return isAscending(ordered) ? ordered : writes;
}

function isAscending(writes: readonly QueuedWrite[]): boolean {
  return writes.every((write, i) => i === 0 || write.offset >= (writes[i - 1] as QueuedWrite).end);
}

function copyRange(write: QueuedWrite, from: number, into: Uint8Array): void {
  let skip = from;
  let filled = 0;
  for (const buffer of write.buffers) {
    if (filled === into.length) return;
    if (skip >= buffer.length) {
      skip -= buffer.length;
      continue;
    }
    const part = buffer.subarray(skip, skip + into.length - filled);
    into.set(part, filled);
    filled += part.length;
    skip = 0;
  }
  into.fill(0, filled);
}
