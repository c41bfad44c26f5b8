import { Cond, DaosError, IodType, type Epoch, type Iod, type ShardIod } from '@daos/common';
import { assert } from '@daos/gurt';

import type { Container } from '../container_state.js';
import type { DtxHandle } from '../dtx/handle.js';
import { Intent } from '../dtx/view.js';
import { EMPTY, headCopy } from '../layout/bytes.js';
import type { AkeyHead, AkeyPath, DkeyHead, Head, KeyPath, ObjectHead } from '../layout/head.js';
import { LogState } from '../ilog/log_state.js';
import type { PunchMark } from '../ilog/punch_mark.js';
import type { Fill } from '../migrate/fills.js';
import { TsLevel } from '../ts/ts_level.js';
import type { IodChecksums, VosUpdate } from '../types.js';
import { chunkCount, recordsPerChunk } from '../value/chunks.js';
import { EXTENT_RECORDS_MAX } from '../value/extents.js';
import { ValueRecord, type DataPiece } from '../value/value_record.js';
import { checkDistinctAkeys, checkExtentsApart, checkIods, checkValues, checkWriteEpoch } from './arguments.js';
import { checkNotCorrupt } from './check_corrupt.js';
import { ownedBy, type Place, type Placement } from './space/placement.js';
import { ALONGSIDE_BYTES_MAX, UpdateSpace } from './space/update_space.js';
import { WriteScope } from './write_scope.js';

const DKEY_MUST_EXIST = Cond.DKEY_UPDATE | Cond.AKEY_UPDATE;
const DKEY_CONDITIONS = Cond.DKEY_INSERT | Cond.DKEY_UPDATE;
const AKEY_CONDITIONS = Cond.AKEY_INSERT | Cond.AKEY_UPDATE;

const NO_PLACES: readonly Place[] = [];

/** What the checks found out about an akey, for the writes that follow. */
interface AkeyFound {
  head: AkeyHead | undefined;
  readonly state: LogState;
  exists: boolean;
  /** Its place in the timestamp set. */
  tsPlace: number;
}

/**
 * One update: all checks first, then all writes, so that a refused one leaves no trace. Some updates wait for the data file in between,
 * and are then checked again: see `runWithFile`.
 */
export class Update {
  private object: ObjectHead | undefined;
  private readonly atObject = new LogState();
  private objectExists = false;
  private dkey: DkeyHead | undefined;
  private readonly atDkey = new LogState();
  private dkeyExists = false;
  private readonly akeys: AkeyFound[] = [];
  private fill: Fill | undefined;
  private objectTs = 0;
  private dkeyTs = 0;
  private readonly scope: WriteScope;
  readonly space: UpdateSpace;

  constructor(private readonly container: Container) {
    this.scope = new WriteScope(container, Intent.UPDATE);
    this.space = new UpdateSpace(container.store);
  }

  /**
   * Resolves when the update is durable. DER_NOSPACE and what the checks of conditions and arguments throw; in a
   * transaction also DER_TX_RESTART and DER_INPROGRESS.
   */
  run(request: VosUpdate, handle?: DtxHandle): Promise<void> {
    checkWriteEpoch(request.epoch);
    checkIods(request.dkey, request.iods, request.flavours);
    checkDistinctAkeys(request.iods);
    checkValues(request.iods, request.values);
    const fileBytes = this.space.check(request);
    if (fileBytes > 0 && handle && !handle.isReal)
      throw new DaosError('NOTSUPPORTED', 'a local transaction cannot write values to the data file');
    const isStreamed = this.space.isStreamed(this.container.no, fileBytes, (handle?.madeCount ?? 0) > 0);
    // of several modifications the caller need only wait for the last, unless it looks after `borrowed`
    if (isStreamed && (!handle || handle.modificationCount === 1 || handle.borrowed)) return this.runStreamed(request, handle, fileBytes);
    return this.runChecked(request, handle, fileBytes);
  }

  /** With `borrowed` also a large update goes beside the log. */
  private runChecked(request: VosUpdate, handle: DtxHandle | undefined, fileBytes: number, borrowed?: Promise<unknown>[]): Promise<void> {
    this.scope.begin(request.oid, request.epoch, handle);
    try {
      this.check(request);
      const placement = fileBytes > 0 ? this.space.place(request) : undefined;
      const isAlongside = fileBytes <= ALONGSIDE_BYTES_MAX || borrowed !== undefined;
      if (placement && !(isAlongside && placement.hasBlocks)) return this.runWithFile(request, placement, isAlongside, borrowed);
      placement?.writeAlongside(request, borrowed);
      this.apply(request, placement?.places ?? NO_PLACES);
    } catch (error) {
      throw this.scope.fail(error);
    }
    return this.container.store.umem.durable();
  }

