import type { Epoch, EpochRange } from '@daos/common';
import { assert } from '@daos/gurt';

import { EMPTY, copyBytes, getU48, viewOf } from '../layout/bytes.js';
import { IndexKey } from '../layout/index_key.js';
import { ChangeRow, Space } from '../layout/spaces.js';
import { OID_BYTES } from '../layout/unit_oid.js';
import type { Umem, UmemEntry } from '../umem/umem.js';

/** A dkey, or with an empty `sortKey` an object with everything below it. */
export interface ChangedKey {
  /** The encoded `UnitOid`. */
  readonly object: Uint8Array;
  readonly sortKey: Uint8Array;
}

/** A modification that aggregation has not processed. */
export interface PendingChange extends ChangedKey {
  readonly epoch: Epoch;
  /** False for the first write of a dkey, which leaves nothing to reclaim or merge. */
  readonly needsVisit: boolean;
}

/** Index keys from `from` to before `to`. */
export interface RowSpan {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/** The epochs of a pending row differ only in these bits: 0.27 s of the clock. */
const TICK_MASK = 0xffff_ffffn;
/** Space, container and kind of row. An epoch follows. */
const EPOCH_AT = 8;
const TAIL_AT = EPOCH_AT + 8;
const PAGE_ROWS = 32;

/** An entry of a pending row: low half of the epoch u32 | flags and length of the sort key u16 | object, unless repeated | sort key. */
const ENTRY_FIXED_BYTES = 6;
const NEEDS_VISIT = 0x8000;
const HAS_OBJECT = 0x4000;
const LENGTH_MASK = 0x3fff;
/** Fits the longest entry, and three rows into a page of the index. */
const ROW_BYTES_MAX = 1280;

const EPOCH_VIEW = new DataView(new ArrayBuffer(8));

/** The epochs that can share a pending row with this one. */
export function tickOf(epoch: Epoch): EpochRange {
  return { lo: epoch & ~TICK_MASK, hi: epoch | TICK_MASK };
}

/** The value of a pending row under construction. */
export class PendingRow {
  readonly bytes = new Uint8Array(ROW_BYTES_MAX);
  private readonly view = viewOf(this.bytes);
  length = 0;
  private object: Uint8Array | undefined;

  clear(): void {
    this.length = 0;
    this.object = undefined;
  }

  fits(sortKeyBytes: number): boolean {
    return this.length + ENTRY_FIXED_BYTES + OID_BYTES + sortKeyBytes <= ROW_BYTES_MAX;
  }

  /** The sort key is `key` from `keyAt` on. */
  add(epoch: Epoch, needsVisit: boolean, object: Uint8Array, key: Uint8Array, keyAt: number): void {
    const { bytes, view } = this;
    const hasObject = object !== this.object;
    let at = this.length;
    EPOCH_VIEW.setBigUint64(0, epoch);
    view.setUint32(at, EPOCH_VIEW.getUint32(4));
    view.setUint16(at + 4, (needsVisit ? NEEDS_VISIT : 0) | (hasObject ? HAS_OBJECT : 0) | (key.length - keyAt));
    at += ENTRY_FIXED_BYTES;
    if (hasObject) {
      copyBytes(object, 0, OID_BYTES, bytes, at);
      at += OID_BYTES;
      this.object = object;
    }
    copyBytes(key, keyAt, key.length, bytes, at);
    this.length = at + key.length - keyAt;
  }
}

export function pendingChangesOf(row: UmemEntry): PendingChange[] {
  const { value } = row;
  const view = viewOf(value);
  const tick = epochOfRow(row);
  const changes: PendingChange[] = [];
  let object: Uint8Array = EMPTY;
  for (let at = 0; at < value.length;) {
    const epoch = tick + BigInt(view.getUint32(at));
    const field = view.getUint16(at + 4);
    at += ENTRY_FIXED_BYTES;
    if (field & HAS_OBJECT) object = value.subarray(at, (at += OID_BYTES));
    const sortKey = value.subarray(at, (at += field & LENGTH_MASK));
    changes.push({ epoch, needsVisit: (field & NEEDS_VISIT) !== 0, object, sortKey });
  }
  return changes;
}

export function epochOfRow({ key }: UmemEntry): Epoch {
  return viewOf(key).getBigUint64(EPOCH_AT);
}

export function noOfPendingRow({ key }: UmemEntry): number {
  return getU48(viewOf(key), TAIL_AT);
}

export function filedKeyOf({ key }: UmemEntry): ChangedKey {
  return { object: key.subarray(TAIL_AT, TAIL_AT + OID_BYTES), sortKey: key.subarray(TAIL_AT + OID_BYTES) };
}

/** The keys of one container in the space CHANGE. An `IndexKey` that it returns is valid until the next call. */
export class ChangeRows {
  private readonly key = new IndexKey();
  private readonly end = new IndexKey();

  constructor(
    private readonly umem: Umem,
    private readonly containerNo: number,
  ) {}

  keyOf(kind: ChangeRow): IndexKey {
    return this.key.space(Space.CHANGE).u48(this.containerNo).u8(kind);
  }

  filedKey(interval: Epoch, { object, sortKey }: ChangedKey): IndexKey {
    return this.keyOf(ChangeRow.FILED).u64(interval).raw(object).raw(sortKey);
  }

  /** The rows of a kind whose key has one of these epochs. */
  span(kind: ChangeRow, { lo, hi }: EpochRange): RowSpan {
    return { from: this.keyOf(kind).u64(lo).copy(), to: this.keyOf(kind).u64(hi).toPrefixEnd().copy() };
  }

  /** The pending rows that may have changes of these epochs. */
  pendingSpan({ lo, hi }: EpochRange): RowSpan {
    return this.span(ChangeRow.PENDING, { lo: tickOf(lo).lo, hi });
  }

  /** Reads page by page, so the index may change between two rows. */
  *scan({ from, to }: RowSpan, reverse = false): Generator<UmemEntry> {
    for (;;) {
      const page = [...this.umem.range({ from: this.key.assign(from), to: this.end.assign(to), reverse, limit: PAGE_ROWS })];
      yield* page;
      const last = page[PAGE_ROWS - 1];
      if (!last) return;
      if (reverse) to = last.key;
      else from = this.key.assign(last.key).u8(0).copy();
    }
  }

  remove({ key }: UmemEntry): void {
    this.umem.remove(this.key.assign(key));
  }

  /** Reduces a pending row to some of its changes. */
  retain(row: UmemEntry, changes: readonly PendingChange[]): void {
    const tick = epochOfRow(row);
    assert(
      changes.every(({ epoch }) => tick <= epoch && epoch <= tick + TICK_MASK),
      'a pending row holds the changes of one tick',
    );
    if (changes.length === 0) return this.remove(row);
    const value = new PendingRow();
    for (const { epoch, needsVisit, object, sortKey } of changes) value.add(epoch, needsVisit, object, sortKey, 0);
    this.umem.put(this.key.assign(row.key), value.bytes, 0, value.length);
  }
}
