import { assert } from '@daos/gurt';

import { Space } from '../../layout/spaces.js';
import type { CheckedStore } from '../integrity/checked_store.js';
import type { LmdbStore, RangeBounds, StoreKey, StoreSpan } from '../lmdb_store.js';
import { mergeEntries } from '../merge.js';
import type { UmemEntry } from '../umem.js';
import { BaseEnds } from './base_ends.js';
import { AFTER_DKEYS, FIRST_DKEY, SIZES_KEY } from './level_keys.js';
import { BASE, LevelPlan, type LevelMerge } from './level_plan.js';
import { LevelRows } from './level_rows.js';
import { LevelSizes } from './level_sizes.js';

/** A transaction of a merge holds no more than this of each source in memory, and one row. */
const MOVE_BYTES_MAX = 1024 * 1024;

/**
 * A store that keeps new dkeys in levels, as a tiered LSM tree does, which its callers do not see.
 *
 * Dkeys arrive in random order, so in one large B-tree each would cost a page write. A new one therefore enters a small level, where
 * many share a page. `merge` combines several levels in one pass over their keys, as `LevelPlan` decides. Dkeys that arrive in order go
 * straight to the base (`BaseEnds`), and reads skip the levels that cannot have their keys (`LevelRows`).
 *
 * A row is updated and removed where it is, so there are no tombstones and no stale versions. It is in two levels only after corruption.
 * If that has interrupted its move, both copies stay equal, because every modification applies to all levels that have the key. If it
 * has hidden the row, a new one enters another level, and `copyCorrected` decides between them.
 */
export class LeveledStore implements LmdbStore {
  /** New dkeys that have gone to a level above the base since the store was opened. */
  rowsEntered = 0;
  private sizes: LevelSizes;
  private plan: LevelPlan;
  /** A transaction has changed `sizes`, and has yet to store them. */
  private hasChangedSizes = false;
  private readonly rows: LevelRows;
  private readonly ends: BaseEnds;

  /** `levelRowsMin`: the size at which a level stops taking new rows. DER_DF_INVAL, DER_CSUM. */
  constructor(
    private readonly store: CheckedStore,
    private readonly levelRowsMin: number,
  ) {
    const row = store.getBinaryFast(SIZES_KEY);
    this.sizes = row ? LevelSizes.decode(row) : new LevelSizes();
    this.plan = new LevelPlan(this.sizes, levelRowsMin);
    this.rows = new LevelRows(store, this.sizes.depth);
    this.ends = new BaseEnds(store);
    store.rowCheck = (stored, mayRepeat) => this.rows.check(stored, mayRepeat);
  }

  /** False when all dkeys are known to be in the base. */
  get hasRowsInLevels(): boolean {
    return this.plan.levels.some((level) => this.rows.hasRange(level));
  }

  getBinaryFast(key: StoreKey): Uint8Array | undefined {
    const { store, plan, rows } = this;
    if (!this.hasLevels(key)) return store.getBinaryFast(key);
    if (!store.mayHold(key)) return undefined;
    for (const level of plan.levels) {
      const found = rows.mayHold(level, key) && store.find(rows.keyIn(level, key));
      if (found) return found;
    }
    for (const level of plan.levels) if (rows.mayHold(level, key)) store.verifyAbsent(rows.keyIn(level, key));
    return undefined;
  }

  /** A range that contains dkeys contains no other rows. */
  getRange(options: object): Iterable<UmemEntry> {
    const bounds = options as RangeBounds;
    const base = this.store.getRange(options);
    return {
      [Symbol.iterator]: () => {
        const [from, to] = bounds.reverse ? [bounds.end, bounds.start] : [bounds.start, bounds.end];
        if (!this.hasLevels(from)) return base[Symbol.iterator]();
        const levels = this.plan.levels.filter((level) => this.rows.mayHoldBetween(level, from, to));
        if (levels.length === 0) return base[Symbol.iterator]();
        const upper = levels.map((level) => this.rows.scan(level, bounds));
        return mergeEntries([base, ...upper], bounds.reverse === true, bounds.limit ?? Infinity);
      },
    };
  }

  put(key: StoreKey, value: Uint8Array | StoreSpan): unknown {
    if (!this.hasLevels(key)) return this.store.put(key, value);
    if (this.whereStored(key, 0, (placed) => this.store.put(placed, value))) return true;
    const level = this.ends.isAppended(key) ? BASE : this.plan.entry;
    if (level !== BASE) this.rowsEntered++;
    this.count(level, 1);
    return this.store.put(this.rows.admit(level, key), value);
  }

  putSync(key: StoreKey, value: Uint8Array): boolean {
    assert(!this.hasLevels(key), 'dkeys are modified in batches');
    return this.store.putSync(key, value);
  }

  remove(key: StoreKey): unknown {
    if (!this.hasLevels(key)) return this.store.remove(key);
    return this.whereStored(key, -1, (placed) => this.store.remove(placed));
  }

  removeSync(key: StoreKey): boolean {
    assert(!this.hasLevels(key), 'dkeys are modified in batches');
    return this.store.removeSync(key);
  }

