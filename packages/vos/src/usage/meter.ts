import { isDaosError, type Epoch } from '@daos/common';

import type { PunchMark } from '../ilog/punch_mark.js';
import type { AkeyHead, AkeyPath, KeyPath } from '../layout/head.js';
import { isParity, type IndexRange } from '../value/extent/extent_ref.js';
import type { ValueRecord } from '../value/value_record.js';
import { USAGE_PER_RECORD_BYTES, keyCharge, type Tally } from './charges.js';
import { KeyScan, ROWS_AT_ONCE_MAX } from './key_scan.js';
import type { Ledger } from './ledger.js';
import type { Present } from './present.js';

/** Of a key that has too many rows to be measured. */
const LARGE_KEY_BYTES_MIN = ROWS_AT_ONCE_MAX * USAGE_PER_RECORD_BYTES;

/**
 * Measures what a modification touches before and after it, and enters the difference into the ledger. What is too large or cannot be read
 * has its object marked instead: measuring never fails a modification halfway. All heads of a path must be the current ones.
 */
export class Meter {
  constructor(
    readonly ledger: Ledger,
    readonly present: Present,
  ) {}

  /** The path's last key has just been added to the index, with an empty log. */
  added({ object, dkey, akey }: KeyPath): void {
    if (dkey && !akey && object.hasDkeyTallies) dkey.usedBytes = 0;
    if (dkey) this.ledger.add(object, dkey, 0, akey ? keyCharge(akey.key) - USAGE_PER_RECORD_BYTES : keyCharge(dkey.key));
  }

  /** Adds a creation to the log of the path's last level, or removes one. */
  creation<T>(path: KeyPath, change: () => T): T {
    const before = this.present.keyBytes(path);
    const result = change();
    if (path.dkey) this.ledger.add(path.object, path.dkey, this.present.keyBytes(path) - before, 0);
    return result;
  }

  /** Adds a punch to the log of the path's last level. `hidesAll`: nothing below that level is newer. */
  punch(path: KeyPath, epoch: Epoch, hidesAll: boolean, change: () => void): void {
    const before = this.usedBytes(path);
    change();
    if (!path.dkey) path.object.hasDkeyTallies = false;
    const after = hidesAll || before === undefined ? 0 : this.scan(path, 'used')?.usedBytes;
    const hiddenBytes = before === undefined ? LARGE_KEY_BYTES_MIN : Math.max(0, before - (after ?? 0));
    if (hiddenBytes > 0 || !this.ledger.isExact(path.object)) this.ledger.usage.reclaimable.deleted(epoch, hiddenBytes);
    this.enter(path, before, after, 0);
  }

  /** Removes a punch from that log. */
  unpunch(path: KeyPath, change: () => void): void {
    const before = this.usedBytes(path);
    change();
    this.enter(path, before, before === undefined ? undefined : this.scan(path, 'used')?.usedBytes, 0);
  }

  /** Stores a version of a single value, or an extent. */
  write(path: AkeyPath, record: ValueRecord): void {
    const { akey } = path;
    const { singles, extents } = this.present.store;
    const { punch } = this.present.stateOf(path);
    const range = record.isExtent ? record : undefined;
    const isOnTop = record.epoch > akey.maxEpoch && record.epoch > punch.epoch;
    const before = this.visibleBytes(akey, punch, range);
    // a parity shard keeps a copy of a partial write only until its stripe is encoded again
    const isCopy = before === 0 && range !== undefined && !isParity(range.lo) && isParity(extents.bounds(akey)?.hi ?? 0n);
    const stored = this.storedBytes;
    if (range) extents.write(akey, record);
    else singles.write(akey, record);
    const after = isOnTop ? record.dataBytes : this.visibleBytes(akey, punch, range);
    this.superseded(record, isCopy ? record.dataBytes : (before ?? 0) + record.dataBytes - (after ?? 0));
    this.enter(path, before, after, this.storedBytes - stored);
  }

  /** Changes the records in a range of an array, or without one those of a single value. */
  values<T>(path: AkeyPath, range: IndexRange | undefined, change: () => T): T {
    const { punch } = this.present.stateOf(path);
    const before = this.visibleBytes(path.akey, punch, range);
    const stored = this.storedBytes;
    const result = change();
    this.enter(path, before, this.visibleBytes(path.akey, punch, range), this.storedBytes - stored);
    return result;
  }

  /** Removes or merges records in a way that readers of the present do not notice. */
  reclaim<T>(path: KeyPath, change: () => T): T {
    const stored = this.storedBytes;
    const result = change();
    this.enter(path, 0, 0, this.storedBytes - stored);
    return result;
  }

  /** The path's last level is about to leave the index, with all below it. */
  detaching(path: KeyPath): void {
    const tally = path.dkey ? this.scan(path, 'both') : path.object;
    this.enter(path, tally?.usedBytes, 0, -(tally?.storedBytes ?? 0));
    if (!path.dkey) this.ledger.unmark(path.object.key);
  }

  /** Of the path's last level and all below it. */
  private usedBytes(path: KeyPath): number | undefined {
    const { object, dkey, akey } = path;
    if (!dkey) return object.usedBytes;
    return (akey ? undefined : this.ledger.usedBytesOf(object, dkey)) ?? this.scan(path, 'used')?.usedBytes;
  }

  private superseded({ epoch, size }: ValueRecord, bytes: number): void {
    if (bytes <= 0) return;
    const { reclaimable } = this.ledger.usage;
    if (size === 0) reclaimable.deleted(epoch, bytes);
    else reclaimable.overwritten(epoch, USAGE_PER_RECORD_BYTES + bytes, this.present.store.data.takes(bytes) ? 'nvme' : 'scm');
  }

  private get storedBytes(): number {
    const { singles, extents } = this.present.store;
    return singles.chargedBytes + extents.chargedBytes;
  }

  private enter({ object, dkey }: KeyPath, before: number | undefined, after: number | undefined, storedBytes: number): void {
    if (before === undefined || after === undefined) this.ledger.mark(object);
    else this.ledger.add(object, dkey, after - before, storedBytes);
  }

  private visibleBytes(akey: AkeyHead, punch: PunchMark, range: IndexRange | undefined): number | undefined {
    try {
      return range ? this.present.rangeBytes(akey, punch, range) : this.present.singleBytes(akey, punch);
    } catch (error) {
      if (isDaosError(error)) return undefined;
      throw error;
    }
  }

  private scan(path: KeyPath, wanted: 'used' | 'both'): Tally | undefined {
    try {
      return new KeyScan(this.present, wanted).atOnce(path);
    } catch (error) {
      if (isDaosError(error)) return undefined;
      throw error;
    }
  }
}
