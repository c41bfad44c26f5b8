import type { ContentState, DfsStat } from '@daos/dfs';

/** So often a file that is being written is counted within so long. */
export const COUNTS_MAX = 8;
export const WINDOW_MS = 1000;

/**
 * What a file has stored, without its holes. Counting that takes the longer the more pieces it has, and programs may ask after each write, as
 * databases do. So while programs of this mount write it, most answers are the last count and what they have written since.
 */
export class StoredBytes {
  private writtenBytes = 0;
  private counts = 0;
  private windowFromMs = -Infinity;

  constructor(private counted: ContentState = {}) {}

  written(bytes: number): void {
    this.writtenBytes += bytes;
  }

  /** Undefined: it has to be counted, and `found` hears of it. `isWritten`: a program of this mount has it open for writing. */
  known({ size, content }: DfsStat, isWritten: boolean, nowMs: number): bigint | undefined {
    const { epoch, storedBytes } = this.counted;
    if (storedBytes === undefined || epoch === content.epoch) return storedBytes;
    if (nowMs - this.windowFromMs >= WINDOW_MS) [this.windowFromMs, this.counts] = [nowMs, 0];
    if (!isWritten || ++this.counts <= COUNTS_MAX) return undefined;
    const atMost = storedBytes + BigInt(this.writtenBytes);
    return atMost < size ? atMost : size;
  }

  found(counted: ContentState): void {
    this.counted = counted;
    this.writtenBytes = 0;
  }
}
