import { DKEY_USED_BYTES_MAX, type DkeyHead, type ObjectHead } from '../layout/head.js';
import { EMPTY } from '../layout/bytes.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import type { Store } from '../store.js';
import { addTo, usageShareOf, type Tally } from './charges.js';
import { usageKey, type Usage } from './usage.js';

/** A count in slices. It is told of every change, and adds those of the part that it has passed. */
export interface CountUnderWay {
  /** Below a dkey, in the object's own bytes. Without a dkey, it is unknown where the object has changed. */
  objectChanged(object: ObjectHead, dkey: DkeyHead | undefined, usedBytes: number, storedBytes: number): void;
  /** In the object's share of the total. */
  totalChanged(object: ObjectHead, usedBytes: number, storedBytes: number): void;
}

/** The tallies of a container's objects and their total. Both change in the batch of the modification, so a crash cannot part them. */
export class Ledger {
  readonly counts: CountUnderWay[] = [];
  /** Calls of `distrust`. */
  doubts = 0;
  private isDirty = false;

  constructor(
    private readonly store: Store,
    private readonly containerNo: number,
    readonly usage: Usage,
  ) {}

  /** Records a modification below a dkey, or without one anywhere in the object. */
  add(object: ObjectHead, dkey: DkeyHead | undefined, usedBytes: number, storedBytes: number): void {
    for (const count of this.counts) count.objectChanged(object, dkey, usedBytes, storedBytes);
    this.adjust(object, usedBytes, storedBytes);
    if (usedBytes === 0 || dkey?.usedBytes === undefined) return;
    const sum = dkey.usedBytes + usedBytes;
    // kept only where the row is written anyway, so a dkey that keeps growing pays for one more write in all
    if (dkey.isDirty && sum >= 0 && sum <= DKEY_USED_BYTES_MAX) dkey.usedBytes = sum;
    else this.dropTally(dkey);
  }

  /** Undefined when the rows below the dkey have to be read. */
  usedBytesOf(object: ObjectHead, dkey: DkeyHead): number | undefined {
    return object.hasDkeyTallies && this.isExact(object) ? dkey.usedBytes : undefined;
  }

  dropTally(dkey: DkeyHead): void {
    this.store.heads.modified(dkey);
    dkey.usedBytes = undefined;
  }

  isExact(object: ObjectHead): boolean {
    return this.usage.isTrusted && !this.isMarked(object);
  }

  /** Changes an object's tally, and the total with it. */
  adjust(object: ObjectHead, usedBytes: number, storedBytes: number): void {
    if (usedBytes === 0 && storedBytes === 0) return;
    this.changed();
    const used = shareOf(object, object.usedBytes + usedBytes) - shareOf(object, object.usedBytes);
    const stored = shareOf(object, object.storedBytes + storedBytes) - shareOf(object, object.storedBytes);
    object.usedBytes += usedBytes;
    object.storedBytes += storedBytes;
    this.store.heads.modified(object);
    addTo(this.usage.total, used, stored);
    if (used > 0) this.usage.writtenBytes += used;
    for (const count of this.counts) count.totalChanged(object, used, stored);
  }

  /** The object changes by an unknown amount, and has to be counted again. */
  mark(object: ObjectHead): void {
    this.add(object, undefined, 0, 0);
    if (this.isMarked(object)) return;
    this.changed();
    this.store.umem.put(usageKey(this.containerNo).raw(object.key), EMPTY);
    this.usage.markedCount++;
  }

  isMarked({ key }: ObjectHead): boolean {
    return this.usage.markedCount > 0 && this.store.umem.has(usageKey(this.containerNo).raw(key));
  }

  unmark(objectKey: Uint8Array): void {
    if (this.usage.markedCount === 0 || !this.store.umem.remove(usageKey(this.containerNo).raw(objectKey))) return;
    this.changed();
    this.usage.markedCount--;
  }

  /** An unknown object changes, so all have to be counted again. */
  distrust(): void {
    this.changed();
    this.doubts++;
    this.usage.isTrusted = false;
  }

  /** Adopts the sum over all objects, each of which was counted or is marked. */
  trust({ usedBytes, storedBytes }: Tally): void {
    const { usage } = this;
    if (usage.isTrusted && usage.total.usedBytes === usedBytes && usage.total.storedBytes === storedBytes) return;
    this.changed();
    Object.assign(usage.total, { usedBytes, storedBytes });
    usage.isCounted = usage.isTrusted = true;
  }

  /** Called when a batch ends. */
  writeBack(): void {
    if (!this.isDirty) return;
    this.isDirty = false;
    this.usage.save();
  }

  private changed(): void {
    if (this.isDirty) return;
    this.store.umem.touch();
    this.isDirty = true;
  }
}

/** Rounded for each object, so that the total is an exact sum of integers. */
export function shareOf(object: ObjectHead, bytes: number): number {
  return Math.round(bytes * (object.usageShare ||= usageShareOf(unitOidDecode(object.key).oid)));
}
