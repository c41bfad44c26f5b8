import { assert } from '@daos/gurt';

import { copyBytes, ownCopy } from '../../layout/bytes.js';
import { IndexKey } from '../../layout/index_key.js';
import { Space } from '../../layout/spaces.js';
import type { CheckedStore } from '../integrity/checked_store.js';
import type { LmdbStore, RangeBounds, StoreKey, StoreSpan } from '../lmdb_store.js';
import { mergeEntries } from '../merge.js';
import type { UmemEntry } from '../umem.js';
import { SIZES_KEY } from './level_keys.js';
import { BASE, LevelPlan, type LevelMerge } from './level_plan.js';
import { LevelSizes } from './level_sizes.js';

/** A transaction of a merge holds no more than this of each source in memory, and one row. */
const MOVE_BYTES_MAX = 1024 * 1024;
const FIRST_DKEY: StoreKey = { bytes: Uint8Array.of(Space.DKEY), length: 1 };
const AFTER_DKEYS: StoreKey = { bytes: Uint8Array.of(Space.DKEY + 1), length: 1 };

/**
 * A store that keeps new dkeys in levels, as a tiered LSM tree does, which its callers do not see.
 *
 * Dkeys arrive in random order, so in one large B-tree each would cost a page write. A new one therefore enters a small level, where
 * many share a page. `merge` combines several levels in one pass over their keys, as `LevelPlan` decides.
 *
 * A row is updated and removed where it is, so there are no tombstones and no stale versions. It is in two levels only after corruption.
 * If that has interrupted its move, both copies stay equal, because every modification applies to all levels that have the key. If it
 * has hidden the row, a new one enters another level, and `copyCorrected` decides between them.
 */
export class LeveledStore implements LmdbStore {
  private sizes: LevelSizes;
  private readonly plan: LevelPlan;
  /** A transaction has changed `sizes`, and has yet to store them. */
  private hasChangedSizes = false;
  private readonly key = new IndexKey();

  /** `levelRowsMin`: the size at which a level stops taking new rows. DER_DF_INVAL, DER_CSUM. */
  constructor(
    private readonly store: CheckedStore,
    levelRowsMin: number,
  ) {
    const row = store.getBinaryFast(SIZES_KEY);
    this.sizes = row ? LevelSizes.decode(row) : new LevelSizes();
    this.plan = new LevelPlan(this.sizes, levelRowsMin);
  }

  getBinaryFast(key: StoreKey): Uint8Array | undefined {
    const { store, plan } = this;
    if (!this.hasLevels(key)) return store.getBinaryFast(key);
    if (!store.mayHold(key)) return undefined;
    for (const level of plan.levels) {
      const found = store.find(this.keyIn(level, key));
      if (found) return found;
    }
    for (const level of plan.levels) store.verifyAbsent(this.keyIn(level, key));
    return undefined;
  }

  /** A range that contains dkeys contains no other rows. */
  getRange(options: object): Iterable<UmemEntry> {
    const bounds = options as RangeBounds;
    const base = this.store.getRange(options);
    return {
      [Symbol.iterator]: () => {
        if (!this.hasLevels(bounds.reverse ? bounds.end : bounds.start)) return base[Symbol.iterator]();
        const levels = this.plan.levels.slice(1).map((level) => this.rowsIn(level, bounds));
        return mergeEntries([base, ...levels], bounds.reverse === true, bounds.limit ?? Infinity);
      },
    };
  }

  put(key: StoreKey, value: Uint8Array | StoreSpan): unknown {
    if (!this.hasLevels(key)) return this.store.put(key, value);
    return this.place(key, (placed) => this.store.put(placed, value));
  }

  putSync(key: StoreKey, value: Uint8Array): boolean {
    if (!this.hasLevels(key)) return this.store.putSync(key, value);
    return this.place(key, (placed) => this.store.putSync(placed, value));
  }

  remove(key: StoreKey): unknown {
    if (!this.hasLevels(key)) return this.store.remove(key);
    return this.whereStored(key, -1, (placed) => this.store.remove(placed));
  }

  removeSync(key: StoreKey): boolean {
    if (!this.hasLevels(key)) return this.store.removeSync(key);
    return this.whereStored(key, -1, (placed) => this.store.removeSync(placed));
  }

  async batch(action: () => void): Promise<boolean> {
    const before = this.sizes.withDepth(this.sizes.depth);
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
    return this.store.transactionSync(() => {
      action();
      if (this.takeChangedSizes()) this.store.putSync(SIZES_KEY, this.sizes.encode());
    });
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
    if (moved === 0) return 0;
    await this.batch(() => {
      for (const { level, rows } of slices) {
        for (const { key, value } of rows) {
          const row = { bytes: key, length: key.length };
          this.store.put(this.keyIn(destination, row), value);
          this.store.remove(this.keyIn(level, row));
        }
        this.count(level, -rows.length);
      }
      this.count(destination, moved);
    });
    return moved;
  }

  /** The first rows of a level before `end`, and the key at which they stop. */
  private readSlice(level: number, end: StoreKey, limit: number): { rows: UmemEntry[]; next: StoreKey } {
    const rows: UmemEntry[] = [];
    let bytes = 0;
    for (const row of this.rowsIn(level, { start: FIRST_DKEY, end })) {
      if (rows.length >= limit || bytes >= MOVE_BYTES_MAX) return { rows, next: { bytes: row.key, length: row.key.length } };
      rows.push(row);
      bytes += row.value.length;
    }
    return { rows, next: end };
  }

  /** The rows of a level, with the keys that they have in the base. */
  private *rowsIn(level: number, bounds: RangeBounds): Generator<UmemEntry> {
    const [start, end] = [bounds.start, bounds.end].map((bound) => {
      const bytes = this.keyIn(level, bound).copy();
      return { bytes, length: bytes.length };
    });
    for (const { key, value } of this.store.getRange({ ...bounds, start, end })) {
      const own = ownCopy(key);
      own[0] = Space.DKEY;
      yield { key: own, value };
    }
  }

  private place(key: StoreKey, write: (placed: StoreKey) => unknown): true {
    if (this.whereStored(key, 0, write)) return true;
    write(this.keyIn(this.plan.entry, key));
    this.count(this.plan.entry, 1);
    return true;
  }

  /** Modifies each level that has the key, and adds `rows` to its count. False when there is none. */
  private whereStored(key: StoreKey, rows: number, modify: (placed: StoreKey) => unknown): boolean {
    if (!this.store.mayHold(key)) return false;
    let isStored = false;
    for (const level of this.plan.levels) {
      const placed = this.keyIn(level, key);
      if (!this.store.holds(placed)) continue;
      isStored = true;
      modify(placed);
      this.count(level, rows);
    }
    if (!isStored) for (const level of this.plan.levels) this.store.verifyGap(this.keyIn(level, key));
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

  /** The form that a dkey, or the end of all dkeys, has in a level. Lent until the next call. */
  private keyIn(level: number, { bytes, length }: StoreKey): IndexKey {
    const { key } = this;
    const beyond = (bytes[0] as number) - Space.DKEY;
    assert(beyond === 0 || (beyond === 1 && length === 1), 'a range of dkeys ends with them');
    copyBytes(bytes, 0, length, key.bytes, 0);
    key.length = length;
    if (level !== BASE) key.bytes[0] = Space.DKEY_LEVEL + level + beyond;
    return key;
  }
}
