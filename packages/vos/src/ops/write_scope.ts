import { DaosError, isDaosError, type Epoch, type UnitOid } from '@daos/common';
import { COSTLY_ASSERTS, assert } from '@daos/gurt';

import type { HistoryCost } from '../aggregate/history_cost.js';
import type { DtxRecord } from '../dtx/active_dtx.js';
import type { DtxTable } from '../dtx/dtx_table.js';
import type { DtxHandle } from '../dtx/handle.js';
import { Intent, type DtxView } from '../dtx/view.js';
import { LogAction } from '../ilog/incarnation_log.js';
import { MINOR_MAX, MINOR_REPLAY } from '../ilog/punch_mark.js';
import type { FreshWrites } from '../fresh_writes.js';
import { lastOf, type AkeyPath, type Head, type KeyPath, type ObjectHead } from '../layout/head.js';
import type { Heads } from '../layout/heads.js';
import type { DtxId } from '../dtx/dtx_id.js';
import { MINOR_HOLE } from '../order.js';
import type { Store } from '../store.js';
import type { ObjectPart } from '../contract/requests.js';
import type { NewerSearch } from './newer_search.js';
import type { TimestampSet } from '../ts/timestamp_set.js';
import { TsLevel, tsKeyHash } from '../ts/ts_level.js';
import type { Meter } from '../usage/meter.js';
import type { ValueRecord } from '../value/value_record.js';

/** What a modification needs to know of its container. */
export interface WriteTarget {
  readonly no: number;
  readonly dtx: DtxTable;
  readonly heads: Heads;
  readonly meter: Meter;
  readonly store: Pick<Store, 'umem'>;
  readonly newer: Pick<NewerSearch, 'check'>;
  readonly fresh: Pick<FreshWrites, 'wrote'>;
  readonly historyCost: Pick<HistoryCost, 'passed'>;
  timestampSet(id: DtxId): TimestampSet;
}

/** Stands for a transaction that has no number yet: no entry is its own. */
const NO_OWNER_YET = -1;

/**
 * How one modification stands to transactions: what it sees, under which number it writes, and what it leaves for
 * others to find out. Without a handle it is committed as it is made, and asks and tells nobody.
 */
export class WriteScope {
  view: DtxView;
  epoch: Epoch = 0n;
  bound: Epoch = 0n;
  minor = MINOR_MAX;
  owner = 0;
  handle: DtxHandle | undefined;
  private set: TimestampSet | undefined;

  constructor(
    private readonly target: WriteTarget,
    private readonly intent: Intent,
  ) {
    this.view = target.dtx.view(intent);
  }

  /** Begins a modification. What `DtxTable.enter` throws. */
  begin(oid: UnitOid, epoch: Epoch, handle: DtxHandle | undefined, isReplay = false): void {
    this.handle = handle;
    this.set = undefined;
    this.owner = 0;
    if (!handle) {
      this.view = this.target.dtx.view(this.intent);
      this.epoch = epoch;
      this.bound = epoch;
      this.minor = isReplay ? MINOR_REPLAY : MINOR_MAX;
      return;
    }
    if (epoch !== handle.epoch) throw new DaosError('INVAL', `epoch ${epoch} does not match the transaction's epoch ${handle.epoch}`);
    this.target.dtx.enter(handle);
    this.view = this.target.dtx.view(this.intent, handle);
    this.epoch = handle.epoch;
    this.bound = handle.bound;
    this.minor = isReplay ? MINOR_REPLAY : handle.nextMinor(oid, this.intent === Intent.PUNCH);
    if (handle.id) this.set = this.target.timestampSet(handle.id);
  }

  /** The minor epoch of an extent with records of this size; 0: a hole. */
  minorOfExtent(size: number): number {
    return size === 0 && this.handle?.isResolved ? MINOR_HOLE : this.minor;
  }

  /** Whose entries in logs are the modification's own; 0: it has no transaction. */
  get identity(): number {
    return this.handle ? this.handle.owner || NO_OWNER_YET : 0;
  }

  /** Takes over a modification that another object has begun, and that has to wait for the device. */
  take(other: WriteScope): void {
    this.view = other.view;
    this.epoch = other.epoch;
    this.bound = other.bound;
    this.minor = other.minor;
    this.handle = other.handle;
    this.set = other.set;
    other.set = undefined;
    other.handle = undefined;
  }

  /** Others get their turn before the modification is made. Throws what an index that takes no more modifications has to say. */
  pause(): void {
    if (this.handle) this.target.dtx.pause(this.handle);
    this.owner = this.handle?.owner ?? 0;
  }

  /** Begins the checks anew after a pause. What `DtxTable.checkOpen` throws. */
  resume(): void {
    const { handle, set } = this;
    set?.end();
    this.set = undefined;
    if (handle) this.target.dtx.checkOpen(handle, this.owner || handle.owner);
    if (handle?.id) this.set = this.target.timestampSet(handle.id);
  }

  /** DER_INPROGRESS when another transaction holds what is to be modified. A staged update was checked when it was prepared. */
  checkFree(oid: UnitOid, dkey: Uint8Array | undefined): void {
    if (this.handle && !this.handle.wasStaged) this.target.dtx.checkFree(this.handle, oid, dkey);
  }

  /**
   * A wide transaction comes to targets whose clocks its leader did not know when it chose the epoch. DER_TX_RESTART when something of the
   * same epoch or newer would hide what it modifies, or stay behind what it punches.
   */
  checkNewest(part: Omit<ObjectPart, 'isExistence'>): void {
    const { target, epoch, handle } = this;
    target.newer.check(part, epoch - 1n, target.dtx.view(Intent.CHECK), { own: handle?.owner });
  }

