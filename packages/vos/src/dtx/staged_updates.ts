import { DaosError, type Epoch, type UnitOid } from '@daos/common';
import { IntChains, assert } from '@daos/gurt';

import { tsKeyHash } from '../ts/ts_level.js';
import type { VosUpdate } from '../types.js';
import { DtxState, type ActiveDtx, type StagedPlace } from './active_dtx.js';
import { DtxHandle } from './handle.js';
import { stagedDecode, stagedDkey } from './staged_blob.js';

const NONE: readonly ActiveDtx[] = [];

/** Makes staged updates. Nothing refuses them any more. */
export interface StagedMaker {
  /** It counts for everybody. */
  makeCommitted(request: VosUpdate): void;
  /** As a part of its transaction, which is prepared with it. */
  makePrepared(request: VosUpdate, handle: DtxHandle): void;
}

/** What staged updates need of the container's transactions. */
interface StagedTable {
  find(id: ActiveDtx['id']): ActiveDtx | undefined;
  /** Throws why the index takes no modifications, if it does not. */
  checkWritable(): void;
  /** Its row has to be written again. */
  changed(dtx: ActiveDtx): void;
  drop(dtx: ActiveDtx): void;
  add(dtx: ActiveDtx): void;
}

/**
 * Updates that are prepared but not made: the row of the transaction holds what it writes. Most are decided before anybody looks, and are
 * then made as if no transaction had been: with one change of the index instead of two. Whoever does something that they could have a say
 * in has them made before, in their transactions, as all other modifications are. So nobody can tell the difference.
 */
export class StagedUpdates {
  /** Open transactions whose rows hold an update; where `staged` is undefined, it is made. */
  private readonly places = new IntChains<StagedPlace>();
  maker: StagedMaker | undefined;

  constructor(private readonly table: StagedTable) {}

  get isEmpty(): boolean {
    return this.places.isEmpty;
  }

  /** `dtx.staged` is there. */
  add(dtx: ActiveDtx, dkey?: Uint8Array): void {
    if (!dtx.staged || dtx.stagedAt) return;
    dtx.stagedAt = { dtx, key: tsKeyHash(dkey ?? stagedDkey(dtx.staged)), next: undefined };
    this.places.add(dtx.stagedAt.key, dtx.stagedAt);
  }

  /** It is not open any more, or one as all others are. False when it was not here. */
  forget(dtx: ActiveDtx): boolean {
    const place = dtx.stagedAt;
    dtx.stagedAt = undefined;
    return place !== undefined && this.places.remove(place.key, place);
  }

  /** The transaction counts: makes its update, unless that was done. */
  make(dtx: ActiveDtx): void {
    if (!dtx.staged) return;
    this.makerOf().makeCommitted(stagedDecode(dtx.staged, dtx.oid, dtx.epoch));
    dtx.staged = undefined;
  }

  /** Somebody modifies something below a dkey. */
  makeWay(oid: UnitOid, dkey: Uint8Array): void {
    for (const dtx of this.below(oid, dkey)) this.settle(dtx);
  }

  /** Somebody does something with all of the container. `waits`: in a transaction, which waits for others. */
  makeWayToAll(waits: boolean): void {
    for (const dtx of this.all()) if (!this.isOutOfReach(dtx, waits)) this.settle(dtx);
  }

  /** The newest write of an object, where that of others is known. An index that takes no modifications keeps updates staged. */
  newestWrite(oid: UnitOid, ofOthers: Epoch): Epoch {
    let newest = ofOthers;
    for (const { dtx } of this.places.values()) if (dtx.epoch > newest && isOf(dtx, oid)) newest = dtx.epoch;
    return newest;
  }

  /** Versions up to this epoch are aggregated: they have to be all that there will be. */
  makeWayUpTo(epoch: Epoch): void {
    for (const dtx of this.all()) if (dtx.epoch <= epoch) this.settle(dtx);
  }

  /** Somebody reads below a dkey, in no transaction: what is prepared at its leader is not shown, and not waited for. */
  makeWayToRead(oid: UnitOid, dkey: Uint8Array): void {
    for (const dtx of this.below(oid, dkey)) {
      if (dtx.state === DtxState.PREPARED && dtx.isLeader && !dtx.isUncertain) continue;
      if (dtx.staged && !this.isOutOfReach(dtx, false)) this.settle(dtx);
    }
  }

  /**
   * True when the index takes no modifications, and a reader sees what it would see: an update that is made, or one that is prepared at
   * its leader and not shown. DER_INPROGRESS when the reader would have to wait, or to see it.
   */
  private isOutOfReach({ staged, state, isLeader, isUncertain }: ActiveDtx, waits: boolean): boolean {
    try {
      this.table.checkWritable();
      return false;
    } catch (error) {
      if (!staged || (!waits && state === DtxState.PREPARED && isLeader && !isUncertain)) return true;
      throw new DaosError('INPROGRESS', 'an update is not decided, or not in the index yet', { cause: error });
    }
  }

  /** From here on the transaction is one as all others are. */
  private settle(dtx: ActiveDtx): void {
    const { staged, id, epoch, membership, version, isLeader, isReindexed } = dtx;
    if (!staged || dtx.state !== DtxState.PREPARED) {
      this.table.changed(dtx);
      this.make(dtx);
      this.forget(dtx);
      return;
    }
    const request = stagedDecode(staged, dtx.oid, epoch);
    // an index that takes no more modifications says so before anything in memory has changed
    this.table.changed(dtx);
    this.table.drop(dtx);
    const handle = new DtxHandle({ id, epoch, membership, version, isLeader });
    handle.wasStaged = true;
    try {
      this.makerOf().makePrepared(request, handle);
    } catch (error) {
      this.table.add(dtx);
      this.table.changed(dtx);
      this.add(dtx);
      throw new DaosError('IO', `a staged update was refused: ${String(error)}`, { cause: error });
    }
    const made = this.table.find(id);
    assert(made, 'an update that is made in its transaction leaves it open');
    made.isReindexed = isReindexed;
  }

  /** Oldest first: most are newer versions then, which are made quickest. */
  private all(): readonly ActiveDtx[] {
    if (this.places.isEmpty) return NONE;
    return this.places
      .values()
      .map(({ dtx }) => dtx)
      .sort((a, b) => (a.epoch < b.epoch ? -1 : 1));
  }

  /** Those below a dkey, and now and then one of another dkey with the same hash. */
  private below(oid: UnitOid, dkey: Uint8Array): readonly ActiveDtx[] {
    let found: ActiveDtx[] | undefined;
    for (let at = this.places.first(tsKeyHash(dkey)); at; at = at.next) if (isOf(at.dtx, oid)) (found ??= []).push(at.dtx);
    return found ?? NONE;
  }

  private makerOf(): StagedMaker {
    assert(this.maker, 'a container that is open can make updates');
    return this.maker;
  }
}

function isOf({ oid }: ActiveDtx, other: UnitOid): boolean {
  return oid.oid.lo === other.oid.lo && oid.oid.hi === other.oid.hi && oid.shard === other.shard;
}
