import { Cond, DaosError, EPOCH_MAX, IodType, type Epoch, type Iod } from '@daos/common';

import type { Container } from '../container_state.js';
import type { DtxHandle } from '../dtx/handle.js';
import { Intent } from '../dtx/view.js';
import { LogState } from '../ilog/log_state.js';
import { viewOf } from '../layout/bytes.js';
import { AkeyHead, KeyRecord, type DkeyHead, type Head, type ObjectHead } from '../layout/head.js';
import { IndexKey } from '../layout/index_key.js';
import { checkKey } from '../layout/sort_key.js';
import { Space } from '../layout/spaces.js';
import { MINOR_EMPTIED } from '../order.js';
import { SPACE_PER_UPDATE_BYTES } from '../space.js';
import { TsLevel } from '../ts/ts_level.js';
import type { VosPunch } from '../types.js';
import type { UmemEntry } from '../umem/umem.js';
import { checkWriteEpoch } from './arguments.js';
import { VosFlag } from './flags.js';
import { checkNotCorrupt } from './check_corrupt.js';
import { WriteScope } from './write_scope.js';

/** All values of an akey, of whichever type. */
function wholeAkey(akey: Uint8Array): Iod {
  return { akey, type: IodType.ARRAY, size: 0, recxs: [] };
}

/** A key at the level that is punched. */
interface Target {
  head: Head | undefined;
  readonly state: LogState;
  tsPlace: number;
}

/**
 * One punch: hides everything at or below its epoch under an object, a dkey or akeys. What does not exist is
 * made, with the punch in its log, so that an older write that comes later stays hidden.
 */
export class Punch {
  private readonly atObject = new LogState();
  private readonly atDkey = new LogState();
  private readonly sibling = new LogState();
  private readonly from = new IndexKey();
  private readonly to = new IndexKey();
  private readonly scope: WriteScope;

  constructor(private readonly container: Container) {
    this.scope = new WriteScope(container, Intent.PUNCH);
  }

  /**
   * Resolves when the punch is durable. DER_NONEXIST when `Cond.PUNCH` asks for what does not exist; in a transaction
   * also DER_TX_RESTART and DER_INPROGRESS.
   */
  run(request: VosPunch, handle?: DtxHandle): Promise<void> {
    const { dkey, akeys, epoch, flags, flavours } = request;
    checkWriteEpoch(epoch);
    if (dkey) checkKey('dkey', dkey, flavours.dkey);
    else if (akeys) throw new DaosError('INVAL', 'akeys require a dkey');
    if (akeys?.length === 0) throw new DaosError('INVAL', 'the akey list is empty');
    if (akeys) for (const akey of akeys) checkKey('akey', akey, flavours.akey);
    if (akeys && flavours.isFlat) throw new DaosError('INVAL', 'the object has no akeys: punch its dkeys');
    const { space, umem } = this.container.store;
    space.checkPunch(SPACE_PER_UPDATE_BYTES * (1 + (akeys?.length ?? 0)));
    const isReplay = (flags & VosFlag.REPLAY_PUNCH) !== 0;
    this.scope.begin(request.oid, epoch, handle, isReplay);
    try {
      this.scope.checkFree(request.oid, dkey);
      if (handle?.isWide) this.scope.checkNewest({ oid: request.oid, flavours, iods: akeys?.map(wholeAkey) ?? [], dkey });
      const isNewest = handle?.isWide === true && !isReplay;
      if (!dkey) this.punchObject(request, isNewest);
      else if (!akeys) this.punchDkey(request, dkey, isNewest);
      else this.punchAkeys(request, dkey, akeys, isReplay);
      this.scope.succeed();
    } catch (error) {
      throw this.scope.fail(error);
    }
    return umem.durable();
  }

  private punchObject(request: VosPunch, isNewest: boolean): void {
    const { scope } = this;
    const target = this.findObject(request);
    if (request.flags & Cond.PUNCH) scope.reads(TsLevel.OBJECT);
    this.check(request, 'object', target, true);
    scope.checkConflict(TsLevel.OBJECT, this.writeBound(request));
    scope.apply(request.oid, undefined);
    if (scope.handle) scope.handle.mustCommitNow = true;
    const object = this.objectFor(request, target);
    // before `touched`: a punch above the object's last write is known to hide everything
    scope.logPunch({ object }, isNewest);
    this.touched(object);
    scope.wrote(object.no);
    this.container.changes.note(scope.epoch, object, undefined);
  }

