import { assert } from '@daos/gurt';

import { LEVELS_MAX, type LevelSizes } from './level_sizes.js';

export const BASE = 0;
/** Levels that are kept apart, with the base but without the entry level. Each one saves writes, and costs a listing a seek. */
const RUNS_MAX = 4;
/** A dkey comes with at least one akey, so at most half of all rows are dkeys. */
const ROWS_PER_DKEY = 2;
/** The base takes new rows until it is as large as this many full entry levels. */
const BASE_ENTRY_FACTOR = 2;

/** Levels whose rows are being moved to another one. The largest source comes first. */
export interface LevelMerge {
  readonly sources: readonly number[];
  readonly destination: number;
}

/**
 * Decides which level takes new rows, and which are merged. It does no I/O and is not stored: any row may be in any level.
 *
 * 1. A level is the *entry* until it has `entryRows` rows.
 * 2. It is left alone, or is the destination of merges.
 * 3. It is a source of a merge, after which its number is free.
 */
export class LevelPlan {
  /** All that may have rows, the base first. */
  levels: readonly number[];
  entry: number;
  /** No level is in two of them, and the entry is no source. */
  merges: readonly LevelMerge[] = [];

  constructor(
    sizes: LevelSizes,
    private readonly entryRows: number,
  ) {
    this.levels = Array.from({ length: sizes.depth + 1 }, (_, level) => level);
    this.entry = largestFirst(this.levels, sizes).at(-1) ?? BASE;
  }

  /** The level that should take new rows. The caller stores that it exists before it calls `enter`. */
  nextEntry(sizes: LevelSizes, indexRows: number): number {
    if (indexRows / ROWS_PER_DKEY < BASE_ENTRY_FACTOR * this.entryRows) return BASE;
    if (this.entry !== BASE && sizes.rowsOf(this.entry) < this.entryRows) return this.entry;
    for (let level = 1; level <= LEVELS_MAX; level++) if (!this.levels.includes(level)) return level;
    return this.entry;
  }

  /** Sets the entry level, and starts a merge if there are too many others. */
  enter(entry: number, sizes: LevelSizes, indexRows: number): void {
    this.entry = entry;
    this.levels = largestFirst([...new Set([...this.levels, entry])], sizes);
    const upper = this.levels.slice(1);
    if (entry === BASE) {
      this.merges = upper.length > 0 ? [{ sources: upper, destination: BASE }] : [];
      return;
    }
    const busy = this.merges.flatMap(({ sources, destination }) => [...sources, destination]);
    assert(new Set([...busy, entry]).size === busy.length + 1, 'a level has one role at a time');
    const idle = this.levels.filter((level) => level !== entry && !busy.includes(level));
    if (idle.length < 2 || idle.length + this.merges.length <= RUNS_MAX) return;
    const baseRows = upper.reduce((rest, level) => rest - sizes.rowsOf(level), indexRows / ROWS_PER_DKEY);
    const rows = idle.map((level) => Math.max(1, level === BASE ? baseRows : sizes.rowsOf(level)));
    const [destination = BASE, ...sources] = idle.slice(firstToMerge(rows));
    this.merges = [...this.merges, { sources, destination }];
  }

  /** The sources of a merge are empty. */
  finish(merge: LevelMerge): void {
    this.merges = this.merges.filter((other) => other !== merge);
    this.levels = this.levels.filter((level) => !merge.sources.includes(level));
  }
}

/** The base is not counted, and comes first. */
function largestFirst(levels: readonly number[], sizes: LevelSizes): number[] {
  return [BASE, ...levels.filter((level) => level !== BASE).sort((a, b) => sizes.rowsOf(b) - sizes.rowsOf(a))];
}

/**
 * Of descending sizes, the index from which all are merged. A merge rewrites each row once, and the entropy of its sizes is by how much
 * that enlarges a row's level, on average and on a logarithmic scale. So the merge with the highest entropy gains most per byte written.
 */
function firstToMerge(rows: readonly number[]): number {
  const gains = rows.slice(0, -1).map((_, first) => entropy(rows.slice(first)));
  return gains.indexOf(Math.max(...gains));
}

function entropy(rows: readonly number[]): number {
  const total = rows.reduce((sum, count) => sum + count, 0);
  return rows.reduce((sum, count) => sum + (count / total) * Math.log(total / count), 0);
}
