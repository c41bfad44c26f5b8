import { DaosError } from '@daos/common';

import { compareBytes } from '../../layout/bytes.js';
import type { LmdbStore, StoreKey } from '../lmdb_store.js';
import type { UmemEntry } from '../umem.js';
import { ROW_CHECKSUM_BYTES, rowIsIntact } from './row_checksum.js';

/** Enough of a key to recognize it in a message. */
const SHOWN_KEY_BYTES = 48;

/** One direction of a cursor. lmdb reads the bounds when an iteration begins, and creating a range costs more than a seek. */
interface Direction {
  readonly bounds: { start: StoreKey | undefined };
  readonly rows: Iterable<UmemEntry>;
}

/**
 * Ordered reads of a store whose rows have checksums.
 *
 * A corrupt key can hide intact rows, because it sends a binary search the wrong way. Such a search always ends next to the corrupt key.
 * A position is therefore right if the rows on both sides of it are intact and enclose the key that was searched for.
 */
export class CheckedRows {
  private readonly forward: Direction;
  private readonly backward: Direction;
  /** Backwards from a key, which is included: a misdirected search may have passed exactly that row. */
  private readonly atOrBefore: Direction;

  /** `onDamage` receives each error before it is thrown. */
  constructor(
    store: LmdbStore,
    private readonly path: string,
    private readonly onDamage: (error: DaosError) => void,
  ) {
    const direction = (reverse: boolean, exclusiveStart: boolean): Direction => {
      // no end: the row that ends a scan has to be verified, too
      const bounds = { start: undefined, end: undefined, reverse, exclusiveStart };
      return { bounds, rows: store.getRange(bounds) };
    };
    this.forward = direction(false, false);
    this.backward = direction(true, true);
    this.atOrBefore = direction(true, false);
  }

  /**
   * Up to `limit` rows from `start` on, or backwards from before it, without their checksums. The scan stops at `end`, which is excluded
   * forwards and included backwards. DER_CSUM.
   */
  *scan(start: StoreKey | undefined, end: StoreKey | undefined, reverse: boolean, limit: number): Generator<UmemEntry> {
    if (limit <= 0) return;
    const behind = start && this.verifySide(start, !reverse, 1);
    // callers reuse their keys during the iteration
    const bound = end?.bytes.slice(0, end.length);
    let count = 0;
    for (const row of this.from(start, reverse ? this.backward : this.forward)) {
      const position = count === 0 ? start : undefined;
      this.verify(row, position, reverse);
      if (position && behind && !reverse && isKey(behind, position) && !isKey(row.key, position))
        throw this.damaged(behind, 'cannot be reached');
      if (bound && compareBytes(row.key, bound) < 0 === reverse) return;
      yield { key: row.key, value: row.value.subarray(0, row.value.length - ROW_CHECKSUM_BYTES) };
      if (++count === limit) return;
    }
  }

  /** Verifies a lookup that has missed, by `count` rows on each side of the key. Returns the next key. DER_CSUM. */
  verifyAbsent(key: StoreKey, count: number): Uint8Array | undefined {
    const previous = this.verifySide(key, true, count);
    const next = this.verifySide(key, false, count);
    if (isKey(previous, key) || isKey(next, key)) throw this.damaged(key.bytes.subarray(0, key.length), 'cannot be reached');
    return next;
  }

  /** Reports a corrupt row, and returns the DER_CSUM to throw. */
  damaged(key: Uint8Array, what = 'does not match its checksum'): DaosError {
    const shown = Buffer.from(key.subarray(0, SHOWN_KEY_BYTES)).toString('hex');
    const error = new DaosError('CSUM', `the index ${this.path} is corrupt: record ${shown} ${what}`);
    this.onDamage(error);
    return error;
  }

  private verifySide(key: StoreKey, reverse: boolean, count: number): Uint8Array | undefined {
    let nearest: Uint8Array | undefined;
    let left = count;
    for (const row of this.from(key, reverse ? this.atOrBefore : this.forward)) {
      this.verify(row, key, reverse);
      nearest ??= row.key;
      if (--left === 0) break;
    }
    return nearest;
  }

  /** An intact row on the wrong side of `position` means that a branch page has misdirected the search. */
  private verify(row: UmemEntry, position: StoreKey | undefined, isBefore: boolean): void {
    const { key } = row;
    if (!rowIsIntact(row)) throw this.damaged(key);
    const order = position ? compareKey(key, position) : 0;
    if (isBefore ? order > 0 : order < 0) throw this.damaged(key, 'is out of order');
  }

  private from(start: StoreKey | undefined, { bounds, rows }: Direction): Iterable<UmemEntry> {
    bounds.start = start;
    return rows;
  }
}

function isKey(stored: Uint8Array | undefined, key: StoreKey): boolean {
  return stored !== undefined && compareKey(stored, key) === 0;
}

/** As `compareBytes`, without a view of the key. */
export function compareKey(stored: Uint8Array, { bytes, length }: StoreKey): number {
  const common = stored.length < length ? stored.length : length;
  for (let i = 0; i < common; i++) {
    const difference = (stored[i] as number) - (bytes[i] as number);
    if (difference !== 0) return difference;
  }
  return stored.length - length;
}