  private punchDkey(request: VosPunch, key: Uint8Array, isNewest: boolean): void {
    const { scope } = this;
    const object = this.findObject(request);
    this.parse(object);
    const target = this.findDkey(request, object.head as ObjectHead | undefined, key);
    if (request.flags & Cond.PUNCH) scope.reads(TsLevel.DKEY);
    this.check(request, 'dkey', target, object.state.exists);
    scope.checkConflict(TsLevel.DKEY, this.writeBound(request));
    scope.apply(request.oid, key);
    const parent = this.objectFor(request, object);
    const dkey = this.dkeyFor(request, parent, target, key);
    scope.logPunch({ object: parent, dkey }, isNewest);
    this.touched(parent);
    scope.wrote(parent.no, dkey.no);
    this.container.changes.note(scope.epoch, parent, dkey);
  }

  private punchAkeys(request: VosPunch, key: Uint8Array, akeys: readonly Uint8Array[], isReplay: boolean): void {
    const { scope, container } = this;
    const { heads } = container.store;
    const { flavours, wasWritten = false } = request;
    const object = this.findObject(request);
    this.parse(object);
    const dkey = this.findDkey(request, object.head as ObjectHead | undefined, key);
    this.parse(dkey);
    const dkeyExists = object.state.exists && dkey.state.exists;
    const targets = akeys.map((akey): Target => {
      const head = dkey.head && heads.findAkey(dkey.head.no, akey, flavours.akey);
      return { head, state: new LogState().reset(this.atDkey), tsPlace: scope.touchKey(TsLevel.AKEY, head, akey) };
    });
    if (request.flags & Cond.PUNCH) scope.reads(TsLevel.AKEY);
    for (const target of targets) this.check(request, 'akey', target, dkeyExists);
    const fill = container.fills.of(request.oid);
    const isDeferred = fill?.isDeferring === true && !isReplay;
    // a copy that has not heard yet that the dkey counts has to do what the others do
    const becomesEmpty =
      !isDeferred &&
      (wasWritten || (mayExist(object.state) && mayExist(dkey.state))) &&
      !isReplay &&
      !(dkey.head && this.hasOtherAkey(dkey.head as DkeyHead, targets));
    if (becomesEmpty && !dkeyExists && !wasWritten) {
      throw new DaosError('INPROGRESS', 'whether the dkey becomes empty depends on a transaction that is not decided yet');
    }
    if (becomesEmpty) scope.reads(TsLevel.DKEY);
    scope.checkConflict(becomesEmpty || isDeferred ? TsLevel.DKEY : TsLevel.AKEY, this.writeBound(request));
    scope.apply(request.oid, key);
    if (isDeferred) fill.defer(scope.epoch);
    const parent = this.touched(this.objectFor(request, object));
    const head = this.dkeyFor(request, parent, dkey, key);
    scope.wrote(parent.no, head.no);
    container.changes.note(scope.epoch, parent, head);
    akeys.forEach((akey, i) => {
      const { head: known, tsPlace } = targets[i] as Target;
      // an akey named twice was made by the first mention
      const found = (known as AkeyHead | undefined) ?? heads.findAkey(head.no, akey, flavours.akey);
      const own = found ?? heads.newAkey(head.no, akey, flavours.akey);
      const path = { object: parent, dkey: head, akey: own };
      if (!found) {
        scope.created(tsPlace, own);
        heads.modified(own);
        container.meter.added(path);
      }
      scope.logPunch(path);
    });
    if (wasWritten) scope.minor = MINOR_EMPTIED;
    // created at this very epoch: it stays, empty
    const { epoch, minor, identity } = scope;
    if (becomesEmpty && head.log.mayWrite({ epoch, minor, isPunch: true, owner: identity })) scope.logPunch({ object: parent, dkey: head });
  }

  private findObject({ oid }: VosPunch): Target {
    const { scope, container } = this;
    const { heads } = container.store;
    const head = heads.findObject(container.no, oid);
    container.checkWritable(head, scope);
    const tsPlace = scope.touchObject(head, oid);
    return { head, state: this.atObject.reset(undefined), tsPlace };
  }

