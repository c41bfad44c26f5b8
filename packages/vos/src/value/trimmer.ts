import { setImmediate } from 'node:timers/promises';

import type { BioFile } from '@daos/bio';
import { isDaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { VEA_BLOCK_BYTES, type Vea } from '@daos/vea';

import type { Umem } from '../umem/umem.js';

/** Space is returned in aligned segments of 1 MiB: smaller holes would fragment the file for little gain. */
const SEGMENT_BLOCKS = 256;
const SEGMENT_BYTES = SEGMENT_BLOCKS * VEA_BLOCK_BYTES;
/** Writes wait for a trim, so one covers at most 32 MiB. */
const RUN_SEGMENTS_MAX = 32;
const INTERVAL_MS = 6000;
/** A shard that has allocated more than 8 MiB in an interval is busy: it will reuse its free blocks, which is faster than new ones. */
const BUSY_BLOCKS = 2048;
/** A busy shard keeps the free blocks that it needs for so many intervals: they outlast the time from one aggregation to the next. */
const KEPT_INTERVALS = 8;
/** A segment that is not entirely free after this many passes holds live data. They outlast the aging of freed blocks. */
const PASSES_MAX = 6;
/** Aged extents that are released, or segments that are examined, before other work gets a turn. */
const SLICE_ENTRIES = 1024;
/** What a file may occupy beyond its live data without a sweep, for preallocation: a share of that data, within limits. */
const SLACK_SHARE = 4;
const SLACK_BYTES = { min: 16 * 1024 * 1024, max: 256 * 1024 * 1024 } as const;

/**
 * Returns the freed blocks of a data file to the file system, except those that a busy shard is about to reuse.
 *
 * It trims only blocks that the allocator could hand out at that moment: their release is sealed in the log, so neither the index nor a
 * recovery refers to them, and a trim is as safe as a write there. Nothing is stored; blocks that were freed before the shard was opened are
 * found by one sweep, which starts with the first block that is freed afterwards.
 */
export class Trimmer {
  /** Segments in which blocks were freed, with the passes that are left for them. */
  private readonly candidates = new Map<number, number>();
  /** The next segment of the sweep; undefined when that is complete. */
  private sweepAt: number | undefined = 0;
  private allocatedBlocks = 0;
  /** Set from the first freed block until the end of the pass. */
  private timer: NodeJS.Timeout | undefined;
  private isStopped = false;

  constructor(
    private readonly umem: Pick<Umem, 'checkWritable'>,
    private readonly file: Pick<BioFile, 'trim' | 'allocatedBytes' | 'preallocated'>,
    private readonly vea: Vea,
  ) {}

  allocated(blocks: number): void {
    this.allocatedBlocks += blocks;
  }

  freed(block: number, blocks: number): void {
    if (this.isStopped) return;
    this.nominate(block * VEA_BLOCK_BYTES, (block + blocks) * VEA_BLOCK_BYTES, PASSES_MAX);
    this.schedule();
  }

  stop(): void {
    this.isStopped = true;
    clearTimeout(this.timer);
    this.forget();
  }

  /** Trims the segments that are free and have aged. */
  async pass(): Promise<void> {
    await this.releaseAged();
    // freed blocks are reused first, so the writes will not reach what was preallocated for them
    if (!this.isBusy) for (const { start, end } of this.file.preallocated()) this.nominate(start, end, 1);
    const segments = Uint32Array.from(this.candidates.keys()).sort();
    for (let i = 0; i < segments.length && this.mayRun; i++) {
      if (i % SLICE_ENTRIES === 0) await setImmediate();
      await this.trimCandidate(segments[i] as number);
    }
    await this.sweep();
  }

  private get isBusy(): boolean {
    return this.allocatedBlocks > BUSY_BLOCKS;
  }

  private get mayRun(): boolean {
    return !this.isStopped && (!this.isBusy || this.spareBytes > KEPT_INTERVALS * this.allocatedBlocks * VEA_BLOCK_BYTES);
  }

  /** Live data, and blocks that are still aging. */
  private get usedBytes(): number {
    const { vea } = this;
    return (vea.totalBlocks - vea.freeBlocks + vea.statistics().agingBlocks) * VEA_BLOCK_BYTES;
  }

  private get spareBytes(): number {
    return this.file.allocatedBytes() - this.usedBytes;
  }

  private nominate(start: number, end: number, passes: number): void {
    const { candidates } = this;
    for (let segment = Math.floor(start / SEGMENT_BYTES); segment * SEGMENT_BYTES < end; segment++) {
      candidates.set(segment, Math.max(passes, candidates.get(segment) ?? 0));
    }
  }

  private schedule(): void {
    if (this.timer) return;
    this.allocatedBlocks = 0;
    this.timer = setTimeout(() => void this.passOnTime(), INTERVAL_MS).unref();
  }

  private async passOnTime(): Promise<void> {
    try {
      await this.pass();
    } catch (error) {
      // a full file system refuses modifications of the index only for a while
      if (!isDaosError(error, 'NOSPACE')) this.giveUp(error);
    }
    this.timer = undefined;
    if (!this.isStopped && (this.candidates.size > 0 || this.sweepAt !== undefined)) this.schedule();
  }

  private giveUp(error: unknown): void {
    if (!this.isStopped && !isDaosError(error, 'SHUTDOWN')) getLogger('vos').warn(`cannot trim the data file: ${String(error)}`);
    this.forget();
  }

  private forget(): void {
    this.candidates.clear();
    this.sweepAt = undefined;
  }

  /** The allocator does this only while it allocates or frees. */
  private async releaseAged(): Promise<void> {
    while (!this.isStopped) {
      // dissolving an empty chunk writes rows
      this.umem.checkWritable();
      if ((await this.vea.flush({ force: false, entriesMax: SLICE_ENTRIES })) < SLICE_ENTRIES) return;
      await setImmediate();
    }
  }

  private async trimCandidate(segment: number): Promise<void> {
    const { candidates } = this;
    const passesLeft = candidates.get(segment);
    if (passesLeft === undefined) return;
    if (passesLeft > 1) candidates.set(segment, passesLeft - 1);
    else candidates.delete(segment);
    await this.trimFrom(segment, (next) => next === segment || candidates.has(next));
  }

  private async sweep(): Promise<void> {
    for (let steps = 1; this.sweepAt !== undefined && this.mayRun; steps++) {
      const segment = this.sweepAt;
      const slackBytes = Math.min(Math.max(this.usedBytes / SLACK_SHARE, SLACK_BYTES.min), SLACK_BYTES.max);
      const isDone = segment * SEGMENT_BLOCKS >= this.vea.totalBlocks || this.spareBytes <= slackBytes;
      this.sweepAt = isDone ? undefined : segment + Math.max(1, await this.trimFrom(segment, () => true));
      if (steps % SLICE_ENTRIES === 0) await setImmediate();
    }
  }

  /**
   * Trims a run of free segments, and returns its length. Nothing may be awaited between the check that they are free and the call of
   * `trim`: they could be reserved meanwhile.
   */
  private async trimFrom(first: number, isWanted: (segment: number) => boolean): Promise<number> {
    let end = first;
    while (end - first < RUN_SEGMENTS_MAX && isWanted(end) && this.vea.isFree('transient', end * SEGMENT_BLOCKS, SEGMENT_BLOCKS)) {
      this.candidates.delete(end++);
    }
    if (end > first && !(await this.file.trim(first * SEGMENT_BYTES, (end - first) * SEGMENT_BYTES))) this.stop();
    return end - first;
  }
}
