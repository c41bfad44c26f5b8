import type { Epoch } from '@daos/common';

import { LruArray } from './lru_array.js';
import { NO_SLOT } from './slot_list.js';
import { sparseInt32 } from './sparse_arrays.js';
import { TimestampRecords } from './timestamp_records.js';

/** Which entity, whether it exists or not: a hash of its own hash and the path of its parent, so long that two are never alike. */
export interface EntityPath {
  readonly pathHi: number;
  readonly pathLo: number;
}

/**
 * Timestamps of entities that do not exist, each with an entry of its own while it is among the most recently used: by
 * its path. One that falls out is merged into the negative entry that it shares with others.
 */
export class AbsentEntries {
  readonly records: TimestampRecords;
  private readonly array: LruArray;
  /** Negative entry of each slot. */
  private readonly negatives: Int32Array;

  constructor(count: number, start: Epoch, negative: TimestampRecords) {
    this.array = new LruArray(count, (slot) => negative.mergeFrom(this.negatives[slot] as number, this.records, slot));
    this.records = new TimestampRecords(count, start, true);
    this.negatives = sparseInt32(count);
  }

  /** The slot of an entity's entry, which becomes the most recently used; `NO_SLOT` when it has none. */
  find({ pathHi, pathLo }: EntityPath): number {
    return this.array.find(pathHi, pathLo);
  }

  /** The slot of an entry, which is made when there is none: nothing is noted in it then. */
  findOrAdd(path: EntityPath, negative: number): number {
    const found = this.find(path);
    if (found !== NO_SLOT) return found;
    const { pathHi, pathLo } = path;
    const slot = this.array.allocate(pathHi, pathLo);
    this.negatives[slot] = negative;
    this.records.clear(slot);
    return slot;
  }

  /** Adds what is known of an entity to a record of its own. */
  mergeInto(records: TimestampRecords, record: number, path: EntityPath): void {
    const slot = this.array.find(path.pathHi, path.pathLo);
    if (slot !== NO_SLOT) records.mergeFrom(record, this.records, slot);
  }
}
