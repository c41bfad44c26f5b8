import { setTimeout as sleep } from 'node:timers/promises';

import type { LeveledStore } from './leveled_store.js';

/** Levels that get fewer rows in a period are idle: a page write for each of them is no load. */
const IDLE_ROWS_MAX = 1024;
/** Leaves the thread and the disk to requests between two slices. */
const SLICE_PAUSE_MS = 10;

export interface IdleMergerHooks {
  /** Moves one slice to the base. False when nothing more can be moved now. It does not reject. */
  mergeSlice(): Promise<boolean>;
  /** The store is no longer being modified, and no checkpoint waits for it. */
  onEnded(): void;
}

/**
 * Empties the levels into the base when they get hardly any new rows, so that reads no longer pay for them.
 *
 * 1. While the levels have rows, the new ones are counted in periods.
 * 2. After a period with few, slices are merged. A checkpoint waits for the current slice, and the merge resumes after it.
 * 3. The merge ends when the levels are empty or busy again, or the disk is full.
 */
export class IdleMerger {
  private timer: NodeJS.Timeout | undefined;
  /** `rowsEntered` of the store at the start of the period. */
  private rowsBefore = 0;
  private wasIdle = false;
  private isSuspended = false;
  private isStopped = false;
  private merging: Promise<void> | undefined;

  constructor(
    private readonly store: Pick<LeveledStore, 'rowsEntered' | 'hasRowsInLevels'>,
    private readonly periodMs: number,
    private readonly hooks: IdleMergerHooks,
  ) {}

  /** Nothing else modifies the store until `suspend` is called. */
  resume(): void {
    this.isSuspended = false;
    this.advance();
  }

  /** Resolves when the store may be modified. */
  async suspend(): Promise<void> {
    this.isSuspended = true;
    await this.merging;
  }

  stop(): Promise<void> {
    this.isStopped = true;
    clearTimeout(this.timer);
    return this.suspend();
  }

  private get hasFewNewRows(): boolean {
    return this.store.rowsEntered - this.rowsBefore < IDLE_ROWS_MAX;
  }

  private get isDue(): boolean {
    return this.wasIdle && this.hasFewNewRows && !this.isSuspended;
  }

  private advance(): void {
    if (this.isStopped || !this.store.hasRowsInLevels) {
      this.wasIdle = false;
      return;
    }
    this.timer ??= setTimeout(() => this.endPeriod(), this.periodMs).unref();
    if (this.isDue) this.merging ??= this.merge();
  }

  private endPeriod(): void {
    this.timer = undefined;
    this.wasIdle = this.hasFewNewRows;
    this.rowsBefore = this.store.rowsEntered;
    this.advance();
  }

  private async merge(): Promise<void> {
    do {
      if (!(await this.hooks.mergeSlice())) this.wasIdle = false;
      if (this.isDue) await sleep(SLICE_PAUSE_MS);
    } while (this.isDue);
    this.merging = undefined;
    if (!this.isSuspended) this.hooks.onEnded();
  }
}