  /** A copy would cost more than is gained, so the caller's values are written: it hears of a failure only when they are read no more. */
  private async runStreamed(request: VosUpdate, handle: DtxHandle | undefined, fileBytes: number): Promise<void> {
    const borrowed = handle?.borrowed ?? [];
    try {
      await this.runChecked(request, handle, fileBytes, borrowed);
    } catch (error) {
      await Promise.all(borrowed);
      throw error;
    }
  }

  /** Applies what an earlier release has prepared without applying it: see `staged_updates.ts`. Its values go into the index. */
  applyStaged(request: VosUpdate, handle: DtxHandle): void {
    this.scope.begin(request.oid, request.epoch, handle);
    try {
      this.check(request);
      this.apply(request, NO_PLACES);
    } catch (error) {
      throw this.scope.fail(error);
    }
  }

  /** Waits for the file system to allocate the blocks, if the data may then go beside the log; otherwise for the data to be durable. */
  private async runWithFile(
    request: VosUpdate,
    placement: Placement,
    mayGoAlongside: boolean,
    borrowed?: Promise<unknown>[],
  ): Promise<void> {
    const { container } = this;
    const { umem, data } = container.store;
    // what was checked is remembered in this object until it is applied: an update that waits needs its own
    const own = new Update(container);
    own.scope.take(this.scope);
    let isInBatch = false;
    try {
      own.scope.pause();
      if (mayGoAlongside) await placement.allocate();
      const isAlongside = mayGoAlongside && placement.hasBlocks;
      if (!isAlongside) await placement.writeDurably(request);
      // other updates went on meanwhile
      container.checkOpen();
      own.scope.resume();
      own.check(request);
      if (isAlongside) {
        data.checkDevice(placement.bytes);
        umem.checkWritable();
        isInBatch = true;
        placement.writeAlongside(request, borrowed);
      }
      own.apply(request, placement.places);
    } catch (error) {
      if (!isInBatch) placement.cancel();
      throw own.scope.fail(error);
    }
    await umem.durable();
  }

  /** Everything that can refuse the update. Changes nothing but what this object remembers. */
  private check(request: VosUpdate): void {
    const { scope, container, atObject, atDkey } = this;
    const { heads } = container.store;
    const { flags, flavours, oid } = request;
    this.fill = container.fills.of(oid);
    scope.checkFree(oid, request.dkey);
    const object = (this.object = heads.findObject(container.no, oid));
    this.objectTs = scope.touchObject(object, oid);
    container.checkWritable(object, scope);
    parse(object, atObject.reset(undefined), scope);
    this.objectExists = atObject.exists;
    const dkey = (this.dkey = object && heads.findDkey(object.no, request.dkey, flavours.dkey));
    this.dkeyTs = scope.touchKey(TsLevel.DKEY, dkey, request.dkey);
    parse(dkey, atDkey.reset(atObject), scope);
    this.dkeyExists = this.objectExists && atDkey.exists;
    const dkeyFlags = flags & Cond.PER_AKEY ? flags & ~AKEY_CONDITIONS : flags;
    if (dkeyFlags & DKEY_CONDITIONS) scope.reads(TsLevel.DKEY);
    for (let i = 0; i < request.iods.length; i++) this.touchAkey(request, i);
    this.decide('dkey', dkeyFlags & Cond.DKEY_INSERT, dkeyFlags & DKEY_MUST_EXIST, this.dkeyExists, atDkey);
    if (object) this.checkCreation(object, this.objectExists);
    if (dkey) this.checkCreation(dkey, this.dkeyExists);
    for (let i = 0; i < request.iods.length; i++) this.checkIod(request, i);
    scope.checkConflict(TsLevel.AKEY);
    if (scope.handle?.isWide) scope.checkNewest(request);
  }

