import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError, isDaosError } from '@daos/common';
import { assert, getLogger } from '@daos/gurt';

import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import type { Batch } from './log/batch.js';
import { Checkpointer } from './checkpoint/checkpointer.js';
import { BatchPacing } from './log/batch_pacing.js';
import { Layers } from './layers.js';
import type { CheckedStore } from './integrity/checked_store.js';
import type { LmdbStore } from './lmdb_store.js';
import { LogWriter, asDaosError } from './log/log_writer.js';
import type { Room } from './space/room.js';
import type { Umem, UmemDataWrite, UmemEntry, UmemPeek, UmemRange } from './umem.js';
import type { UmemEvent } from './umem_event.js';
import type { CheckpointPolicy } from './checkpoint/checkpoint_policy.js';
import { UMEM_TUNING, type UmemOptions, type UmemTuning } from './umem_options.js';
import { umemFilesCreate, umemFilesOpen, type LmdbUmemPaths, type UmemFiles } from './umem_files.js';

export type { LmdbUmemPaths } from './umem_files.js';
export type { UmemTuning } from './umem_options.js';

/** The log gets blocks ahead for what lies between two checkpoints, but one part in so many of the index at most. */
const AHEAD_BYTES_MAX = 48 * 1024 * 1024;
const AHEAD_SHARE = 64;
/** A transaction that fails for another reason than room is tried so often. */
const COMMIT_TRIES = 3;
/** A batch that nobody waits for goes with the next one that somebody does, or after so long. */
const UNAWAITED_MS = 20;

/**
 * LMDB under a memory overlay, with a write-ahead log. A modification goes into the overlay, where all reads
 * see it, and into the batch's log record; the batch is durable when the record, all records before it, and the data
 * that it depends on are. In the background a checkpoint writes a frozen overlay to LMDB, in several transactions,
 * the last of which moves the place from which a recovery replays the log. Replaying twice does no harm, since the
 * log holds keys and values and not what was done to them.
 */
export class LmdbUmem implements Umem {
  private readonly store: LmdbStore;
  private readonly checked: CheckedStore | undefined;
  private readonly room: Room;
  private readonly layers: Layers;
  private readonly log: LogWriter;
  private readonly checkpointer: Checkpointer;
  private readonly pacing = new BatchPacing();
  private readonly tuning: UmemTuning;
  private readonly isDurable: boolean;
  private readonly dataKey = new IndexKey();
  private batch: Batch | undefined;
  private isClosingBatch = false;
  private isTurnEndAwaited = false;
  /** A batch was closed before the end of this event-loop iteration. */
  private hasClosedEarly = false;
  private unawaitedTimer: NodeJS.Timeout | undefined;
  private readonly batchEndCallbacks: (() => void)[] = [];
  private failure: DaosError | undefined;
  /** Why nothing can be modified: `failure`, or that there is no room now. */
  private refusal: DaosError | undefined;
  private isClosed = false;

  private constructor(
    { store, checked, wals, position, room, compactor, event, unapplied }: UmemFiles,
    private readonly path: string,
    usableBytes: number,
    private readonly options: UmemOptions,
  ) {
    this.store = store;
    this.checked = checked;
    this.room = room;
    this.tuning = { ...UMEM_TUNING, ...options };
    this.isDurable = options.durability !== 'none';
    this.layers = new Layers(store, store.getStats().pageSize);
    if (unapplied) this.layers.active = unapplied;
    room.listen({ onStuck: (error) => this.stall(error), onFree: () => this.goOn() });
    this.log = new LogWriter(wals, position, this.isDurable, Math.min(AHEAD_BYTES_MAX, usableBytes / AHEAD_SHARE), {
      onAcknowledged: () => this.afterAcknowledge(),
      onFailure: (error) => this.fail(error),
      onWritten: options.onLogWrite,
    });
    this.checkpointer = new Checkpointer({ path, store, layers: this.layers, log: this.log, room, compactor }, options, {
      onTime: () => this.checkpointOnTime(),
      onRefused: (error, times) => this.awaitRoom(error, times),
      onFailure: (error) => this.checkpointFailed(error),
      isHealthy: () => !this.refusal && !unapplied,
      onEnded: () => this.afterCheckpoint(),
    });
    void room.renew();
    this.emit(event);
    checked?.watch((error) => (error.der === 'CSUM' ? this.corrupted(error) : this.fail(error)));
  }