  async batch(action: () => void): Promise<boolean> {
    const before = this.sizes.withDepth(this.sizes.depth);
    this.ends.forget();
    try {
      return await this.store.batch(() => {
        action();
        if (this.takeChangedSizes()) this.store.put(SIZES_KEY, this.sizes.encode());
      });
    } catch (error) {
      this.sizes = before;
      throw error;
    }
  }

  transactionSync(action: () => unknown): unknown {
    return this.store.transactionSync(action);
  }

  getStats(): ReturnType<LmdbStore['getStats']> {
    return this.store.getStats();
  }

  resetReadTxn(): void {
    this.store.resetReadTxn();
  }

  close(): Promise<void> {
    return this.store.close();
  }

  /**
   * Adapts the levels to the size of the index, and moves up to about `rowsMax` rows in each merge that is in progress, in transactions of
   * `sliceRows`. Nothing else may modify the store meanwhile. A transaction that fails changes nothing that a reader sees.
   */
  async merge(rowsMax: number, sliceRows: number): Promise<void> {
    const { entryCount: indexRows = 0 } = this.store.getStats();
    const { plan } = this;
    const entry = plan.nextEntry(this.sizes, indexRows);
    if (entry > this.sizes.depth) await this.setDepth(entry);
    plan.enter(entry, this.sizes, indexRows);
    for (const merge of plan.merges) {
      let moved = Infinity;
      for (let left = rowsMax; left > 0 && moved > 0; left -= moved) moved = await this.moveSlice(merge, sliceRows);
      if (moved === 0) plan.finish(merge);
    }
    const depth = Math.max(...plan.levels);
    if (depth < this.sizes.depth) await this.setDepth(depth);
  }

  /** Moves about `sliceRows` rows of all levels to the base, under the conditions of `merge`. False when no more are left. */
  async mergeIntoBase(sliceRows: number): Promise<boolean> {
    await this.moveSlice({ sources: this.plan.levels.filter((level) => this.rows.hasRange(level)), destination: BASE }, sliceRows);
    if (this.hasRowsInLevels) return true;
    // one empty level stays, for the next checkpoint
    if (this.sizes.depth > 1) await this.setDepth(1);
    this.plan = new LevelPlan(this.sizes, this.levelRowsMin);
    return false;
  }

  /** A level is stored before it gets rows, and dropped after it has lost them. */
  private async setDepth(depth: number): Promise<void> {
    const sizes = this.sizes.withDepth(depth);
    await this.store.batch(() => this.store.put(SIZES_KEY, sizes.encode()));
    this.sizes = sizes;
  }

  /** Moves the first rows of the sources, up to a common key, so that each page of the destination is written once. Returns their number. */
  private async moveSlice({ sources, destination }: LevelMerge, sliceRows: number): Promise<number> {
    let end = AFTER_DKEYS;
    const slices = sources.map((level) => {
      const { rows, next } = this.readSlice(level, end, Math.ceil(sliceRows / sources.length));
      end = next;
      return { level, rows };
    });
    const moved = slices.reduce((sum, { rows }) => sum + rows.length, 0);
    if (moved > 0) await this.batch(() => slices.forEach(({ level, rows }) => this.move(rows, level, destination)));
    for (const level of sources) this.rows.readRange(level);
    return moved;
  }

  private move(rows: readonly UmemEntry[], source: number, destination: number): void {
    for (const { key, value } of rows) {
      const row = { bytes: key, length: key.length };
      this.store.put(this.rows.admit(destination, row), value);
      this.store.remove(this.rows.keyIn(source, row));
    }
    this.count(source, -rows.length);
    this.count(destination, rows.length);
  }

  /** The first rows of a level before `end`, and the key at which they stop. */
  private readSlice(level: number, end: StoreKey, limit: number): { rows: UmemEntry[]; next: StoreKey } {
    const rows: UmemEntry[] = [];
    let bytes = 0;
    for (const row of this.rows.scan(level, { start: FIRST_DKEY, end })) {
      if (rows.length >= limit || bytes >= MOVE_BYTES_MAX) return { rows, next: { bytes: row.key, length: row.key.length } };
      rows.push(row);
      bytes += row.value.length;
    }
    return { rows, next: end };
  }

  /** Modifies each level that has the key, and adds `rows` to its count. False when there is none. */
  private whereStored(key: StoreKey, rows: number, modify: (placed: StoreKey) => unknown): boolean {
    if (!this.store.mayHold(key)) return false;
    let isStored = false;
    const levels = this.plan.levels.filter((level) => this.rows.mayHold(level, key));
    for (const level of levels) {
      const placed = this.rows.keyIn(level, key);
      if (!this.store.holds(placed)) continue;
      isStored = true;
      modify(placed);
      this.count(level, rows);
    }
    if (!isStored) for (const level of levels) this.store.verifyGap(this.rows.keyIn(level, key));
    return isStored;
  }

  private count(level: number, rows: number): void {
    this.sizes.add(level, rows);
    this.hasChangedSizes ||= level !== BASE && rows !== 0;
  }

  private takeChangedSizes(): boolean {
    const { hasChangedSizes } = this;
    this.hasChangedSizes = false;
    return hasChangedSizes;
  }

  private hasLevels(key: StoreKey): boolean {
    return key.bytes[0] === Space.DKEY && this.sizes.depth > 0;
  }
}
