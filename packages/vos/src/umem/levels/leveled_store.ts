import { assert } from '@daos/gurt';

import { copyBytes } from '../../layout/bytes.js';
import { IndexKey } from '../../layout/index_key.js';
import { Meta, Space } from '../../layout/spaces.js';
import type { CheckedStore } from '../integrity/checked_store.js';
import type { LmdbStore, RangeBounds, StoreKey, StoreSpan } from '../lmdb_store.js';
import { mergeEntries } from '../merge.js';
import type { UmemEntry } from '../umem.js';
import { LevelSizes, depthFor, levelCapacity } from './level_sizes.js';

/** A transaction of a merge holds no more than this in memory, and one row. */
const MOVE_BYTES_MAX = 1024 * 1024;
const SIZES_KEY = new IndexKey().space(Space.META).u8(Meta.LEVELS);
const FIRST_DKEY: StoreKey = { bytes: Uint8Array.of(Space.DKEY), length: 1 };
const AFTER_DKEYS: StoreKey = { bytes: Uint8Array.of(Space.DKEY + 1), length: 1 };

/**
 * A store that keeps new dkeys in levels, as an LSM tree does, which its callers do not see.
 *
 * Dkeys arrive in random order, so in one large B-tree each would cost a page write. A new one therefore enters the smallest level, where
 * many share a page. `merge` moves runs of neighboring rows one level down, and finally to the base, level 0.
 *
 * A row is updated and removed where it is, so there are no tombstones and no stale versions. It is in two levels only if corruption has
 * interrupted its move. Every modification applies to all levels that have the key, so both copies stay equal.
 */
export class LeveledStore implements LmdbStore {
  private sizes: LevelSizes;
  /** The level that takes new rows. Those above it are being emptied. */
  private entryLevel: number;
  /** A transaction has changed `sizes`, and has yet to store them. */
  private hasChangedSizes = false;
  /** By level: where its next move begins. The position rotates, so it meets the rows where they are densest. */
  private readonly cursors = new Map<number, StoreKey>();
  private readonly key = new IndexKey();

  /** `levelRowsMin`: the size of the smallest level that is worth having. DER_DF_INVAL, DER_CSUM. */
  constructor(
    private readonly store: CheckedStore,
    private readonly levelRowsMin: number,
  ) {
    const row = store.getBinaryFast(SIZES_KEY);
    this.sizes = row ? LevelSizes.decode(row) : new LevelSizes();
    this.entryLevel = this.sizes.depth;
  }

  getBinaryFast(key: StoreKey): Uint8Array | undefined {
    let found = this.store.getBinaryFast(key);
    if (key.bytes[0] !== Space.DKEY) return found;
    for (let level = 1; !found && level <= this.sizes.depth; level++) found = this.store.getBinaryFast(this.keyIn(level, key));
    return found;
  }

  /** A range that contains dkeys contains no other rows. */
  getRange(options: object): Iterable<UmemEntry> {
    const bounds = options as RangeBounds;
    const base = this.store.getRange(options);
    return {
      [Symbol.iterator]: () => {
        if (!this.hasLevels(bounds.reverse ? bounds.end : bounds.start)) return base[Symbol.iterator]();
        const levels = Array.from({ length: this.sizes.depth }, (_, at) => this.rowsIn(at + 1, bounds));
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
   * Adapts the levels to the size of the index, and moves up to about `rowsMax` rows out of each one that is too large, in transactions of
   * `sliceRows`. Nothing else may modify the store meanwhile. A transaction that fails changes nothing that a reader sees.
   */
  async merge(rowsMax: number, sliceRows: number): Promise<void> {
    const { entryCount: indexRows = 0 } = this.store.getStats();
    const wanted = depthFor(indexRows, this.levelRowsMin);
    if (wanted > this.sizes.depth) await this.setDepth(wanted);
    this.entryLevel = wanted;
    for (let level = this.sizes.depth; level > 0; level--) {
      const excess = level > wanted ? Infinity : this.sizes.rowsOf(level) - levelCapacity(level, indexRows) - sliceRows;
      for (let left = Math.min(excess, rowsMax); left > 0; left -= sliceRows) if (!(await this.moveDown(level, sliceRows))) break;
    }
    const { depth } = this.sizes;
    if (depth > wanted && this.readSlice(depth, FIRST_DKEY, 1).length === 0) await this.setDepth(depth - 1);
  }

  /** A level is stored before it gets rows, and dropped after it has lost them. */
  private async setDepth(depth: number): Promise<void> {
    const sizes = this.sizes.withDepth(depth);
    await this.store.batch(() => this.store.put(SIZES_KEY, sizes.encode()));
    this.sizes = sizes;
  }

  /** False when the level is empty. */
  private async moveDown(level: number, sliceRows: number): Promise<boolean> {
    let rows = this.readSlice(level, this.cursors.get(level) ?? FIRST_DKEY, sliceRows);
    if (rows.length === 0) rows = this.readSlice(level, FIRST_DKEY, sliceRows);
    const last = rows.at(-1);
    if (!last) return false;
    await this.batch(() => {
      for (const { key, value } of rows) {
        const row = { bytes: key, length: key.length };
        this.store.put(this.keyIn(level - 1, row), value);
        this.store.remove(this.keyIn(level, row));
      }
      this.count(level - 1, rows.length);
      this.count(level, -rows.length);
    });
    this.store.resetReadTxn();
    this.cursors.set(level, { bytes: last.key, length: last.key.length });
    return true;
  }

  private readSlice(level: number, start: StoreKey, limit: number): UmemEntry[] {
    const rows: UmemEntry[] = [];
    let bytes = 0;
    for (const row of this.rowsIn(level, { start, end: AFTER_DKEYS, limit })) {
      rows.push(row);
      bytes += row.value.length;
      if (bytes >= MOVE_BYTES_MAX) break;
    }
    return rows;
  }

  /** The rows of a level, with the keys that they have in the base. */
  private *rowsIn(level: number, bounds: RangeBounds): Generator<UmemEntry> {
    const [start, end] = [bounds.start, bounds.end].map((bound) => {
      const bytes = this.keyIn(level, bound).copy();
      return { bytes, length: bytes.length };
    });
    for (const { key, value } of this.store.getRange({ ...bounds, start, end })) {
      const own = Uint8Array.from(key);
      own[0] = Space.DKEY;
      yield { key: own, value };
    }
  }

  private place(key: StoreKey, write: (placed: StoreKey) => unknown): true {
    if (this.whereStored(key, 0, write)) return true;
    write(this.keyIn(this.entryLevel, key));
    this.count(this.entryLevel, 1);
    return true;
  }

  /** Modifies each level that has the key, and adds `rows` to its count. False when there is none. */
  private whereStored(key: StoreKey, rows: number, modify: (placed: StoreKey) => unknown): boolean {
    let isStored = false;
    for (let level = 0; level <= this.sizes.depth; level++) {
      const placed = this.keyIn(level, key);
      if (!this.store.holds(placed)) continue;
      isStored = true;
      modify(placed);
      this.count(level, rows);
    }
    return isStored;
  }

  private count(level: number, rows: number): void {
    this.sizes.add(level, rows);
    this.hasChangedSizes ||= level > 0 && rows !== 0;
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
    if (level > 0) key.bytes[0] = Space.DKEY_LEVEL + level + beyond;
    return key;
  }
}