  static create(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions = {}): Promise<void> {
    return umemFilesCreate(paths, usableBytes, options);
  }

  /**
   * Opens an index and brings it to what was acknowledged. DER_DF_INVAL when it is damaged, DER_DF_INCOMPT for a
   * log of an unknown version (nothing is changed), DER_NOSPACE when the disk has no room for what the log holds, DER_INVAL for an
   * impossible checkpoint policy, DER_CSUM when the log position is corrupt.
   */
  static open(paths: LmdbUmemPaths, usableBytes: number, options: UmemOptions = {}): Promise<LmdbUmem> {
    return umemFilesOpen(paths, usableBytes, options, (files) => new LmdbUmem(files, paths.index, usableBytes, options));
  }

  get(key: IndexKey): Uint8Array | undefined {
    return this.layers.get(key);
  }

  peek(key: IndexKey): UmemPeek | undefined {
    return this.layers.peek(key);
  }

  has(key: IndexKey): boolean {
    return this.layers.has(key);
  }

  findLast(from: IndexKey, to: IndexKey): UmemEntry | undefined {
    return this.layers.findLast(from, to);
  }

  range(range: UmemRange): Iterable<UmemEntry> {
    return this.layers.range(range);
  }

  touch(): void {
    if (!this.batch) this.openBatch();
    else if (this.refusal) throw this.refusal;
  }

  checkWritable(): void {
    if (this.refusal) throw this.refusal;
  }

  get shortage(): DaosError | undefined {
    return this.room.shortage;
  }

  retryWhileFull(write: () => Promise<void>): Promise<void> {
    return this.room.retryWhileFull(write);
  }

  put(key: IndexKey, value: Uint8Array, start = 0, end = value.length): void {
    const { buffer } = this.batch ?? this.openBatch();
    buffer.put(key, value, start, end);
    this.layers.active.put(key, value, start, end);
  }

  remove(key: IndexKey): boolean {
    if (!this.has(key)) return false;
    const { buffer } = this.batch ?? this.openBatch();
    buffer.remove(key);
    this.layers.active.put(key, undefined);
    return true;
  }

  dependsOn({ offset, bytes, crc, done }: UmemDataWrite): void {
    const batch = this.batch ?? this.openBatch();
    batch.buffer.dependsOn({ offset, bytes, crc: crc >>> 0 });
    batch.hasDataFlush = true;
    batch.await(done);
  }

  logData(offset: number, bytes: Uint8Array): void {
    const { buffer } = this.batch ?? this.openBatch();
    buffer.put(this.dataKey.space(Space.LOGGED_DATA).u48(offset), bytes);
    this.checkpointer.hasLoggedData = true;
  }

  waitFor(write: Promise<void>): void {
    (this.batch ?? this.openBatch()).await(write);
  }

  onDataFlush(drain: () => Promise<void>): void {
    this.checkpointer.drainData = drain;
  }

  forgetData(offset: number): void {
    const { buffer } = this.batch ?? this.openBatch();
    buffer.remove(this.dataKey.space(Space.LOGGED_DATA).u48(offset));
  }

  durable(): Promise<void> {
    if (this.failure) return Promise.reject(this.failure);
    const { batch } = this;
    if (!batch) return this.log.tailAnswer;
    if (this.isClosingBatch) return batch.outcome;
    batch.waiters++;
    if (batch.buffer.payloadBytes >= this.tuning.batchBytesMax || this.isFirstHalf(batch)) {
      this.hasClosedEarly = true;
      this.closeBatch();
    } else if (batch.waiters === 1) this.awaitTurnEnd();
    return batch.answer;
  }

  durableLater(): Promise<void> {
    return this.batch && !this.failure ? this.batch.answer : this.durable();
  }

  async sealed(): Promise<void> {
    if (this.failure) throw this.failure;
    if (this.isDurable) {
      const sealed = this.log.sealedUpTo(this.batch);
      this.sealIfWanted();
      return sealed;
    }
    // what is acknowledged is not durable: flush it, say so in a record, flush that
    await this.durable();
    await this.log.sync();
    while (this.refusal && !this.failure) await this.room.pause();
    this.touch();
    await this.durable();
    await this.log.sync();
  }

  async absorb(): Promise<void> {
    // a checkpoint that is under way may have begun before
    await this.checkpointing;
    this.checkpointOnTime();
    await this.checkpointing;
  }

  onBatchEnd(callback: () => void): void {
    this.batchEndCallbacks.push(callback);
  }

