import { isDaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import { compareBytes, copyBytes, ownCopy } from '../../layout/bytes.js';
import { IndexKey } from '../../layout/index_key.js';
import { Space } from '../../layout/spaces.js';
import { compareKey } from '../integrity/checked_rows.js';
import type { CheckedStore } from '../integrity/checked_store.js';
import type { RangeBounds, StoreKey } from '../lmdb_store.js';
import type { UmemEntry } from '../umem.js';
import { KeyRange } from './key_range.js';
import { AFTER_DKEYS, FIRST_DKEY, OBJECT_PREFIX_BYTES, levelOf, objectPrefix } from './level_keys.js';
import { BASE } from './level_plan.js';

/** The rows of each level, and which levels a read can skip. Keys have the form that they have in the base. */
export class LevelRows {
  /**
   * By level; none for an empty level and for the base. A range is extended before a row is written, and narrowed only between transactions,
   * so it encloses the rows that a reader sees whether or not a transaction commits. Ranges are not stored.
   */
  private readonly ranges: (KeyRange | undefined)[] = [];
  private readonly key = new IndexKey();
  private readonly scratch = new IndexKey();

  constructor(
    private readonly store: CheckedStore,
    depth: number,
  ) {
    for (let level = 1; level <= depth; level++) this.readRange(level);
  }

  /** False for the base. */
  hasRange(level: number): boolean {
    return this.ranges[level] !== undefined;
  }

  mayHold(level: number, key: StoreKey): boolean {
    return level === BASE || this.ranges[level]?.contains(key) === true;
  }

  /** For a level above the base. A few old directories make its key range wide, so the filter also records its objects. */
  mayHoldBetween(level: number, from: StoreKey, to: StoreKey): boolean {
    if (!this.ranges[level]?.overlaps(from, to)) return false;
    const isOneObject = from.length >= OBJECT_PREFIX_BYTES && compareKey(objectPrefix(from, this.scratch).toPrefixEnd().copy(), to) >= 0;
    return !isOneObject || this.store.mayHoldObject(this.keyIn(level, from));
  }

  /** As `keyIn`, for a row that is about to be added to the level. */
  admit(level: number, key: StoreKey): StoreKey {
    if (level !== BASE) (this.ranges[level] ??= KeyRange.of(key)).extendTo(key);
    return this.keyIn(level, key);
  }

  /** Sets the range of a level to its first and last row. No transaction may be in flight. */
  readRange(level: number): void {
    try {
      const [first] = this.scan(level, { start: FIRST_DKEY, end: AFTER_DKEYS });
      const [last] = this.scan(level, { start: AFTER_DKEYS, end: FIRST_DKEY, reverse: true });
      this.ranges[level] = first && last && new KeyRange(first.key, last.key);
    } catch (error) {
      if (!isDaosError(error, 'CSUM')) throw error;
      // the store has reported the corruption, and goes on serving the other rows
      this.ranges[level] = new KeyRange(FIRST_DKEY.bytes, AFTER_DKEYS.bytes);
    }
  }

  *scan(level: number, bounds: RangeBounds): Generator<UmemEntry> {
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

  /** The `RowCheck` of the levels: reads reach every row, and all copies of a dkey are equal. */
  check({ key: stored, value }: UmemEntry, mayRepeat: boolean): string | undefined {
    const level = levelOf(stored);
    if (level === BASE) return undefined;
    const key = this.scratch.assign(stored);
    key.bytes[0] = Space.DKEY;
    if (!this.mayHold(level, key)) return `is in level ${level}, where no read looks for it`;
    for (let other = BASE; mayRepeat && other < level; other++) {
      const copy = this.store.find(this.keyIn(other, key));
      if (copy && compareBytes(copy, value) !== 0) return `differs from its copy in level ${other}`;
    }
    return undefined;
  }

  /** The form that a dkey, or the end of all dkeys, has in a level. Lent until the next call. */
  keyIn(level: number, { bytes, length }: StoreKey): IndexKey {
    const { key } = this;
    const beyond = (bytes[0] as number) - Space.DKEY;
    assert(beyond === 0 || (beyond === 1 && length === 1), 'a range of dkeys ends with them');
    copyBytes(bytes, 0, length, key.bytes, 0);
    key.length = length;
    if (level !== BASE) key.bytes[0] = Space.DKEY_LEVEL + level + beyond;
    return key;
  }
}
