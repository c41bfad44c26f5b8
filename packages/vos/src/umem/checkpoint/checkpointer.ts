import type { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import type { Layers } from '../layers.js';
import { IdleMerger } from '../levels/idle_merger.js';
import { LeveledStore } from '../levels/leveled_store.js';
import { usedBytesOf, type LmdbStore } from '../lmdb_store.js';
import type { LogPosition } from '../log/log_position.js';
import type { LogWriter } from '../log/log_writer.js';
import type { Overlay } from '../overlay.js';
import type { Compactor } from '../space/compactor.js';
import { withDataRetries, type Room } from '../space/room.js';
import { UMEM_TUNING, type UmemOptions } from '../umem_options.js';
import { mergeLevels, writeCheckpoint, type CheckpointOptions } from './checkpoint.js';
import { CHECKPOINT_POLICY, type CheckpointPolicy } from './checkpoint_policy.js';
import { CheckpointSchedule } from './checkpoint_schedule.js';

const LOG_SHRINK_MS = 20_000;
const LEVEL_IDLE_MS = 60_000;
const SLICE_GROWTH_MAX = 8;

/** The parts of an index that a checkpoint works on. */
export interface CheckpointedIndex {
  readonly path: string;
  readonly store: LmdbStore;
  readonly layers: Layers;
  readonly log: LogWriter;
  readonly room: Room;
  readonly compactor: Compactor | undefined;
}

export interface CheckpointerHooks {
  /** The policy's time for a checkpoint has come. */
  onTime(): void;
  /** A transaction of LMDB has failed so many times. Resolves when to try it again; a rejection ends the checkpoint. */
  onRefused(error: DaosError, times: number): Promise<void>;
  onFailure(error: unknown): void;
  /** False while the log may hold records that are not in LMDB and never will be: a recovery needs them. */
  isHealthy(): boolean;
  /** A checkpoint has ended, also one that failed. The next one may begin. */
  onEnded(): void;
}

/** Moves what the overlay holds to LMDB, one checkpoint at a time. */
export class Checkpointer {
  /** Resolves when what was frozen is in LMDB; it does not reject. */
  underWay: Promise<void> | undefined;
  /** What is under way completes a recovery. Both log files are needed until then, so nothing may be logged. */
  isReplaying = false;
  /** What LMDB takes, as of the last checkpoint. */
  storeBytes = 0;
  /** The log holds bytes of the data file that may not be durable there. */
  hasLoggedData = false;
  /** Writes those of them that the data file does not have yet. */
  drainData: (() => Promise<void>) | undefined;
  private readonly schedule: CheckpointSchedule;
  private readonly idleMerger: IdleMerger | undefined;
  private shrinkTimer: NodeJS.Timeout | undefined;
  private hasStopped = false;

  constructor(
    private readonly index: CheckpointedIndex,
    private readonly options: UmemOptions,
    private readonly hooks: CheckpointerHooks,
  ) {
    this.schedule = new CheckpointSchedule(options.checkpoint ?? CHECKPOINT_POLICY, { ...UMEM_TUNING, ...options }, () => hooks.onTime());
    this.storeBytes = usedBytesOf(index.store);
    this.shrinkLater();
    const { store, compactor } = index;
    compactor?.resume();
    if (store instanceof LeveledStore) {
      this.idleMerger = new IdleMerger(store, options.levelIdleMs ?? LEVEL_IDLE_MS, {
        mergeSlice: () => this.mergeIdleSlice(store),
        onEnded: () => compactor?.resume(),
      });
      this.idleMerger.resume();
    }
  }

  /** True after `stopTimer`. */
  get isStopped(): boolean {
    return this.hasStopped;
  }

  /** DER_INVAL. */
  setPolicy(policy: CheckpointPolicy): void {
    this.schedule.setPolicy(policy);
  }

  /** The time of the policy does not run out any more. */
  stopTimer(): void {
    this.schedule.restart();
    this.hasStopped = true;
    clearTimeout(this.shrinkTimer);
  }

  /** Call it after the last checkpoint, before the store is closed. */
  async stopCompaction(): Promise<void> {
    await this.idleMerger?.stop();
    await this.index.compactor?.stop();
  }

  /** Ask between batches. */
  isDue(): boolean {
    const { layers, log } = this.index;
    const entries = layers.active.count;
    return !this.underWay && entries > 0 && this.schedule.isDue({ entries, logBytes: log.bytes, isOutgrown: log.isOutgrown });
  }

  /**
   * Freezes the overlay and goes on in the other log file, unless a checkpoint is under way. Call it at the end of a batch. `logged`
   * resolves when all batches with modifications in the overlay are acknowledged.
   */
  start(logged: Promise<void>): void {
    if (this.underWay) return;
    const { layers, log, compactor } = this.index;
    compactor?.suspend();
    this.schedule.restart();
    const frozen = layers.freeze();
    const bytesBefore = log.bytes;
    const { hasLoggedData } = this;
    this.hasLoggedData = false;
    const position = log.switchLog();
    this.options.onEvent?.({ type: 'logSwitched', generation: position.generation, bytesBefore });
    this.track(this.write(frozen, position, logged, hasLoggedData));
  }

  /** Writes what a recovery found no space for, as a checkpoint that waits for space. Reads find it in the frozen overlay meanwhile. */
  finishReplay(replayed: Overlay, position: LogPosition): void {
    const { store, layers, compactor } = this.index;
    compactor?.suspend();
    // the index has just been opened, so no slice is in flight
    void this.idleMerger?.suspend();
    layers.active = replayed;
    this.isReplaying = true;
    this.track(
      writeCheckpoint(store, layers.freeze(), position, this.writing).then(() => {
        this.isReplaying = false;
        this.thaw();
      }),
    );
  }

  private track(checkpoint: Promise<void>): void {
    this.underWay = checkpoint
      .catch((error: unknown) => this.hooks.onFailure(error))
      .finally(() => {
        this.underWay = undefined;
        this.hooks.onEnded();
      });
  }

  private async write(frozen: Overlay, position: LogPosition, logged: Promise<void>, hasLoggedData: boolean): Promise<void> {
    const { store, log, room } = this.index;
    const { dataFile, durability, onEvent } = this.options;
    const { count: entries, bytes } = frozen;
    const idleMerge = this.idleMerger?.suspend();
    const started = performance.now();
    onEvent?.({ type: 'checkpointBegun', entries, bytes });
    // nothing may reach LMDB before the log has it, or a crash could leave half of a batch there
    await logged;
    if (idleMerge) await idleMerge;
    if (durability === 'none') await log.sync();
    // what the log held of the data file is given up with it
    if (hasLoggedData) await this.drainData?.();
    if (hasLoggedData && dataFile) await withDataRetries(() => dataFile.flush(), room);
    const { writing } = this;
    assert(log.isDurableBefore(position), 'nothing reaches LMDB before its log record is durable');
    await writeCheckpoint(store, frozen, position, writing);
    assert(frozen.count === entries && frozen.bytes === bytes, 'a frozen overlay is not modified');
    log.checkpointed(position);
    // a merge moves twice as many rows as can have been added, so it catches up
    if (store instanceof LeveledStore && !room.shortage) await mergeLevels((sliceRows) => store.merge(2 * entries, sliceRows), writing);
    this.thaw();
    onEvent?.({ type: 'checkpointDone', entries, bytes, ms: performance.now() - started });
  }

  private async mergeIdleSlice(store: LeveledStore): Promise<boolean> {
    const { room, compactor } = this.index;
    if (this.hasStopped || room.shortage || !this.hooks.isHealthy()) return false;
    compactor?.suspend();
    try {
      const hasMore = await mergeLevels((sliceRows) => store.mergeIntoBase(sliceRows), this.writing);
      this.storeBytes = usedBytesOf(store);
      await room.renew();
      return hasMore === true;
    } catch (error) {
      this.hooks.onFailure(error);
      return false;
    }
  }

  private get writing(): CheckpointOptions {
    return {
      path: this.index.path,
      sliceEntries: () => this.sliceEntries(),
      onFailure: (error, times) => this.hooks.onRefused(error, times),
    };
  }

  /** What was frozen is in LMDB. */
  private thaw(): void {
    const { store, layers, room, compactor } = this.index;
    layers.thaw();
    this.storeBytes = usedBytesOf(store);
    this.shrinkLater();
    compactor?.resume();
    void room.renew();
    this.idleMerger?.resume();
  }

  /**
   * A busy thread runs few slices. They grow as the next checkpoint comes closer, or the backlog would grow until the log is full, and with
   * it the memory and the time of a recovery.
   */
  private sliceEntries(): number {
    const { sliceEntries = UMEM_TUNING.sliceEntries, checkpointEntries = UMEM_TUNING.checkpointEntries } = this.options;
    const backlog = this.index.layers.active.count / checkpointEntries;
    return sliceEntries * Math.min(SLICE_GROWTH_MAX, 1 + Math.floor(SLICE_GROWTH_MAX * backlog));
  }

  /** A full file system would not give the blocks back, and the log needs them to free space. */
  private shrinkLater(): void {
    const { log, room } = this.index;
    if (this.shrinkTimer || this.hasStopped || !log.hasGrown) return;
    this.shrinkTimer = setTimeout(() => {
      this.shrinkTimer = undefined;
      if (!this.underWay && !room.shortage && this.hooks.isHealthy()) log.shrink();
      this.shrinkLater();
    }, this.options.logShrinkMs ?? LOG_SHRINK_MS).unref();
  }
}
