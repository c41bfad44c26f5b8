import { isNoRoom } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { ByteRanges, type ByteRange } from './byte_ranges.js';

const log = getLogger('bio');

/** Blocks are allocated in aligned units, so that small writes share one call. */
const UNIT_BYTES_MIN = 128 * 1024;
/** Which blocks a reopened file has is learned one unit at a time, so a large file has large units: about this many cover it. */
const UNITS_PER_FILE = 1024;
/** A run of writes has a quarter of its length preallocated, and at least one unit. */
const AHEAD_SHARE = 4;
const STEP_BYTES_MAX = 64 * 1024 * 1024;
/** After the file system was found full, writes get only their own blocks for this long. */
const REFUSED_MS = 10_000;

interface Range {
  readonly offset: number;
  readonly length: number;
}

interface Request extends ByteRange {
  readonly done: Promise<void>;
}

/**
 * Allocates the blocks of a sparse file ahead of its writes. A write to allocated blocks cannot find the file system full, so an index may
 * refer to it before it is flushed. Preallocation grows with the run of blocks that a write extends: a file that holds little takes little.
 */
export class Allocation {
  private readonly allocated = new ByteRanges();
  /** For each run that is longer than a few units, what was last preallocated behind it. */
  private readonly ahead = new ByteRanges();
  private readonly requests = new Set<Request>();
  private readonly unitBytes: number;
  private isSupported: boolean;
  private refusedUntil = 0;

  /** `allocate` gives a range its blocks; it changes no content and no size. `fileBytes` 0: not a file. `occupiedBytes`: its blocks so far. */
  constructor(
    private fileBytes: number,
    private readonly allocate: (offset: number, length: number) => Promise<void>,
    occupiedBytes = 0,
  ) {
    this.unitBytes = Math.min(Math.max(2 ** Math.floor(Math.log2(occupiedBytes / UNITS_PER_FILE)), UNIT_BYTES_MIN), STEP_BYTES_MAX);
    this.isSupported = fileBytes > 0;
  }

  /** True when a range has its blocks for sure, so that a write there cannot find the file system full. */
  has(offset: number, length: number): boolean {
    return this.fileBytes === 0 || this.allocated.around(offset, offset + length) !== undefined;
  }

  /** Ranges that were allocated ahead of long runs of writes, which may never have reached them. */
  preallocated(): ByteRange[] {
    return this.ahead.list();
  }

  /**
   * Undefined when the ranges have their blocks already. Otherwise the promise rejects when the file system has no space for them: a write
   * that went ahead would fail only at its flush, and a failed flush loses data without reporting which.
   */
  prepare(ranges: readonly Range[]): Promise<void> | undefined {
    if (!this.isSupported) return undefined;
    let missing: Range[] | undefined;
    for (const range of ranges) {
      if (this.has(range.offset, range.length)) this.lookAhead(range);
      else (missing ??= []).push(range);
    }
    return missing && this.prepareMissing(missing);
  }

  /** The file has become longer. */
  extended(fileBytes: number): void {
    this.fileBytes = fileBytes;
  }

  /** A range has lost its blocks. */
  punched(offset: number, length: number): void {
    this.allocated.remove(offset, offset + length);
    this.ahead.remove(offset, offset + length);
  }

  /** Resolves when the allocations that are in flight have ended. */
  async idle(): Promise<void> {
    await Promise.allSettled([...this.requests].map(({ done }) => done));
  }

  private get isRefused(): boolean {
    return performance.now() < this.refusedUntil;
  }

  private async prepareMissing(ranges: readonly Range[]): Promise<void> {
    for (const range of ranges) {
      const { offset, length } = range;
      const end = offset + length;
      if (!this.has(offset, length) && !this.isRefused) await this.tryRequest(offset - (offset % this.unitBytes), this.unitEnd(end));
      if (!this.isSupported) return;
      if (!this.has(offset, length)) await this.request(offset, end);
      this.lookAhead(range);
    }
  }

  /** Preallocates behind a write when less than half of its run's share is left. */
  private lookAhead({ offset, length }: Range): void {
    const end = offset + length;
    const run = this.allocated.around(offset, end);
    if (!run) return;
    const aheadBytes = Math.min(Math.max((end - run.start) / AHEAD_SHARE, this.unitBytes), STEP_BYTES_MAX);
    if (run.end - end >= aheadBytes / 2 || run.end >= this.fileBytes || this.requestAround(run.end, run.end + 1) || this.isRefused) return;
    const aheadEnd = this.unitEnd(end + aheadBytes);
    void this.tryRequest(run.end, aheadEnd);
    if (aheadBytes === this.unitBytes) return;
    this.ahead.remove(run.start, end);
    this.ahead.add(end, aheadEnd);
  }

  private unitEnd(end: number): number {
    return Math.min(Math.ceil(end / this.unitBytes) * this.unitBytes, this.fileBytes);
  }

  private async tryRequest(start: number, end: number): Promise<void> {
    try {
      await this.request(start, end);
    } catch (error) {
      if (isNoRoom(error)) this.refusedUntil = performance.now() + REFUSED_MS;
      else if (this.isSupported) {
        this.isSupported = false;
        log.info('space is allocated as it is written', { reason: String(error) });
      }
    }
  }

  private request(start: number, end: number): Promise<void> {
    const earlier = this.requestAround(start, end);
    if (earlier) return earlier.done;
    const done = this.allocate(start, end - start)
      .then(() => this.allocated.add(start, end))
      .finally(() => this.requests.delete(request));
    const request = { start, end, done };
    this.requests.add(request);
    return done;
  }

  private requestAround(start: number, end: number): Request | undefined {
    for (const request of this.requests) if (request.start <= start && end <= request.end) return request;
    return undefined;
  }
}