  private findDkey({ flavours }: VosPunch, object: ObjectHead | undefined, key: Uint8Array): Target {
    const head = object && this.container.store.heads.findDkey(object.no, key, flavours.dkey);
    const tsPlace = this.scope.touchKey(TsLevel.DKEY, head, key);
    return { head, state: this.atDkey.reset(this.atObject), tsPlace };
  }

  private objectFor({ oid }: VosPunch, { head, tsPlace }: Target): ObjectHead {
    if (head) return head as ObjectHead;
    const { container, scope } = this;
    const made = container.store.heads.newObject(container.no, oid);
    scope.created(tsPlace, made);
    container.objectMade(scope);
    return made;
  }

  private dkeyFor({ flavours }: VosPunch, object: ObjectHead, { head, tsPlace }: Target, key: Uint8Array): DkeyHead {
    if (head) return head as DkeyHead;
    const { heads } = this.container.store;
    const made = heads.newDkey(object.no, key, flavours.dkey);
    this.scope.created(tsPlace, made);
    heads.modified(made);
    this.container.meter.added({ object, dkey: made });
    return made;
  }

  private parse({ head, state }: Target): void {
    if (!head) return;
    checkNotCorrupt(head);
    head.log.parse(this.scope.epoch, this.scope.bound, this.scope.view, state);
  }

  /** Everything that can refuse the punch of one key. */
  private check({ flags }: VosPunch, what: string, target: Target, parentExists: boolean): void {
    const { epoch, minor, identity } = this.scope;
    this.parse(target);
    const { state, head } = target;
    if (state.uncertainCreate !== 0n) throw new DaosError('TX_RESTART', `the ${what} may have been created before this operation`);
    if (flags & Cond.PUNCH) {
      if (state.isUndecided) {
        throw new DaosError('INPROGRESS', `whether the ${what} exists depends on a transaction that is not decided yet`);
      }
      if (!parentExists || !state.exists) throw new DaosError('NONEXIST', `the ${what} does not exist`);
    }
    head?.log.decide({ epoch, minor, isPunch: true, owner: identity });
  }

  /** No write may be hidden that came later: a punch in a transaction is unsure of everything newer. */
  private writeBound({ flags }: VosPunch): Epoch {
    const { handle, bound } = this.scope;
    return handle?.isReal && !(flags & VosFlag.REPLAY_PUNCH) ? EPOCH_MAX : bound;
  }

  /**
   * True when an akey that is not punched now is left; DER_INPROGRESS when that depends on an open transaction. The
   * search begins where the last one ended: punching all akeys one by one passes each of them about once.
   */
  private hasOtherAkey(dkey: DkeyHead, targets: readonly Target[]): boolean {
    const { epoch, bound, view } = this.scope;
    const punched = new Set(targets.map(({ head }) => head?.no));
    let undecided: DaosError | undefined;
    for (const { key, value } of this.akeysOf(dkey)) {
      if (punched.has(KeyRecord.no(viewOf(value)))) continue;
      const state = this.sibling.reset(this.atDkey);
      AkeyHead.logOf(value, this.container.store.umem).parse(epoch, bound, view, state);
      if (state.exists) {
        dkey.akeyFound = key;
        return true;
      }
      if (state.isUndecided)
        undecided = new DaosError('INPROGRESS', 'whether the dkey is empty depends on a transaction that is not decided yet');
    }
    if (undecided) throw undecided;
    return false;
  }

  /** Rows of the akeys from the one that was found last, and then those before it. */
  private *akeysOf({ no, akeyFound }: DkeyHead): Generator<UmemEntry> {
    const { heads, umem } = this.container.store;
    const { from, to } = this;
    heads.writeBack();
    to.space(Space.AKEY).u48(no).toPrefixEnd();
    yield* umem.range({ from: akeyFound ? from.assign(akeyFound) : from.space(Space.AKEY).u48(no), to });
    if (akeyFound) yield* umem.range({ from: from.space(Space.AKEY).u48(no), to: to.assign(akeyFound) });
  }

  private touched(object: ObjectHead): ObjectHead {
    const { epoch } = this.scope;
    this.container.wrote(epoch);
    this.scope.stamp(object);
    this.container.store.heads.modified(object);
    return object;
  }
}

/** For whoever writes: it exists, or open transactions decide on that. */
function mayExist(state: LogState): boolean {
  return state.exists || state.isUndecided;
}