  usedBytes(): number {
    return this.checkpointer.storeBytes + this.layers.active.bytes + (this.layers.frozen?.bytes ?? 0);
  }

  get isAwaited(): boolean {
    return this.log.waiters + (this.batch?.waiters ?? 0) > 0;
  }

  pendingBytes(): number {
    return this.log.pendingBytes + (this.batch?.buffer.payloadBytes ?? 0);
  }

  /** From now on checkpoints are made so. DER_INVAL. */
  setCheckpointPolicy(policy: CheckpointPolicy): void {
    this.checkpointer.setPolicy(policy);
    this.checkpointIfDue();
  }

  verify(): AsyncIterable<number> | undefined {
    return this.checked?.verify();
  }

  async settled(): Promise<void> {
    while (this.checkpointing) await this.checkpointing;
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    this.checkpointer.stopTimer();
    if (this.room.shortage) this.room.close();
    while (!this.failure && this.isBusy) await this.finishSome();
    this.room.close();
    await this.log.tail.catch(() => undefined);
    await this.checkpointing;
    await this.checkpointer.stopCompaction();
    if (!this.failure) this.refuse(new DaosError('SHUTDOWN', `index ${this.path} is closed`));
    try {
      await this.log.close();
    } finally {
      await this.store.close();
    }
  }

  private get checkpointing(): Promise<void> | undefined {
    return this.checkpointer.underWay;
  }

  /** True while something is not in LMDB yet. */
  private get isBusy(): boolean {
    return this.batch !== undefined || this.log.isFlushing || this.checkpointing !== undefined || this.layers.active.count > 0;
  }

  /** Waits for some of what is under way. That may begin more: those who wait for a batch go on with the next one. */
  private async finishSome(): Promise<void> {
    if (!this.batch && !this.log.isFlushing) return this.startCheckpoint();
    // a batch that has once found no room refuses all who wait at once, and the disk is heard of only in another turn
    await this.durable().catch(() => sleep(1));
  }

  private openBatch(): Batch {
    if (this.refusal) throw this.refusal;
    const batch = this.log.newBatch();
    this.batch = batch;
    this.awaitTurnEnd();
    return batch;
  }

  private awaitTurnEnd(): void {
    if (this.isTurnEndAwaited) return;
    this.isTurnEndAwaited = true;
    setImmediate(this.onTurnEnd);
  }

  /** At most one per iteration: where writes complete synchronously, callers would continue in microtasks and starve the event loop. */
  private isFirstHalf({ waiters, hasDataFlush }: Batch): boolean {
    return this.isDurable && !this.hasClosedEarly && this.log.flushCount === 0 && !hasDataFlush && this.pacing.isHalf(waiters);
  }

  /** Batches with data that is flushed beside the log go one by one: fewer and larger flushes are better for it. */
  private isOtherHalf({ waiters, hasDataFlush }: Batch): boolean {
    return this.log.flushCount === 1 && !hasDataFlush && this.pacing.isOtherHalf(waiters);
  }

  /**
   * What is modified in a turn, or while a batch is flushed, becomes durable together, unless so many wait that half of them can go
   * ahead: see `docs/log.md`.
   */
  private readonly onTurnEnd = (): void => {
    this.isTurnEndAwaited = false;
    this.hasClosedEarly = false;
    const { batch, log } = this;
    if (!batch || (log.isFlushing && !this.isOtherHalf(batch))) return;
    if (batch.waiters > 0 || batch.isOverdue || log.isSealWanted) this.closeBatch();
    else this.unawaitedTimer ??= setTimeout(this.onOverdue, UNAWAITED_MS);
  };

  private readonly onOverdue = (): void => {
    this.unawaitedTimer = undefined;
    if (!this.batch) return;
    this.batch.isOverdue = true;
    this.awaitTurnEnd();
  };

  private afterAcknowledge(): void {
    this.sealIfWanted();
    // those who were waiting may go on in this turn, and belong to the batch that has waited for this flush
    if (this.batch) this.awaitTurnEnd();
    else if (this.log.hasUnsealedData && !this.refusal && !this.isClosed) this.openBatch();
  }

  private sealIfWanted(): void {
    if (!this.log.isSealWanted || this.refusal) return;
    if (this.batch) this.awaitTurnEnd();
    else this.openBatch();
  }

