import { DaosError, type Epoch } from '@daos/common';

import { getU48, setU48, viewOf } from '../layout/bytes.js';
import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import type { Umem } from '../umem/umem.js';
import type { Tally } from './charges.js';
import { Reclaimable } from './reclaimable.js';

/** The space that a container takes on one shard, without redundancy. */
export interface VosUsage {
  /** Of the current keys and values. */
  readonly usedBytes: number;
  /** Of the other versions: those in snapshots, and those that await aggregation. */
  readonly retainedBytes: number;
  /** False until a container of an earlier release has been counted once. The figures are too low meanwhile. */
  readonly isCounted: boolean;
  /** False while `settleUsage` has work. */
  readonly isExact: boolean;
  /** The sum of all increases of `usedBytes` since the shard was opened. */
  readonly writtenBytes: number;
  /** What was overwritten or punched above an epoch since the shard was opened, and awaits aggregation. With redundancy. */
  supersededBytes(above: Epoch): number;
  /** @deprecated Use `usedBytes`. */
  readonly lowBytes: number;
  /** @deprecated Use `usedBytes`. */
  readonly highBytes: number;
}

/** Stored as: used f64 | stored f64 | marked objects u48 | flags u8. */
const ROW_BYTES = 23;
const COUNTED = 1;
const TRUSTED = 2;

/** A container's USAGE row. It stays in memory while the shard is open; `Ledger` changes it. */
export class Usage implements VosUsage {
  /** The sum of the shares of all objects' tallies. */
  readonly total: Tally = { usedBytes: 0, storedBytes: 0 };
  readonly reclaimable = new Reclaimable();
  /** Objects that have to be counted again. */
  markedCount = 0;
  isCounted = false;
  /** False: all objects have to be counted again. */
  isTrusted = false;
  writtenBytes = 0;
  private readonly key: IndexKey;
  private readonly row = new Uint8Array(ROW_BYTES);
  private readonly view = viewOf(this.row);

  constructor(
    private readonly umem: Umem,
    containerNo: number,
    /** Every release that opens this shard's layout keeps the row current. Otherwise it is not trusted after an open. */
    private readonly isAlwaysKept: boolean,
  ) {
    this.key = usageKey(containerNo);
  }

  get usedBytes(): number {
    return Math.max(0, this.total.usedBytes);
  }

  get retainedBytes(): number {
    return Math.max(0, this.total.storedBytes - this.total.usedBytes);
  }

  get isExact(): boolean {
    return this.isTrusted && this.markedCount === 0;
  }

  get lowBytes(): number {
    return this.usedBytes;
  }

  get highBytes(): number {
    return this.usedBytes;
  }

  supersededBytes(above: Epoch): number {
    return this.reclaimable.bytesAbove(above);
  }

  /** For a new container. */
  create(): this {
    this.isCounted = this.isTrusted = true;
    this.save();
    return this;
  }

  load(): this {
    const row = this.umem.get(this.key);
    if (!row) return this;
    if (row.length !== ROW_BYTES) throw new DaosError('DF_INVAL', 'the row with the use of a container is damaged');
    const view = viewOf(row);
    this.total.usedBytes = view.getFloat64(0);
    this.total.storedBytes = view.getFloat64(8);
    this.markedCount = getU48(view, 16);
    this.isCounted = (view.getUint8(22) & COUNTED) !== 0;
    this.isTrusted = (view.getUint8(22) & TRUSTED) !== 0;
    return this;
  }

  save(): void {
    const { view, total } = this;
    view.setFloat64(0, total.usedBytes);
    view.setFloat64(8, total.storedBytes);
    setU48(view, 16, this.markedCount);
    view.setUint8(22, (this.isCounted ? COUNTED : 0) | (this.isTrusted && this.isAlwaysKept ? TRUSTED : 0));
    this.umem.put(this.key, this.row);
  }
}

/** The key of a container's row, and the prefix of its marks. */
export function usageKey(containerNo: number): IndexKey {
  return new IndexKey().space(Space.USAGE).u48(containerNo);
}
