import { isNoRoom } from '@daos/common';
import { getLogger } from '@daos/gurt';

const log = getLogger('bio');

/** Blocks are had for this much of a file at a time: few enough bytes to lose, enough writes to share the cost. */
const REGION_BYTES = 64 * 1024 * 1024;
/** After a region was refused for want of room, writes get their own blocks alone for so long. */
const REFUSED_MS = 10_000;

interface Range {
  readonly offset: number;
  readonly length: number;
}

/**
 * Gets the blocks of a sparse file from the file system ahead of the writes. A flush whose writes had no blocks yet
 * waits for the file system's journal, several times as long as the data takes. Writes that come to the second half of a
 * region have the next one allocated beside them, so that those who go on there find it ready.
 */
export class Allocation {
  private readonly known = new Set<number>();
  private readonly underWay = new Map<number, Promise<void>>();
  /** False when a region was refused that nobody needed yet: from then on each is asked for by those who do. */
  private looksAhead = true;
  private possible: boolean;
  private refusedUntil = 0;

  /** `allocate` gives a range its blocks; it changes no content and no size. `fileBytes` 0: not a file. */
  constructor(
    private fileBytes: number,
    private readonly allocate: (offset: number, length: number) => Promise<void>,
  ) {
    this.possible = fileBytes > 0;
  }

  /** True when a range has its blocks for sure, so that a write there cannot find the file system full. */
  has(offset: number, length: number): boolean {
    if (this.fileBytes === 0) return true;
    for (let region = Math.floor(offset / REGION_BYTES); region * REGION_BYTES < offset + length; region++) {
      if (!this.known.has(region)) return false;
    }
    return true;
  }

  /**
   * Undefined when the ranges have their blocks already. Else the promise fails when the file system has no room for them: a write that
   * went ahead would find out at its flush only, and a failed flush loses data without telling which.
   */
  prepare(ranges: readonly Range[]): Promise<void> | undefined {
    if (!this.possible) return undefined;
    let missing: Set<number> | undefined;
    for (const { offset, length } of ranges) {
      for (const region of regionsOf(offset, length)) if (!this.known.has(region)) (missing ??= new Set()).add(region);
      this.lookAhead(offset + length);
    }
    return missing && this.prepareRegions(missing, ranges);
  }

  /** The file has become longer: its former last region may lack blocks. */
  extended(fileBytes: number): void {
    this.known.delete(Math.floor(this.fileBytes / REGION_BYTES));
    this.fileBytes = fileBytes;
  }

  /** A range has lost its blocks. */
  punched(offset: number, length: number): void {
    for (const region of regionsOf(offset, length)) this.known.delete(region);
  }

  /** Resolves when nothing is asked of the file system any more. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.underWay.values());
  }

  private async prepareRegions(regions: ReadonlySet<number>, ranges: readonly Range[]): Promise<void> {
    if (performance.now() < this.refusedUntil) return this.takeRanges(ranges);
    for (const region of regions) {
      try {
        await this.take(region);
      } catch (error) {
        if (isNoRoom(error)) {
          this.refusedUntil = performance.now() + REFUSED_MS;
          return this.takeRanges(ranges);
        }
        // such a file system finds blocks as it is written to
        this.possible = false;
        log.info('space is allocated as it is written', { reason: String(error) });
        return;
      }
    }
  }

  private async takeRanges(ranges: readonly Range[]): Promise<void> {
    for (const { offset, length } of ranges) if (!this.has(offset, length)) await this.allocate(offset, length);
  }

  private take(region: number): Promise<void> {
    const underWay = this.underWay.get(region);
    if (underWay) return underWay;
    const offset = region * REGION_BYTES;
    const regionBytes = (): number => Math.min(REGION_BYTES, this.fileBytes - offset);
    const length = regionBytes();
    const taken = this.allocate(offset, length)
      .then(() => {
        // the file may have been extended meanwhile
        if (length === regionBytes()) this.known.add(region);
      })
      .finally(() => this.underWay.delete(region));
    this.underWay.set(region, taken);
    return taken;
  }

  private lookAhead(end: number): void {
    const next = Math.floor((end + REGION_BYTES / 2) / REGION_BYTES);
    if (this.known.has(next) || !this.known.has(next - 1) || !this.looksAhead || next * REGION_BYTES >= this.fileBytes) return;
    this.take(next).catch(() => (this.looksAhead = false));
  }
}

function regionsOf(offset: number, length: number): number[] {
  const first = Math.floor(offset / REGION_BYTES);
  const last = Math.floor((offset + length - 1) / REGION_BYTES);
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}
