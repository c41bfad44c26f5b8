import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError, isDaosError } from '@daos/common';
import { assert, getLogger } from '@daos/gurt';

import { Checkpointer, type CheckpointedIndex } from '../checkpoint/checkpointer.js';
import { asIndexFailure, type IndexFailure } from '../failure.js';
import type { Batch } from '../log/batch.js';
import { BatchPacing } from '../log/batch_pacing.js';
import { LogWriter } from '../log/log_writer.js';
import type { Room } from '../space/room.js';
import type { UmemFiles } from '../umem_files.js';
import { UMEM_TUNING, type UmemOptions } from '../umem_options.js';
import { assertTransition, type CommitState } from './commit_state.js';

/** The log gets blocks ahead for what lies between two checkpoints, but one part in so many of the index at most. */
const AHEAD_BYTES_MAX = 48 * 1024 * 1024;
const AHEAD_SHARE = 64;
/** A transaction that fails for another reason than a full disk is tried this often. */
const COMMIT_TRIES = 3;
/** A batch that no caller waits for is submitted with the next one that a caller does, or after this time. */
const UNAWAITED_MS = 20;

/**
 * Makes the modifications of an index durable, in batches (see `docs/log.md`):
 *
 * 1. Collect. The first modification opens a batch, and all join it until it is closed.
 * 2. Close, at the end of an event-loop iteration or when the batch is large enough. Its end callbacks add what they have held back. If the
 *    log has no space for the record, the batch goes on collecting until a checkpoint or an allocation provides some.
 * 3. Write and sync. The `LogWriter` writes the record, concurrently with the data that it depends on.
 * 4. Publish. Batches are acknowledged in the order in which they were submitted.
 * 5. Checkpoint. The `Checkpointer` moves what the log holds to LMDB, which frees a log file.
 *
 * A full disk stalls the pipeline, and an I/O error stops it: see `CommitState`.
 */
