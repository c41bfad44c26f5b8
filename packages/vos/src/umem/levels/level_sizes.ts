import { DaosError } from '@daos/common';

import { getU48, setU48, viewOf } from '../../layout/bytes.js';

/** Each level has this many times the rows of the one above it. A merge writes about half as many bytes per byte that it moves. */
const FANOUT = 8;
/** A dkey comes with at least one akey, so at most half of all rows are dkeys. */
const ROWS_PER_DKEY = 2;
/** Enough for 2^48 rows. */
export const LEVELS_MAX = 16;
const COUNT_BYTES = 6;

/**
 * How many rows each level above the base has, and how many it should have in an index of `indexRows` rows. Level 1 is the largest.
 * Stored as one u48 per level. The counts only steer merges; the number of levels decides where reads look.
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

export function levelCapacity(level: number, indexRows: number): number {
  return Math.floor(indexRows / ROWS_PER_DKEY / FANOUT ** level);
}

/** The number of levels for which the smallest one holds at least `rowsMin` rows. */
export function depthFor(indexRows: number, rowsMin: number): number {
  let depth = 0;
  while (depth < LEVELS_MAX && levelCapacity(depth + 1, indexRows) >= rowsMin) depth++;
  return depth;
}
