import { isDaosError, type Epoch, type EpochRange } from '@daos/common';
import { assert } from '@daos/gurt';

import { EMPTY } from '../layout/bytes.js';
import type { Head } from '../layout/head.js';
import { PREFIX_BYTES } from '../layout/heads.js';
import { IndexKey } from '../layout/index_key.js';
import { ChangeRow, Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import type { Store } from '../store.js';
import { ChangeRows, PendingRow, tickOf, type ChangedKey } from './change_rows.js';

/** The next batch extends a pending row below this size, so that small batches do not add a row each. */
const EXTENDED_BYTES_MAX = 256;
const NO_EPOCHS: EpochRange = { lo: 1n, hi: 0n };
/** The first interval needs no rows, so its place holds the dkeys with deferred rewrites. */
export const DEFERRED: EpochRange = { lo: 0n, hi: 0n };

/**
 * Which dkeys and objects of a container were modified at which epochs. The life of a change:
 *
 * 1. `note` adds it to a pending row, in the batch of the modification itself. Rows sort by the epoch of the write, not by its arrival.
 * 2. Aggregation visits the key if needed, and takes the change out of its row (`ChangePass`).
 * 3. If there is an older snapshot, it is filed: one row per key and interval between two snapshots.
 * 4. When that snapshot is destroyed, the key is visited again, and moves to the preceding interval or is forgotten.
 *
 * The log may name keys that have not changed, or do not exist. Once it is complete, it omits none that has.
 */
export class ChangeLog {
  readonly rows: ChangeRows;
  private readonly key = new IndexKey();
  private readonly row = new PendingRow();
  private rowNo = 0;
  private tick = NO_EPOCHS;
  private isDirty = false;

  constructor(
    private readonly store: Store,
    private readonly containerNo: number,
  ) {
    this.rows = new ChangeRows(store.umem, containerNo);
  }

  /** False until `backfill` has added what was written under an older layout. */
  get isComplete(): boolean {
    return this.store.hasChangeLog && this.store.umem.has(this.rows.keyOf(ChangeRow.COMPLETE));
  }

  markComplete(): void {
    if (this.store.hasChangeLog) this.store.umem.put(this.rows.keyOf(ChangeRow.COMPLETE), EMPTY);
  }

  /** Records a modification of a dkey, or without one of a whole object. */
  note(epoch: Epoch, object: Head, dkey: Head | undefined, needsVisit = true): void {
    if (!this.store.hasChangeLog) return;
    assert(!dkey || dkey.parent === object.no, 'a change names a dkey of its own object');
    const key = dkey ? dkey.indexKey : EMPTY;
    const keyAt = dkey ? PREFIX_BYTES : 0;
    if (epoch < this.tick.lo || epoch > this.tick.hi || !this.row.fits(key.length - keyAt)) {
      this.seal();
      this.rowNo = this.store.heads.takeNo();
      this.tick = tickOf(epoch);
    }
    if (!this.isDirty) this.store.umem.touch();
    this.isDirty = true;
    this.row.add(epoch, needsVisit, object.key, key, keyAt);
  }

  /** A rollback leaves empty keys behind, so all changes of its epoch need a visit. */
  noteAbort(epoch: Epoch): void {
    if (this.store.hasChangeLog) this.store.umem.put(this.rows.keyOf(ChangeRow.ABORTED).u64(epoch), EMPTY);
  }

  /** Called when a batch ends, and before pending rows are read. */
  writeBack(): void {
    if (!this.isDirty) return;
    const { bytes, length } = this.row;
    assert(length > 0 && this.tick !== NO_EPOCHS, 'a pending row has changes, and is written before it is sealed');
    this.store.umem.put(this.rows.keyOf(ChangeRow.PENDING).u64(this.tick.lo).u48(this.rowNo), bytes, 0, length);
    this.isDirty = false;
    if (length >= EXTENDED_BYTES_MAX) this.tick = NO_EPOCHS;
  }

  /** Later changes go to new rows, whose numbers are higher than any taken so far. */
  seal(): void {
    this.writeBack();
    this.row.clear();
    this.tick = NO_EPOCHS;
  }

  /**
   * Files a key under the interval that begins at an epoch. The first interval needs no rows: no snapshot precedes it. False when the
   * index is full: its reserve is for deletions.
   */
  file(interval: Epoch, changed: ChangedKey): boolean {
    return interval === 0n || this.add(this.rows.filedKey(interval, changed));
  }

  private add(key: IndexKey): boolean {
    if (this.store.umem.has(key)) return true;
    if (!this.hasSpaceFor(key.length)) return false;
    this.store.umem.put(key, EMPTY);
    return true;
  }

  get hasDeferred(): boolean {
    return !this.rows.scan(this.rows.span(ChangeRow.FILED, DEFERRED)).next().done;
  }

  /** Records that a dkey has a partly covered extent. False when the index is full. */
  defer(object: Head, dkey: Head): boolean {
    return this.add(this.rows.filedKey(DEFERRED.lo, { object: object.key, sortKey: dkey.indexKey.subarray(PREFIX_BYTES) }));
  }

  hasSpaceFor(bytes: number): boolean {
    try {
      this.store.space.checkUpdate(bytes, 0, 0);
      return true;
    } catch (error) {
      if (isDaosError(error, 'NOSPACE', 'OVERLOAD_RETRY')) return false;
      throw error;
    }
  }

  /** False when no change of the range is pending, and no destroyed snapshot divides it. */
  hasWorkIn({ lo, hi }: EpochRange): boolean {
    const { rows } = this;
    this.writeBack();
    return [rows.span(ChangeRow.FILED, { lo: lo + 1n, hi }), rows.pendingSpan({ lo, hi })].some((span) => !rows.scan(span).next().done);
  }

  /** The heads that a change names. Undefined when one of them is gone. */
  headsOf(changed: ChangedKey): { object: Head; dkey: Head | undefined } | undefined {
    const { heads } = this.store;
    const object = heads.findObject(this.containerNo, unitOidDecode(changed.object));
    if (!object || changed.sortKey.length === 0) return object && { object, dkey: undefined };
    const dkey = heads.at(this.key.space(Space.DKEY).u48(object.no).raw(changed.sortKey).copy());
    return dkey && dkey.no !== 0 ? { object, dkey } : undefined;
  }
}