export class CommitPipeline {
  readonly checkpointer: Checkpointer;
  private readonly log: LogWriter;
  private readonly room: Room;
  private readonly pacing = new BatchPacing();
  private readonly isDurable: boolean;
  private readonly batchBytesMax: number;
  private readonly endCallbacks: (() => void)[] = [];
  /** Changed only by `enter`. */
  private state: CommitState = { phase: 'idle' };
  private turnEnd: NodeJS.Immediate | undefined;
  private unawaitedTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly index: Pick<CheckpointedIndex, 'path' | 'layers'> & { readonly usableBytes: number },
    { store, wals, position, room, compactor, unapplied, deferred }: UmemFiles,
    private readonly options: UmemOptions,
  ) {
    const { path, layers, usableBytes } = index;
    this.room = room;
    this.isDurable = options.durability !== 'none';
    this.batchBytesMax = options.batchBytesMax ?? UMEM_TUNING.batchBytesMax;
    room.listen({ onStuck: (error) => this.stall(error), onFree: () => this.resume() });
    this.log = new LogWriter(wals, position, this.isDurable, Math.min(AHEAD_BYTES_MAX, usableBytes / AHEAD_SHARE), {
      onAcknowledged: () => this.afterAcknowledge(),
      onFailure: (error) => this.fail(error),
      onWritten: options.onLogWrite,
    });
    this.checkpointer = new Checkpointer({ path, store, layers, log: this.log, room, compactor }, options, {
      onTime: () => this.checkpointNow(),
      onRefused: (error, times) => this.awaitCheckpointRetry(error, times),
      onFailure: (error) => this.checkpointFailed(error),
      isHealthy: () => !this.state.error && !unapplied,
      onEnded: () => this.afterCheckpoint(),
    });
    if (deferred) {
      room.lacks(deferred.error);
      this.stall(deferred.error);
      this.checkpointer.finishReplay(deferred.overlay, position);
    }
  }

  /** True while a caller waits for a batch. */
  get isAwaited(): boolean {
    return this.log.waiters + (this.state.batch?.waiters ?? 0) > 0;
  }

  /** Bytes that are not durable yet. */
  get pendingBytes(): number {
    return this.log.pendingBytes + (this.state.batch?.buffer.payloadBytes ?? 0);
  }

  /** True from the start of `shutDown` on. */
  get isShuttingDown(): boolean {
    return this.checkpointer.isStopped;
  }

  /** Throws why modifications are rejected, if they are. */
  checkWritable(): void {
    if (this.state.error) throw this.state.error;
  }

  /** The open batch. It takes modifications even while new ones are rejected: one that has begun must be completed. */
  batch(): Batch {
    return this.state.batch ?? this.openBatch();
  }

  onBatchEnd(callback: () => void): void {
    this.endCallbacks.push(callback);
  }

  /** See `Umem.durable`. Not `async`, because the callers of one batch share one promise. */
  durable(): Promise<void> {
    const { phase, batch, error } = this.state;
    if (phase === 'stopped') return Promise.reject(error);
    if (phase === 'closing') return batch.outcome;
    if (!batch) return this.log.tailAnswer;
    batch.waiters++;
    if (batch.buffer.payloadBytes >= this.batchBytesMax || this.isFirstHalf(batch)) {
      this.pacing.closedEarly();
      this.closeBatch();
    } else if (batch.waiters === 1) this.scheduleTurnEnd();
    return batch.answer;
  }

  /** See `Umem.durableLater`. */
  durableLater(): Promise<void> {
    return this.state.batch?.answer ?? this.durable();
  }

  /** See `Umem.sealed`. */
  async sealed(): Promise<void> {
    if (this.isStopped) this.checkWritable();
    if (this.isDurable) {
      const sealed = this.log.sealedUpTo(this.state.batch);
      this.sealIfWanted();
      return sealed;
    }
    // what is acknowledged is not durable: flush it, say so in a record, flush that
    await this.durable();
    await this.log.sync();
    while (this.state.error && !this.isStopped) await this.room.pause();
    this.batch();
    await this.durable();
    await this.log.sync();
  }

  checkpointIfDue(): void {
    if (!this.state.batch && !this.isShuttingDown && this.checkpointer.isDue()) this.startCheckpoint();
  }

  /** Starts a checkpoint of all modifications, unless one is running or the open batch has to wait. */
  checkpointNow(): void {
    if (this.isShuttingDown || this.isStopped || this.index.layers.active.count === 0) return;
    // a checkpoint begins between batches
    this.closeBatch();
    if (!this.state.batch) this.startCheckpoint();
  }

  /** Stops the pipeline: nothing is submitted any more. */
  fail(error: IndexFailure): void {
    if (this.isStopped) return;
    getLogger('vos').error(`index ${this.index.path} no longer accepts modifications: ${error.message}`);
    this.stop(error);
    // listeners take the event for a fault of the storage
    if (error instanceof DaosError) this.options.onEvent?.({ type: 'failed', error });
  }

  /** The read that found the corruption may be part of a modification, which must not become durable half done. */
  corrupted(cause: DaosError): void {
    const error = new DaosError('NVME_IO', cause.detail, { cause });
    const { phase, batch } = this.state;
    if (phase === 'closing') this.enter({ phase, batch, error });
    else if (phase !== 'corrupt' && phase !== 'stopped') this.enter({ phase: 'corrupt', batch, error });
    queueMicrotask(() => {
      this.fail(error);
      this.options.onEvent?.({ type: 'corrupt', error: cause });
    });
  }

  /** Brings all modifications into LMDB, as far as the disk allows, and stops. Call it once, and then `closeLog`. */
  async shutDown(): Promise<void> {
    const { checkpointer, room } = this;
    checkpointer.stopTimer();
    if (room.shortage) room.close();
    while (!this.isStopped && this.isBusy) await this.finishSome();
    room.close();
    await this.log.tail.catch(() => undefined);
    await checkpointer.underWay;
    await checkpointer.stopCompaction();
    await room.settled();
    this.stop(new DaosError('SHUTDOWN', `index ${this.index.path} is closed`));
  }

  async closeLog(): Promise<void> {
    assert(this.isStopped, 'the log is closed after the pipeline has stopped');
    await this.log.close();
  }

  private enter(state: CommitState): void {
    assertTransition(this.state, state);
    this.state = state;
  }

  private get isStopped(): boolean {
    return this.state.phase === 'stopped';
  }

  /** True while something is not in LMDB yet. */
  private get isBusy(): boolean {
    const { state, log, checkpointer, index } = this;
    return state.batch !== undefined || log.isFlushing || checkpointer.underWay !== undefined || index.layers.active.count > 0;
  }

  /** Waits for some of what is under way. That may begin more: those who wait for a batch go on with the next one. */
  private async finishSome(): Promise<void> {
    if (this.state.batch || this.log.isFlushing) {
      // a batch that has once found no room refuses all who wait at once, and the disk is heard of only in another turn
      await this.durable().catch(() => sleep(1));
    } else {
      this.startCheckpoint();
      await this.checkpointer.underWay;
    }
  }

  private openBatch(): Batch {
    this.checkWritable();
    const batch = this.log.newBatch();
    this.enter({ phase: 'collecting', batch });
    this.scheduleTurnEnd();
    return batch;
  }

  private scheduleTurnEnd(): void {
    this.turnEnd ??= setImmediate(this.onTurnEnd);
  }

  private isFirstHalf({ waiters, hasDataFlush }: Batch): boolean {
    return this.isDurable && this.log.flushCount === 0 && !hasDataFlush && this.pacing.isHalf(waiters);
  }

  /** Batches with data that is flushed beside the log go one by one: fewer and larger flushes are better for it. */
  private isOtherHalf({ waiters, hasDataFlush }: Batch): boolean {
    return this.log.flushCount === 1 && !hasDataFlush && this.pacing.isOtherHalf(waiters);
  }

  /** What is modified in a turn, or while a batch is flushed, becomes durable together, unless so many wait that half can go ahead. */
  private readonly onTurnEnd = (): void => {
    this.turnEnd = undefined;
    this.pacing.turnEnded();
    const { log } = this;
    const { batch } = this.state;
    if (!batch || (log.isFlushing && !this.isOtherHalf(batch))) return;
    if (batch.waiters > 0 || batch.isOverdue || log.isSealWanted) this.closeBatch();
    else this.unawaitedTimer ??= setTimeout(this.onOverdue, UNAWAITED_MS);
  };

  private readonly onOverdue = (): void => {
    this.unawaitedTimer = undefined;
    const { batch } = this.state;
    if (!batch) return;
    batch.isOverdue = true;
    this.scheduleTurnEnd();
  };

  /** Submits the batch that is being collected, if there is one, unless it has to wait for space in the log. */
  private closeBatch(): void {
    const { phase, batch } = this.state;
    if (phase !== 'collecting') return;
    if (this.mustAwaitCheckpoint(batch)) {
      if (this.room.shortage) this.stall(this.room.shortage);
      return;
    }
    this.enter({ phase: 'closing', batch, error: undefined });
    try {
      this.runEndCallbacks();
      this.checkWritable();
      if (this.makeSpaceFor(batch)) this.submit(batch);
      else this.enter({ phase: 'collecting', batch });
    } catch (error) {
      const failure = asIndexFailure(error);
      this.fail(failure);
      batch.reject(failure);
    }
  }

  /** Those who hold changes back until a batch ends write them now: they are in the overlay then. */
  private runEndCallbacks(): void {
    for (const callback of this.endCallbacks) callback();
  }

  /** Back-pressure: the active log file is full, and the other one is needed until the running checkpoint is done. */
  private mustAwaitCheckpoint(batch: Batch): boolean {
    return this.checkpointer.underWay !== undefined && !this.log.hasRoomFor(batch);
  }

  /** False when the batch has to wait. It is closed again when the checkpoint or the allocation has ended. */
  private makeSpaceFor(batch: Batch): boolean {
    if (this.mustAwaitCheckpoint(batch)) return false;
    // this switches to the other log file
    if (!this.log.hasRoomFor(batch)) this.startCheckpoint();
    const allocation = this.log.blocksFor(batch);
    void allocation?.then(() => this.scheduleTurnEnd());
    return allocation === undefined;
  }

  private submit(batch: Batch): void {
    this.enter({ phase: 'idle' });
    this.log.write(batch);
    this.pacing.note(this.log.waiters);
    this.checkpointIfDue();
  }

  private afterAcknowledge(): void {
    this.sealIfWanted();
    // those who were waiting may go on in this turn, and belong to the batch that has waited for this flush
    if (this.state.batch) this.scheduleTurnEnd();
    else if (this.log.hasUnsealedData && !this.state.error && !this.isShuttingDown) this.openBatch();
  }

  private sealIfWanted(): void {
    if (!this.log.isSealWanted || this.state.error) return;
    if (this.state.batch) this.scheduleTurnEnd();
    else this.openBatch();
  }

  /** The open batch is rejected. Its end callbacks run first, so that reads see all that was modified. */
  private stop(error: IndexFailure): void {
    const { phase, batch, error: rejection } = this.state;
    if (phase === 'stopped') return;
    try {
      if (batch && phase !== 'closing') {
        this.enter({ phase: 'closing', batch, error: rejection });
        this.runEndCallbacks();
      }
    } catch (cause) {
      // the batch is rejected below, whatever it holds
      if (!isDaosError(cause, 'CSUM')) throw cause;
    } finally {
      // a read of a callback may have stopped it
      if (!this.isStopped) this.enter({ phase: 'stopped', error });
      this.log.fail(error);
      batch?.reject(error);
    }
  }

  /** Rejects modifications until there is space for the earlier ones. Callers that wait for those get the error, too. */
  private stall(error: DaosError): void {
    const { phase, batch } = this.state;
    if (phase === 'corrupt' || phase === 'stopped') return;
    this.enter({ phase: 'stalled', batch, error });
    this.log.refuseWaiters(error);
    batch?.refuseWaiters(error);
  }

  private resume(): void {
    const { phase, batch } = this.state;
    if (phase !== 'stalled' || this.room.isStuck || this.checkpointer.isReplaying) return;
    this.enter(batch ? { phase: 'collecting', batch } : { phase: 'idle' });
    if (batch) this.scheduleTurnEnd();
    else this.sealIfWanted();
  }

  /** A batch that is closing is in the overlay, although its record may have to wait for an allocation in the other log file. */
  private startCheckpoint(): void {
    const { phase, batch } = this.state;
    assert(!batch || phase === 'closing', 'a checkpoint begins at the end of a batch');
    if (phase !== 'stopped') this.checkpointer.start(batch?.outcome ?? this.log.tail);
  }

  /** A transaction of a checkpoint has failed: resolves when to try again. The log has what is in it. */
  private async awaitCheckpointRetry(error: DaosError, times: number): Promise<void> {
    const isFull = isDaosError(error, 'NOSPACE');
    if (this.isShuttingDown || (!isFull && times >= COMMIT_TRIES)) throw error;
    if (isFull) {
      if (!this.room.shortage) this.options.onEvent?.({ type: 'full', error });
      this.room.lacks(error);
      const { batch } = this.state;
      if (batch && !this.log.hasRoomFor(batch)) this.stall(this.room.shortage ?? error);
    }
    await this.room.pause();
    if (this.isShuttingDown) throw error;
  }

  private afterCheckpoint(): void {
    this.resume();
    if (this.state.batch) this.scheduleTurnEnd();
    else this.checkpointIfDue();
  }

  private checkpointFailed(error: unknown): void {
    // the log has it all: the next one who opens the index finds it there
    if (this.isShuttingDown && isDaosError(error, 'NOSPACE')) this.stop(error);
    else this.fail(asIndexFailure(error));
  }
}