  private touchAkey({ flags, iods, flavours }: VosUpdate, i: number): void {
    const iod = iods[i] as Iod;
    const found = (this.akeys[i] ??= { head: undefined, state: new LogState(), exists: false, tsPlace: 0 });
    found.head = this.dkey && this.container.store.heads.findAkey(this.dkey.no, iod.akey, flavours.akey);
    found.tsPlace = this.scope.touchKey(TsLevel.AKEY, found.head, iod.akey);
    const conditions = flags & Cond.PER_AKEY ? (iod.flags ?? 0) : flags;
    if (conditions & AKEY_CONDITIONS) this.scope.reads(TsLevel.AKEY);
  }

  private checkIod(request: VosUpdate, i: number): void {
    const { flags } = request;
    const { scope } = this;
    const iod = request.iods[i] as Iod;
    const found = this.akeys[i] as AkeyFound;
    const { head, state } = found;
    parse(head, state.reset(this.atDkey), scope);
    found.exists = this.dkeyExists && state.exists;
    const conditions = flags & Cond.PER_AKEY ? (iod.flags ?? 0) : flags;
    this.decide('akey', conditions & Cond.AKEY_INSERT, conditions & Cond.AKEY_UPDATE, found.exists, state);
    checkExtentsApart(iod);
    if (!head) return;
    this.checkCreation(head, found.exists);
    if (head.kind !== IodType.NONE && head.kind !== iod.type) {
      throw new DaosError('NO_PERM', `the akey holds ${head.kind === IodType.SINGLE ? 'a single value' : 'an array'}`);
    }
    if (iod.type === IodType.SINGLE) return;
    for (const { idx, nr } of iod.recxs) {
      if (nr > 0n)
        this.container.store.extents.check(head, {
          lo: idx,
          hi: idx + nr - 1n,
          epoch: scope.epoch,
          minor: scope.minorOfExtent(iod.size),
          bound: scope.bound,
          size: iod.size,
        });
    }
  }

  /** Refuses an update whose condition is not met, or depends on an open transaction. */
  private decide(what: string, mustNotExist: number, mustExist: number, exists: boolean, state: LogState): void {
    if ((mustNotExist || mustExist) && state.isUndecided) {
      throw new DaosError('INPROGRESS', `whether the ${what} exists depends on a transaction that is not decided yet`);
    }
    if (exists && mustNotExist) throw new DaosError('EXIST', `the ${what} already exists`);
    if (exists) return;
    if (state.uncertainCreate !== 0n) throw new DaosError('TX_RESTART', `the ${what} may have been created before this operation`);
    if (mustExist) throw new DaosError('NONEXIST', `the ${what} does not exist`);
  }

  private apply(request: VosUpdate, places: readonly Place[]): void {
    const { scope, container } = this;
    const { heads } = container.store;
    const { epoch } = scope;
    const { flavours, oid } = request;
    assert(this.fill === container.fills.of(oid), 'an update is checked and applied in one turn');
    scope.apply(oid, request.dkey);
    container.wrote(epoch);
    const object = this.object ?? this.made(heads.newObject(container.no, oid), this.objectTs);
    if (!this.object) container.objectMade(scope);
    this.logCreation({ object, dkey: undefined, akey: undefined }, this.objectExists, false);
    scope.stamp(object);
    const dkey = this.dkey ?? this.made(heads.newDkey(object.no, request.dkey, flavours.dkey), this.dkeyTs);
    this.logCreation({ object, dkey, akey: undefined }, this.dkeyExists, !this.dkey);
    scope.wrote(object.no, dkey.no);
    container.changes.note(epoch, object, dkey, this.dkey !== undefined || object.log.count > 1 || request.iods.some(mayMerge));
    const nextPlace = places[Symbol.iterator]();
    for (let i = 0; i < request.iods.length; i++) {
      const iod = request.iods[i] as ShardIod;
      const { head, state, exists, tsPlace } = this.akeys[i] as AkeyFound;
      const akey = head ?? this.made(heads.newAkey(dkey.no, iod.akey, flavours.akey), tsPlace);
      const path = { object, dkey, akey };
      this.logCreation(path, exists, !head);
      const sums = request.checksums?.[i];
      const value = request.values[i] ?? EMPTY;
      if (iod.type === IodType.SINGLE) this.applySingle(iod, path, value, sums, nextPlace);
      else this.applyArray(iod, path, state.punch, value, sums, nextPlace);
      heads.modified(akey);
    }
    assert(nextPlace.next().done, 'all space that was reserved for an update is used');
    scope.succeed();
  }

