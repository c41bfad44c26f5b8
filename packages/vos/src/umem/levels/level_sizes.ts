import { DaosError } from '@daos/common';

import { getU48, setU48, viewOf } from '../../layout/bytes.js';

export const LEVELS_MAX = 16;
const COUNT_BYTES = 6;

/**
 * How many rows each level above the base has, stored as one u48 per level.
 * The counts only steer merges; the number of levels decides where reads look.
 */
export class LevelSizes {
  constructor(private readonly counts: number[] = []) {}

  /** DER_DF_INVAL. */
  static decode(row: Uint8Array): LevelSizes {
    const depth = row.length / COUNT_BYTES;
    if (!Number.isInteger(depth) || depth > LEVELS_MAX) throw new DaosError('DF_INVAL', 'the index has an invalid table of levels');
    const view = viewOf(row);
    return new LevelSizes(Array.from({ length: depth }, (_, at) => getU48(view, at * COUNT_BYTES)));
  }

  encode(): Uint8Array {
    const row = new Uint8Array(this.depth * COUNT_BYTES);
    for (const [at, count] of this.counts.entries()) setU48(viewOf(row), at * COUNT_BYTES, count);
    return row;
  }

  get depth(): number {
    return this.counts.length;
  }

  rowsOf(level: number): number {
    return this.counts[level - 1] ?? 0;
  }

  /** The base, level 0, is not counted. */
  add(level: number, rows: number): void {
    if (level > 0) this.counts[level - 1] = Math.max(0, this.rowsOf(level) + rows);
  }

  /** A copy with that many levels. */
  withDepth(depth: number): LevelSizes {
    return new LevelSizes(Array.from({ length: depth }, (_, at) => this.rowsOf(at + 1)));
  }
}
