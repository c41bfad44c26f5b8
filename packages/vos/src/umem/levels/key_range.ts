import { compareKey } from '../integrity/checked_rows.js';
import type { StoreKey } from '../lmdb_store.js';

/** Encloses the dkeys of a level, in the form that they have in the base. Both ends are included. */
export class KeyRange {
  constructor(
    private first: Uint8Array,
    private last: Uint8Array,
  ) {}

  static of(key: StoreKey): KeyRange {
    return new KeyRange(copyOf(key), copyOf(key));
  }

  contains(key: StoreKey): boolean {
    return compareKey(this.first, key) <= 0 && compareKey(this.last, key) >= 0;
  }

  /** `to` is excluded. */
  overlaps(from: StoreKey, to: StoreKey): boolean {
    return compareKey(this.first, to) < 0 && compareKey(this.last, from) >= 0;
  }

  extendTo(key: StoreKey): void {
    if (compareKey(this.last, key) < 0) this.last = copyOf(key);
    else if (compareKey(this.first, key) > 0) this.first = copyOf(key);
  }
}

function copyOf({ bytes, length }: StoreKey): Uint8Array {
  return Uint8Array.prototype.slice.call(bytes, 0, length);
}