  /** The update logs a creation unless the log has one from this epoch on; undefined if it logs none. */
  private creationFrom(exists: boolean): Epoch | undefined {
    const { epoch } = this.scope;
    return exists ? this.fill?.trustedFrom(epoch) : epoch;
  }

  /** Refuses an epoch at which the log cannot take an update. */
  private checkCreation(head: Head, exists: boolean): void {
    const lo = this.creationFrom(exists);
    if (lo === undefined) return;
    const { epoch, minor, identity } = this.scope;
    head.log.decide({ epoch, minor, isPunch: false, owner: identity, lo });
  }

  private logCreation(path: KeyPath, exists: boolean, isNew: boolean): void {
    if (isNew) this.container.meter.added(path);
    const lo = this.creationFrom(exists);
    if (lo !== undefined) this.scope.logCreation(path, lo);
  }

  private made<H extends Head>(head: H, tsPlace: number): H {
    this.scope.created(tsPlace, head);
    return head;
  }

  private applySingle(iod: ShardIod, path: AkeyPath, value: Uint8Array, sums: IodChecksums | undefined, places: Iterator<Place>): void {
    const { scope } = this;
    const { epoch, minor, owner } = scope;
    path.akey.kind = IodType.SINGLE;
    const pieces = iod.size === 0 ? undefined : this.publishNext(places);
    const data = iod.size === 0 || pieces ? EMPTY : headCopy(value);
    const stored = iod.size === 0 || !sums ? undefined : { ...sums, bytes: headCopy(sums.bytes) };
    const record = new ValueRecord(epoch, minor, iod.size, 0n, 0n, false, pieces?.[0]?.block ?? -1, stored, data);
    const { wholeSize } = iod;
    scope.write(path, ownedBy(wholeSize === undefined ? record : record.with({ wholeSize }), owner, pieces));
  }

  private applyArray(
    iod: Iod,
    path: AkeyPath,
    punch: PunchMark,
    value: Uint8Array,
    sums: IodChecksums | undefined,
    places: Iterator<Place>,
  ): void {
    const { epoch, minor, owner } = this.scope;
    path.akey.kind = IodType.ARRAY;
    let at = 0;
    let sumsAt = 0;
    for (const { idx, nr } of iod.recxs) {
      if (nr === 0n) continue;
      const hi = idx + nr - 1n;
      if (iod.size === 0) {
        this.punchExtent(path, punch, idx, hi);
        continue;
      }
      const bytes = Number(nr) * iod.size;
      const pieces = this.publishNext(places);
      const data = pieces ? EMPTY : headCopy(value, at, at + bytes);
      at += bytes;
      let stored: IodChecksums | undefined;
      if (sums) {
        const length = chunkCount(idx, hi, recordsPerChunk(sums.chunkBytes, iod.size)) * sums.length;
        stored = { ...sums, bytes: headCopy(sums.bytes, sumsAt, sumsAt + length) };
        sumsAt += length;
      }
      const record = new ValueRecord(epoch, minor, iod.size, idx, hi, true, pieces?.[0]?.block ?? -1, stored, data);
      this.scope.write(path, ownedBy(record, owner, pieces));
    }
  }

  private punchExtent(path: AkeyPath, punch: PunchMark, lo: bigint, hi: bigint): void {
    const { epoch, owner, view } = this.scope;
    const minor = this.scope.minorOfExtent(0);
    const { extents } = this.container.store;
    if (hi - lo < EXTENT_RECORDS_MAX) return this.scope.write(path, ValueRecord.hole(epoch, minor, lo, hi, owner));
    if (this.fill?.isDeferring) this.fill.defer(epoch);
    // too wide for one record: only what is there is covered
    for (const piece of extents.visible(path.akey, lo, hi, epoch, punch, view)) {
      if (!piece.record.isHole) this.scope.write(path, ValueRecord.hole(epoch, minor, piece.lo, piece.hi, owner));
    }
  }

  private publishNext(places: Iterator<Place>): readonly DataPiece[] | undefined {
    const next = places.next();
    if (next.done || !next.value) return undefined;
    return this.space.publish(next.value);
  }
}

function mayMerge({ recxs }: Iod): boolean {
  return recxs.length > 1;
}

/** Reads a level's log; nothing is there when the level is not. DER_DATA_LOSS when it is marked corrupt. */
function parse(head: Head | undefined, state: LogState, { epoch, bound, view }: WriteScope): void {
  if (!head) return;
  checkNotCorrupt(head);
  head.log.parse(epoch, bound, view, state);
}