  /** Begins the path, with the container and an object; without `head` that does not exist. The result is its place for `created`. */
  touchObject(head: ObjectHead | undefined, oid: UnitOid): number {
    const { no, heads } = this.target;
    this.set?.add(TsLevel.CONTAINER, no, no);
    return this.set?.add(TsLevel.OBJECT, head?.no, head?.hash ?? heads.objectHash(no, oid)) ?? 0;
  }

  /** As `touchObject`, for a key below what was touched last on the level above. */
  touchKey(level: TsLevel, head: Head | undefined, key: Uint8Array): number {
    return this.set?.add(level, head?.no, tsKeyHash(key)) ?? 0;
  }

  /** The modification depends on whether entities of this level exist. */
  reads(level: TsLevel): void {
    this.set?.markRead(level);
  }

  /**
   * DER_TX_RESTART when the write would change what another transaction has read. A staged update was checked when it was prepared, and made
   * before anybody could read what it changes. After a restart all counts as read that it would have to be compared with.
   */
  checkConflict(writeLevel: TsLevel, bound = this.bound): void {
    const { set } = this;
    if (!set || this.handle?.wasStaged) return;
    if (set.checkWrite(writeLevel, this.epoch)) throw new DaosError('TX_RESTART', `epoch ${this.epoch} is older than a conflicting read`);
    if (bound !== this.bound && set.checkUncertainty(this.epoch, bound)) {
      throw new DaosError('TX_RESTART', `epoch ${this.epoch} is older than a conflicting write`);
    }
  }

  created(place: number, head: { readonly no: number }): void {
    this.set?.markCreated(place, head.no);
  }

  /**
   * From here on the modification is made: fixes the number to write under. Throws what an index that takes no more
   * modifications has to say, before anything in memory has changed.
   */
  apply(oid: UnitOid, dkey: Uint8Array | undefined): void {
    this.target.store.umem.touch();
    if (this.handle) this.owner = this.target.dtx.ownerFor(this.handle, oid, dkey);
  }

  /** Logs a creation unless there is one from epoch `lo` on. */
  logCreation(path: KeyPath, lo: Epoch): void {
    this.target.meter.creation(path, () => this.log(path, false, lo));
  }

  /** `isNewest`: `checkNewest` has found nothing that the punch would leave visible. */
  logPunch(path: KeyPath, isNewest = false): void {
    const { epoch } = this;
    assert(!this.handle?.writtenHeads?.has(lastOf(path).no), 'a resolved transaction punches nothing that it has written');
    this.target.meter.punch(path, epoch, isNewest || epoch > path.object.maxWrite, () => this.log(path, true, epoch));
  }

  private log(path: KeyPath, isPunch: boolean, lo: Epoch): void {
    const { epoch, minor, owner } = this;
    const head = lastOf(path);
    const action = head.log.write({ epoch, minor, isPunch, owner, lo });
    if (action === LogAction.NONE) return;
    if (owner !== 0 && action === LogAction.INSERT) this.record({ kind: 'log', place: head, path, epoch, minor, lo: 0n, hi: 0n });
    this.target.heads.modified(head);
    this.target.historyCost.passed(head.log.count, true);
  }

  /** Raises an object's modification epoch; an abort takes that back. */
  stamp(object: ObjectHead): void {
    if (object.wrote(this.epoch, this.owner === 0)) this.target.heads.modified(object);
    if (this.owner !== 0) this.target.dtx.recordObject(this.owner, object);
  }

  /** Stores a value. The caller marks its akey modified. */
  write(path: AkeyPath, value: ValueRecord): void {
    this.target.meter.write(path, value);
    if (COSTLY_ASSERTS && this.handle?.isResolved) {
      (this.handle.writtenHeads ??= new Set()).add(path.object.no).add(path.dkey.no).add(path.akey.no);
    }
    const { isExtent, epoch, minor, lo, hi } = value;
    if (this.owner !== 0) this.record({ kind: isExtent ? 'extent' : 'single', place: path.akey, path, epoch, minor, lo, hi });
  }

  private record(record: DtxRecord): void {
    if (this.owner !== 0) this.target.dtx.record(this.owner, record);
  }

  /** It has modified a dkey, or without one an object. Once that shows, readers of it wait until it is durable. */
  wrote(object: number, dkey?: number): void {
    if (this.owner === 0) this.target.fresh.wrote(object, dkey);
    else if (this.handle?.isSolo) (this.handle.written ??= []).push({ object, dkey });
  }

  /** It is made. */
  succeed(): void {
    const { set, handle } = this;
    if (set) {
      // first, so that what it has created does not get an absent entry as well
      set.upgrade();
      set.updateReads(this.epoch);
      set.updateWrites(this.epoch);
      set.end();
      this.set = undefined;
    }
    if (!handle) return;
    this.target.dtx.finish(handle);
    // all modifications of a transaction that is alone show with the last one
    if (handle.written && handle.isComplete) for (const { object, dkey } of handle.written) this.target.fresh.wrote(object, dkey);
  }

  /** It is not made: what the caller has to be told. Nothing of its transaction stays. */
  fail(error: unknown): unknown {
    const { set, handle } = this;
    if (!handle) return error;
    let answer = error;
    if (set) {
      const isAnswer = isDaosError(error, 'NONEXIST', 'EXIST');
      if ((isAnswer || isDaosError(error, 'INPROGRESS')) && set.checkUncertainty(this.epoch, this.bound)) {
        answer = new DaosError('TX_RESTART', `epoch uncertainty: a write up to epoch ${this.bound} may be older than ${this.epoch}`, {
          cause: error,
        });
      } else if (isAnswer) set.updateReads(this.epoch);
      set.end();
      this.set = undefined;
    }
    this.target.dtx.cleanup(handle);
    return answer;
  }
}
