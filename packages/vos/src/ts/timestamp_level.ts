import type { Epoch } from '@daos/common';
import { assert } from '@daos/gurt';

import { AbsentEntries, type EntityPath } from './absent_entries.js';
import { LruArray } from './lru_array.js';
import { NO_SLOT } from './slot_list.js';
import { sparseInt32 } from './sparse_arrays.js';
import { TimestampRecords } from './timestamp_records.js';

/**
 * Timestamps of all containers, objects, dkeys or akeys. An entity that exists has a positive entry, by its
 * key, as long as it is among the most recently used. One that does not exist (somebody may have read that) has an
 * absent entry, by its path, as long as that is recent. All that fall out of either share negative entries, by hash.
 *
 * Invariant: what is forgotten is never earlier than what is remembered. A positive entry begins with what its absent
 * and its negative one know, and when it falls out its timestamps are merged into the negative one again.
 */
export class TimestampLevel {
  readonly positive: TimestampRecords;
  readonly negative: TimestampRecords;
  /** Undefined: what does not exist has negative entries only. */
  readonly absent: AbsentEntries | undefined;
  /** The slots of the positive entries. */
  readonly array: LruArray;
  /** Negative entry of each slot. */
  private readonly negatives: Int32Array;
  private readonly mask: number;

  /** `negativeCount` is a power of two; `absentCount` may be 0. */
  constructor(positiveCount: number, negativeCount: number, start: Epoch, absentCount = 0) {
    assert(negativeCount > 0 && Math.log2(negativeCount) % 1 === 0, `${negativeCount} negative entries`);
    this.array = new LruArray(positiveCount, (slot) => this.negative.mergeFrom(this.negatives[slot] as number, this.positive, slot));
    this.positive = new TimestampRecords(positiveCount, start, true);
    this.negative = new TimestampRecords(negativeCount, start);
    this.absent = absentCount > 0 ? new AbsentEntries(absentCount, start, this.negative) : undefined;
    this.negatives = sparseInt32(positiveCount);
    this.mask = negativeCount - 1;
  }

  /** Positive entries in use. */
  get count(): number {
    return this.array.count;
  }

  /**
   * The negative entry of an entity. `parent` identifies its parent for good: it must not change when the
   * parent comes into being or falls out, or reads noted before would be overlooked after.
   */
  negativeOf(hash: number, parent: number): number {
    return (hash + parent * 17) & this.mask;
  }

  /** The slot of a positive entry, which is made when there is none. `path` is that of its absent entry. */
  findOrAdd(keyHi: number, keyLo: number, negative: number, path?: EntityPath): number {
    const found = this.array.find(keyHi, keyLo);
    if (found !== NO_SLOT) return found;
    const slot = this.array.allocate(keyHi, keyLo);
    this.negatives[slot] = negative;
    this.positive.copyFrom(slot, this.negative, negative);
    if (path && this.absent) this.absent.mergeInto(this.positive, slot, path);
    return slot;
  }
}