  /** Ends the collection of the batch and sends it on its way; not when it has to wait for room in the log. */
  private closeBatch(): void {
    const { batch } = this;
    assert(batch !== undefined && !this.isClosingBatch, 'there is one batch to close');
    if (this.refusal) return;
    if (this.checkpointing && !this.log.hasRoomFor(batch)) {
      if (this.shortage) this.stall(this.shortage);
      return;
    }
    this.isClosingBatch = true;
    try {
      this.endBatch();
      if (!this.log.hasRoomFor(batch)) {
        // this log is full: go on in the other one, once the checkpoint that it waits for is done
        if (this.checkpointing) return;
        void this.startCheckpoint();
      }
      const blocks = this.log.blocksFor(batch);
      if (blocks) {
        void blocks.then(() => this.awaitTurnEnd());
        return;
      }
      this.batch = undefined;
      this.log.write(batch);
      this.pacing.note(this.log.waiters);
      this.checkpointIfDue();
    } catch (error) {
      this.fail(asDaosError(error));
      batch.reject(asDaosError(error));
    } finally {
      this.isClosingBatch = false;
    }
  }

  /** Those who hold changes back until a batch ends write them now: they are in the overlay then. */
  private endBatch(): void {
    for (const callback of this.batchEndCallbacks) callback();
  }

  private fail(error: DaosError): void {
    if (this.failure) return;
    getLogger('vos').error(`index ${this.path} no longer accepts modifications: ${error.message}`);
    this.refuse(error);
    this.emit({ type: 'failed', error });
  }

  /** The read that found the corruption may be part of a modification, which must not become durable half done. */
  private corrupted(error: DaosError): void {
    const refusal = new DaosError('NVME_IO', error.detail, { cause: error });
    this.refusal ??= refusal;
    queueMicrotask(() => {
      this.fail(refusal);
      this.emit({ type: 'corrupt', error });
    });
  }

  /** From now on nothing is modified. Reads go on, and see all that was. */
  private refuse(error: DaosError): void {
    if (this.batch && !this.isClosingBatch) {
      this.isClosingBatch = true;
      try {
        this.endBatch();
      } catch (cause) {
        // the batch is rejected below, whatever it holds
        if (!isDaosError(cause, 'CSUM')) throw cause;
      }
      this.isClosingBatch = false;
    }
    this.failure = error;
    this.refusal = error;
    this.log.fail(error);
    this.batch?.reject(error);
    this.batch = undefined;
  }

  /** Nothing more is taken until there is room for what was, and nobody waits for that. */
  private stall(error: DaosError): void {
    if (this.failure) return;
    this.refusal = error;
    this.log.refuseWaiters(error);
    this.batch?.refuseWaiters(error);
  }

  private goOn(): void {
    if (this.failure || this.room.isStuck) return;
    this.refusal = undefined;
    if (this.batch) this.awaitTurnEnd();
    else this.sealIfWanted();
  }

  /** A transaction of a checkpoint has failed: resolves when to try again. The log has what is in it. */
  private async awaitRoom(error: DaosError, times: number): Promise<void> {
    const isFull = isDaosError(error, 'NOSPACE');
    if (this.isClosed || (!isFull && times >= COMMIT_TRIES)) throw error;
    if (isFull) {
      if (!this.shortage) this.emit({ type: 'full', error });
      this.room.lacks(error);
      if (this.batch && !this.log.hasRoomFor(this.batch)) this.stall(this.shortage ?? error);
    }
    await this.room.pause();
    if (this.isClosed) throw error;
  }

  private emit(event: UmemEvent): void {
    this.options.onEvent?.(event);
  }

  private checkpointIfDue(): void {
    if (!this.batch && !this.isClosed && this.checkpointer.isDue()) void this.startCheckpoint();
  }

  private checkpointOnTime(): void {
    if (this.isClosed || this.failure || this.layers.active.count === 0) return;
    // a checkpoint begins between batches
    if (this.batch && !this.isClosingBatch) this.closeBatch();
    if (!this.batch) void this.startCheckpoint();
  }

  private startCheckpoint(): Promise<void> {
    return this.failure ? (this.checkpointing ?? Promise.resolve()) : this.checkpointer.start();
  }

  private afterCheckpoint(): void {
    if (this.refusal) this.goOn();
    if (this.batch) this.awaitTurnEnd();
    else this.checkpointIfDue();
  }

  private checkpointFailed(error: unknown): void {
    // the log has it all: the next one who opens the index finds it there
    if (this.isClosed && isDaosError(error, 'NOSPACE')) this.refuse(error);
    else this.fail(asDaosError(error));
  }
}
