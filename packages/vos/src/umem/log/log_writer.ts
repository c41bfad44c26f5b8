import { performance } from 'node:perf_hooks';

import type { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import { asIndexFailure, type IndexFailure } from '../failure.js';
import { Batch } from './batch.js';
import { LogBuffer } from './log_buffer.js';
import type { LogPosition } from './log_position.js';
import { sequenceAfter, sequenceDistance } from './sequence.js';
import type { LogWriteListener } from '../umem_event.js';
import { BYTES_FIRST, type Wal } from './wal.js';

/** A batch on its way to the disk. */
interface Flush {
  readonly batch: Batch;
  readonly sequence: number;
  readonly payloadBytes: number;
  readonly startMs: number;
  readonly queued: number;
  /** What its record says is durable. */
  readonly durable: number;
  /** Writes that are not done: the record, and the data that it depends on. */
  writesLeft: number;
  error: IndexFailure | undefined;
}

/**
 * A file that gets blocks while its own records are flushed holds them up by milliseconds each time. So the file that is not
 * written gets them: so many times what the other holds, rounded up to a power of two, up to a limit.
 */
const GROWTH = 4;

interface SealWaiter {
  readonly sequence: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export interface LogWriterHooks {
  /** A batch was acknowledged: there may be a flush to spare for the next one. */
  onAcknowledged(): void;
  /** A record is written. */
  readonly onWritten: LogWriteListener | undefined;
  /** Nothing can be acknowledged any more. */
  onFailure(error: IndexFailure): void;
}

/**
 * Writes batches to the two log files. Several may be on their way at a time and reach the disk in any order; they are
 * acknowledged in theirs: a record counts only when all before it are durable.
 */
export class LogWriter {
  /** In order of their sequence numbers. */
  private readonly flushes: Flush[] = [];
  private readonly spareBuffers: LogBuffer[] = [];
  private readonly sealWaiters: SealWaiter[] = [];
  /** The batch that was acknowledged last. */
  private acknowledged: number;
  /** Highest number that is durable with all before it. */
  private durable: number;
  /** As `durable`, as a record that is durable itself tells. */
  private sealed: number;
  /** The last record with data beside it, until it is sealed. */
  private lastWithData: number | undefined;
  /** Where a recovery would begin: the position that LMDB has. */
  private replayStart: LogPosition;
  private bytesInFlight = 0;
  /** The longest generation since the last `shrink`. */
  private peakBytes = 0;
  private last: Batch | undefined;
  private failure: IndexFailure | undefined;
  /** The file of the present generation. */
  private wal: Wal;
  private other: Wal;

  constructor(
    private readonly wals: readonly [Wal, Wal],
    private position: LogPosition,
    /** False: records are handed to the kernel, and flushed only by `sync`. */
    private readonly isDurable: boolean,
    /** Up to so many the log gets blocks ahead. */
    private readonly aheadBytesMax: number,
    private readonly hooks: LogWriterHooks,
  ) {
    this.durable = sequenceAfter(position.sequence, -1);
    this.sealed = this.durable;
    this.acknowledged = this.durable;
    this.replayStart = position;
    [this.wal, this.other] = position.generation % 2 === 0 ? wals : [wals[1], wals[0]];
    this.wal.restart();
  }

  /** Bytes in the log since the last switch. */
  get bytes(): number {
    return this.wal.bytes;
  }

  get pendingBytes(): number {
    return this.bytesInFlight;
  }

  /** Batches on their way. */
  get flushCount(): number {
    return this.flushes.length;
  }

  /** Callers that wait for them. */
  get waiters(): number {
    let waiters = 0;
    for (const { batch } of this.flushes) waiters += batch.waiters;
    return waiters;
  }

  /** True while a batch is on its way. */
  get isFlushing(): boolean {
    return this.flushes.length > 0;
  }

  /** Settles with the batch written last, and so with all before. */
  get tail(): Promise<void> {
    return this.last?.outcome ?? Promise.resolve();
  }

  /** As `tail`, for those who are not kept waiting while there is no room. */
  get tailAnswer(): Promise<void> {
    return this.last?.answer ?? Promise.resolve();
  }

  /** Tells all who wait for what is on its way that there is no room. */
  refuseWaiters(error: DaosError): void {
    for (const { batch } of this.flushes) batch.refuseWaiters(error);
  }

  newBatch(): Batch {
    return new Batch(this.spareBuffers.pop() ?? new LogBuffer());
  }

  /** False: the batch has to wait for a switch to the other file. */
  hasRoomFor({ buffer }: Batch): boolean {
    return this.wal.bytes === 0 || this.wal.hasRoomFor(buffer.recordBytes);
  }

  /** See `Wal.blocksFor`. */
  blocksFor({ buffer }: Batch): Promise<void> | undefined {
    return this.isDurable ? this.wal.blocksFor(buffer.recordBytes) : undefined;
  }

  write(batch: Batch): void {
    assert(!this.failure, 'nothing is logged after a failure');
    assert(this.hasRoomFor(batch), 'a batch is submitted only when the log has space for it');
    const { buffer, data } = batch;
    const { generation, sequence } = this.position;
    this.position = { generation, sequence: sequenceAfter(sequence, 1) };
    const { payloadBytes } = buffer;
    const startMs = performance.now();
    const queued = this.flushes.length + 1;
    const flush: Flush = {
      batch,
      sequence,
      payloadBytes,
      startMs,
      queued,
      durable: this.durable,
      writesLeft: data.length + 1,
      error: undefined,
    };
    this.last = batch;
    if (batch.hasDataFlush && this.isDurable) this.lastWithData = sequence;
    this.flushes.push(flush);
    this.bytesInFlight += payloadBytes;
    const bytes = buffer.seal({ generation, sequence, durable: this.durable });
    const { wal, bytes: at } = this;
    // A recovery without the data file could not tell that the record's data is missing.
    for (const done of data) void this.awaitWrite(flush, done, () => this.isDurable && wal.revoke(at));
    if (this.isDurable) {
      void this.awaitWrite(flush, this.wal.append(buffer.buffer, bytes));
      this.growOther();
      return;
    }
    const late = this.wal.appendNow(buffer.buffer, bytes);
    if (late) void this.awaitWrite(flush, late);
    else flush.writesLeft--;
    this.acknowledge();
  }

  /** Goes on in the other file, whose content must not be needed any more. The result is where that begins. */
  switchLog(): LogPosition {
    this.assertOtherIsFree();
    this.peakBytes = Math.max(this.peakBytes, this.wal.bytes);
    this.position = { generation: sequenceAfter(this.position.generation, 1), sequence: this.position.sequence };
    [this.wal, this.other] = [this.other, this.wal];
    this.wal.restart();
    return this.position;
  }

  /** True when all records before the position are durable. */
  isDurableBefore({ sequence }: LogPosition): boolean {
    return sequenceDistance(this.durable, sequence) <= 1;
  }

  /** A checkpoint has stored the result of `switchLog` in LMDB: the other file is free. */
  checkpointed(position: LogPosition): void {
    const { generation, sequence } = this.replayStart;
    assert(position.generation === sequenceAfter(generation, 1), 'each checkpoint ends one generation of the log');
    assert(sequenceDistance(sequence, position.sequence) >= 0, 'the start of replay never moves back');
    this.replayStart = position;
  }

  /** Resolves when all records that are with the kernel now are durable. Nothing is acknowledged after a failure. */
  async sync(): Promise<void> {
    if (this.failure) throw this.failure;
    const upTo = sequenceAfter(this.flushes[0]?.sequence ?? this.position.sequence, -1);
    try {
      await Promise.all(this.wals.map((wal) => wal.sync()));
    } catch (error) {
      // the kernel may have dropped what it could not write: a flush that succeeds later says nothing about it
      this.hooks.onFailure(asIndexFailure(error));
      throw asIndexFailure(error);
    }
    if (sequenceDistance(this.durable, upTo) > 0) this.durable = upTo;
  }

  /** Resolves when a durable record says that all that was written up to now (and `batch`) is durable. */
  async sealedUpTo(batch: Batch | undefined): Promise<void> {
    if (this.failure) throw this.failure;
    const sequence = batch ? this.position.sequence : sequenceAfter(this.position.sequence, -1);
    if (sequenceDistance(sequence, this.sealed) >= 0) return;
    await new Promise<void>((resolve, reject) => this.sealWaiters.push({ sequence, resolve, reject }));
  }

  /** True when somebody waits for a record that nobody else will write. */
  get isSealWanted(): boolean {
    return this.sealWaiters.length > 0 && !this.isFlushing;
  }

  /** True when a recovery would take damage of acknowledged data for a write that has not arrived, and no record is on its way that says otherwise. */
  get hasUnsealedData(): boolean {
    return this.lastWithData !== undefined && !this.isFlushing;
  }

  /** Refuses all that is under way and all that will come. */
  fail(error: IndexFailure): void {
    this.failure ??= error;
    for (const { reject } of this.sealWaiters.splice(0)) reject(error);
  }

  async close(): Promise<void> {
    await Promise.all(this.wals.map((wal) => wal.close()));
  }

  /** True when the log should go on in the other file, which has more blocks, though it has room left here. */
  get isOutgrown(): boolean {
    const { wal, other } = this;
    if (!this.isDurable || wal.blockBytes >= this.aheadBytesMax) return false;
    return wal.isNearlyFull && !other.isGrowing && other.blockBytes > wal.blockBytes;
  }

  /** True when a file has more blocks than that of a new log. */
  get hasGrown(): boolean {
    return this.isDurable && this.wals.some(({ blockBytes }) => blockBytes > BYTES_FIRST);
  }

  /** Truncates files that are more than twice as large as the load since the last call needs. No checkpoint may be under way. */
  shrink(): void {
    const wanted = this.wantedFor(Math.max(this.peakBytes, this.wal.bytes));
    this.peakBytes = 0;
    this.assertOtherIsFree();
    this.other.restart();
    for (const wal of this.wals) if (wal.blockBytes > (wanted > BYTES_FIRST ? 2 * wanted : wanted)) wal.shrink(wanted);
  }

  private assertOtherIsFree(): void {
    assert(this.replayStart.generation === this.position.generation, 'a log file is reused only after its checkpoint');
  }

  private growOther(): void {
    const { wal, other } = this;
    if (wal.bytes * GROWTH <= other.blockBytes || other.isGrowing) return;
    const wanted = Math.min(this.wantedFor(wal.bytes), this.aheadBytesMax);
    if (other.blockBytes < wanted) other.reserve(wanted);
  }

  private wantedFor(generationBytes: number): number {
    return Math.max(BYTES_FIRST, 2 ** Math.ceil(Math.log2(GROWTH * generationBytes)));
  }

  private async awaitWrite(flush: Flush, write: Promise<void>, onError?: () => void): Promise<void> {
    try {
      await write;
      flush.writesLeft--;
    } catch (error) {
      onError?.();
      flush.error ??= asIndexFailure(error);
      this.hooks.onFailure(flush.error);
    }
    this.acknowledge();
  }

  /** Settles the batches at the head of the queue whose outcome is known. */
  private acknowledge(): void {
    let settled = 0;
    for (;;) {
      const flush = this.flushes[0];
      if (!flush || (flush.writesLeft > 0 && !flush.error)) break;
      this.flushes.shift();
      settled++;
      this.bytesInFlight -= flush.payloadBytes;
      if (flush.error) {
        // none behind it counts, whether it reaches the disk or not; their buffers may still be read
        for (const later of this.flushes) later.error ??= flush.error;
        flush.batch.reject(flush.error);
        continue;
      }
      assert(flush.writesLeft === 0, 'a batch is acknowledged only when its record and its data are written');
      assert(flush.sequence === sequenceAfter(this.acknowledged, 1), 'batches are acknowledged in sequence, and none after a lost one');
      this.acknowledged = flush.sequence;
      if (this.isDurable) this.durable = flush.sequence;
      this.hooks.onWritten?.({
        bytes: flush.payloadBytes,
        ms: performance.now() - flush.startMs,
        queued: flush.queued,
        waiters: flush.batch.waiters,
      });
      flush.batch.buffer.reset();
      this.spareBuffers.push(flush.batch.buffer);
      flush.batch.resolve();
      if (this.isDurable) this.unseal(flush.durable);
    }
    if (settled > 0) this.hooks.onAcknowledged();
  }

  private unseal(sequence: number): void {
    assert(sequenceDistance(this.sealed, sequence) >= 0, 'what is sealed stays sealed');
    assert(sequenceDistance(sequence, this.durable) > 0, 'a record is sealed by a later one that is durable');
    this.sealed = sequence;
    if (this.lastWithData !== undefined && sequenceDistance(this.lastWithData, sequence) >= 0) this.lastWithData = undefined;
    while (this.sealWaiters[0] && sequenceDistance(this.sealWaiters[0].sequence, sequence) >= 0) this.sealWaiters.shift()?.resolve();
  }
}
