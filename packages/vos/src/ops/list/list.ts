import { DaosError, IodType, type Epoch, type EpochRange, type KeyFlavour, type UnitOid } from '@daos/common';

import type { Container } from '../../container_state.js';
import type { DtxHandle } from '../../dtx/handle.js';
import type { IncarnationLog } from '../../ilog/incarnation_log.js';
import { LogState } from '../../ilog/log_state.js';
import type { PunchMark } from '../../ilog/punch_mark.js';
import { ownCopy, viewOf } from '../../layout/bytes.js';
import { AkeyHead, DkeyHead, KeyRecord, ObjectHead } from '../../layout/head.js';
import { ANCHOR_SORT_KEY_BYTES_MAX, PREFIX_BYTES } from '../../layout/heads.js';
import { IndexKey } from '../../layout/index_key.js';
import { appendSortKey, checkKey } from '../../layout/sort_key.js';
import type { SegmentSource } from '../../layout/log_segments.js';
import { Space } from '../../layout/spaces.js';
import { unitOidDecode } from '../../layout/unit_oid.js';
import type { Store } from '../../store.js';
import { TsLevel } from '../../ts/ts_level.js';
import type { UmemEntry } from '../../umem/umem.js';
import type { KeyFlavours, VosListParams, VosPage, VosRecxEntry } from '../../types.js';
import { scanExtents } from '../../value/extent_scan.js';
import { INDEX_MAX } from '../../value/extents.js';
import type { SingleLook } from '../../value/single_values.js';
import {
  ANCHOR_END,
  anchorAtIndex,
  anchorAtKey,
  anchorAtNo,
  anchorDecode,
  anchorWithSearch,
  appendAnchorKey,
  appendAnchorNo,
  type Anchor,
} from './anchor.js';
import { checkReadEpoch } from '../arguments.js';
import { ChangeSearch, PausedSearches, type ChangeReader, type RowBudget } from './change_search.js';
import { ReadScope } from '../read_scope.js';

/**
 * Rows of the index that one call looks at, those below the entries included, so that a stretch of punched keys, or of
 * keys that did not change in a range of epochs, does not hold the target up.
 */
const EXAMINED_MAX = 8192;
const LIMIT_MAX = 65_536;
const END: VosPage<never> = { items: [], next: undefined };

/** A level of keys below one parent. */
interface Level {
  readonly space: number;
  readonly parentNo: number;
  /** What is in force at the parent. */
  readonly above: LogState;
  readonly keyOf: (value: Uint8Array) => Uint8Array;
  readonly logOf: (value: Uint8Array, source: SegmentSource) => IncarnationLog;
}

/** What the searches for changes of one page have in common. */
interface Searches {
  readonly changes: ChangeReader<bigint>;
  /** Names the range, and the transaction that looks. */
  readonly range: string;
  readonly budget: RowBudget;
  /** Number of the search that the page begins with. */
  readonly goesOn: number | undefined;
}

/**
 * Pages of what exists at an epoch. A page may be short, even empty, before the end: only a missing anchor
 * ends.
 */
export class List {
  private readonly from = new IndexKey();
  private readonly to = new IndexKey();
  private readonly state = new LogState();
  private readonly scope: ReadScope;
  private readonly store: Store;
  private readonly paused = new PausedSearches();

  constructor(private readonly container: Container) {
    this.scope = new ReadScope(container);
    this.store = container.store;
  }

  objects(epr: EpochRange, limit: number, anchor: Uint8Array | undefined, handle?: DtxHandle): VosPage<UnitOid> {
    checkList(epr, limit);
    return this.run(epr.hi, handle, TsLevel.CONTAINER, () => this.objectPage(epr, limit, anchor, handle));
  }

  dkeys(params: VosListParams, handle?: DtxHandle): VosPage<Uint8Array> {
    checkList(params.epr, params.limit);
    return this.run(params.epr.hi, handle, TsLevel.OBJECT, () => {
      const above = new LogState();
      const object = this.findObject(params, above);
      if (!object) return END;
      const level = { space: Space.DKEY, parentNo: object.no, above, keyOf: DkeyHead.keyOf, logOf: DkeyHead.logOf };
      return this.keys(params, level, handle);
    });
  }

  akeys(params: VosListParams & { readonly dkey: Uint8Array }, handle?: DtxHandle): VosPage<Uint8Array> {
    checkList(params.epr, params.limit);
    return this.run(params.epr.hi, handle, TsLevel.DKEY, () => {
      const above = new LogState();
      const dkey = this.findDkey(params, above);
      if (!dkey) return END;
      const level = { space: Space.AKEY, parentNo: dkey.no, above, keyOf: AkeyHead.keyOf, logOf: AkeyHead.logOf };
      return this.keys(params, level, handle);
    });
  }

  recxs(
    params: VosListParams & { readonly dkey: Uint8Array; readonly akey: Uint8Array; readonly descending?: boolean },
    handle?: DtxHandle,
  ): VosPage<VosRecxEntry> {
    checkList(params.epr, params.limit);
    checkKey('akey', params.akey, params.flavours.akey);
    return this.run(params.epr.hi, handle, TsLevel.AKEY, () => this.recxPage(params));
  }

  keyToAnchor(params: { oid: UnitOid; flavours: KeyFlavours; dkey: Uint8Array; akey?: Uint8Array }): Uint8Array {
    const { dkey, akey, flavours, oid } = params;
    checkKey('dkey', dkey, flavours.dkey);
    if (akey) checkKey('akey', akey, flavours.akey);
    const object = this.store.heads.findObject(this.container.no, oid);
    if (akey === undefined) return this.anchorFor(Space.DKEY, object?.no, dkey, flavours.dkey);
    const head = object && this.store.heads.findDkey(object.no, dkey, flavours.dkey);
    return this.anchorFor(Space.AKEY, head?.no, akey, flavours.akey);
  }

  private run<T>(epoch: Epoch, handle: DtxHandle | undefined, level: TsLevel, list: () => VosPage<T>): VosPage<T> {
    const { scope } = this;
    scope.begin(epoch, handle);
    try {
      const page = list();
      scope.reads(level);
      scope.checkCertain();
      scope.succeed();
      return page;
    } catch (error) {
      throw scope.fail(error);
    }
  }

  private objectPage(epr: EpochRange, limit: number, anchor: Uint8Array | undefined, handle?: DtxHandle): VosPage<UnitOid> {
    const start = anchorDecode(anchor);
    if (start.kind === 'end') return END;
    this.store.heads.writeBack();
    const { no } = this.container;
    const from = this.from.space(Space.OBJECT).u48(no);
    if (start.kind === 'key') appendAnchorKey(from, start.sortKey, start.inclusive);
    else if (start.kind !== 'start') throw new DaosError('INVAL', 'invalid anchor for an object listing');
    const to = this.to.space(Space.OBJECT).u48(no).toPrefixEnd();
    const items: UnitOid[] = [];
    const searches = this.searches(epr, handle, start);
    let last: Uint8Array | undefined;
    for (const { key, value } of this.store.umem.range({ from, to })) {
      if (last && (items.length === limit || searches.budget.rows <= 0)) return { items, next: anchorAtKey(last, false) };
      searches.budget.rows--;
      last = key.subarray(PREFIX_BYTES);
      const { log } = ObjectHead.decode(no, last, 0, key, value, this.store.umem);
      if (!this.sees(log, this.state.reset(undefined))) continue;
      const isChanged = this.isChanged(key, undefined, searches);
      if (typeof isChanged === 'number') return { items, next: anchorWithSearch(anchorAtKey(last, true), isChanged) };
      if (isChanged) items.push(unitOidDecode(last));
    }
    return { items, next: undefined };
  }

  isArrayAkey({ oid, flavours, dkey, akey }: Pick<VosListParams, 'oid' | 'flavours'> & { dkey: Uint8Array; akey: Uint8Array }): boolean {
    const { heads } = this.store;
    const object = heads.findObject(this.container.no, oid);
    const parent = object && heads.findDkey(object.no, dkey, flavours.dkey);
    return parent !== undefined && heads.findAkey(parent.no, akey, flavours.akey)?.kind === IodType.ARRAY;
  }

  private recxPage(
    params: VosListParams & { readonly dkey: Uint8Array; readonly akey: Uint8Array; readonly descending?: boolean },
  ): VosPage<VosRecxEntry> {
    const { scope } = this;
    const start = anchorDecode(params.anchor);
    const above = new LogState();
    const dkey = this.findDkey(params, above);
    const akey = dkey && this.store.heads.findAkey(dkey.no, params.akey, params.flavours.akey);
    scope.touchKey(TsLevel.AKEY, akey, params.akey);
    const state = new LogState().reset(above);
    if (start.kind === 'end' || !akey || !scope.sees(akey, state)) return END;
    if (start.kind !== 'start' && start.kind !== 'index') throw new DaosError('INVAL', 'invalid anchor for an extent listing');
    if (akey.kind === IodType.SINGLE) return this.singleAsRecx(akey, params.epr, state, start.kind === 'start');
    const descending = params.descending === true;
    const from = start.kind === 'index' ? start.index : descending ? INDEX_MAX : 0n;
    const { limit, epr } = params;
    const { view } = scope;
    const scan = { head: akey, epoch: epr.hi, punch: state.punch, viewer: view, from, descending, limit: limit + 1 };
    const pieces = scanExtents(this.store.extents, scan);
    const shown = pieces.slice(0, limit);
    const items = shown
      .filter(({ record }) => record.epoch >= epr.lo)
      .map(({ record, lo, hi }) => ({ recx: { idx: lo, nr: hi - lo + 1n }, epoch: record.epoch, recordSize: record.size }));
    const last = shown.at(-1);
    const more = pieces.length > limit && last !== undefined;
    return { items, next: more ? anchorAtIndex(descending ? last.lo - 1n : last.hi + 1n) : undefined };
  }

  private keys({ epr, limit, anchor }: VosListParams, level: Level, handle: DtxHandle | undefined): VosPage<Uint8Array> {
    this.store.heads.writeBack();
    const to = this.to.space(level.space).u48(level.parentNo).toPrefixEnd();
    const start = anchorDecode(anchor);
    if (!this.startAt(level, start)) return END;
    const items: Uint8Array[] = [];
    const searches = this.searches(epr, handle, start);
    let last: UmemEntry | undefined;
    for (const entry of this.store.umem.range({ from: this.from, to })) {
      if (last && (items.length === limit || searches.budget.rows <= 0)) return { items, next: anchorOf(last, false) };
      searches.budget.rows--;
      last = entry;
      const { key, value } = entry;
      if (!this.sees(level.logOf(value, this.store.umem), this.state.reset(level.above))) continue;
      const isChanged = this.isChanged(key, level.above, searches);
      if (typeof isChanged === 'number') return { items, next: anchorWithSearch(anchorOf(entry, true), isChanged) };
      if (isChanged) items.push(ownCopy(level.keyOf(value)));
    }
    return { items, next: undefined };
  }

  private searches(epr: EpochRange, handle: DtxHandle | undefined, start: Anchor): Searches {
    const { lo, hi } = epr;
    const goesOn = 'search' in start ? start.search : undefined;
    return { changes: this.changesOf(epr), range: `${lo} ${hi} ${handle?.id?.uuid ?? ''}`, budget: { rows: EXAMINED_MAX }, goesOn };
  }

  /**
   * Whether a value below what is filed under a key is seen at the range's end that was written in the range. A number
   * when that needs more than is left of the budget: of the search, which goes on with the next page.
   */
  private isChanged(key: Uint8Array, above: LogState | undefined, searches: Searches): boolean | number {
    const { changes, range, budget, goesOn } = searches;
    if (changes.lo === 0n) return true;
    const name = `${Buffer.from(key).toString('latin1')} ${range}`;
    const search = this.paused.take(goesOn, name) ?? new ChangeSearch<bigint>(this.store.umem, key, above);
    return search.run(changes, budget) ?? this.paused.put(name, search);
  }

  private changesOf({ lo, hi }: EpochRange): ChangeReader<bigint> {
    const { scope, store } = this;
    return {
      lo,
      enters: (log, state) => this.sees(log, state),
      hasSingle: (head, { punch }) => store.singles.hasAny(head, lo, this.lookAt(punch)),
      lookAtExtents: (head, { punch }, from = 0n, rows) => {
        const { pieces, next } = store.extents.window(head, from, false, rows, { epoch: hi, punch, viewer: scope.view });
        return { isFound: pieces.some(({ record }) => record.epoch >= lo), next };
      },
    };
  }

  private sees(log: IncarnationLog, state: LogState): boolean {
    const { epoch, bound, view } = this.scope;
    log.parse(epoch, bound, view, state);
    const exists = state.create !== 0n;
    this.container.historyCost.passed(log.count, exists);
    return exists;
  }

  /** Sets `from`; false when the anchor is at the end. */
  private startAt(level: Level, anchor: Anchor): boolean {
    const from = this.from.space(level.space).u48(level.parentNo);
    if (anchor.kind === 'end') return false;
    if (anchor.kind === 'start') return true;
    if (anchor.kind === 'index') throw new DaosError('INVAL', 'invalid anchor for a key listing');
    if (anchor.kind === 'key') appendAnchorKey(from, anchor.sortKey, anchor.inclusive);
    else appendAnchorNo(this.store.umem, from, anchor.no, anchor.inclusive);
    return true;
  }

  private anchorFor(space: number, parentNo: number | undefined, key: Uint8Array, flavour: KeyFlavour): Uint8Array {
    const from = this.from.space(space).u48(parentNo ?? 0);
    appendSortKey(from, key, flavour, 0);
    if (from.length - PREFIX_BYTES <= ANCHOR_SORT_KEY_BYTES_MAX) {
      return anchorAtKey(from.bytes.slice(PREFIX_BYTES, from.length), true);
    }
    // too long for an anchor: name the key that stands there, or the next one
    this.store.heads.writeBack();
    const to = this.to
      .space(space)
      .u48(parentNo ?? 0)
      .toPrefixEnd();
    for (const entry of this.store.umem.range({ from, to, limit: 1 })) return anchorOf(entry, true);
    return ANCHOR_END;
  }

  private findObject({ oid }: VosListParams, state: LogState): ObjectHead | undefined {
    const { heads } = this.store;
    const object = heads.findObject(this.container.no, oid);
    this.scope.touchObject(object, oid);
    return this.scope.sees(object, state) ? object : undefined;
  }

  private findDkey(params: VosListParams & { readonly dkey: Uint8Array }, state: LogState): DkeyHead | undefined {
    checkKey('dkey', params.dkey, params.flavours.dkey);
    const above = new LogState();
    const object = this.findObject(params, above);
    const dkey = object && this.store.heads.findDkey(object.no, params.dkey, params.flavours.dkey);
    this.scope.touchKey(TsLevel.DKEY, dkey, params.dkey);
    return this.scope.sees(dkey, state.reset(above)) ? dkey : undefined;
  }

  private singleAsRecx(akey: AkeyHead, epr: EpochRange, { punch }: LogState, isFirst: boolean): VosPage<VosRecxEntry> {
    const record = isFirst ? this.store.singles.find(akey, this.lookAt(punch)) : undefined;
    if (!record || record.isHole || record.epoch < epr.lo) return END;
    return { items: [{ recx: { idx: 0n, nr: 1n }, epoch: record.epoch, recordSize: record.wholeSize ?? record.size }], next: undefined };
  }

  private lookAt(punch: PunchMark): SingleLook {
    const { epoch, bound, view } = this.scope;
    return { hi: epoch, bound, punch, viewer: view };
  }
}

function checkList({ lo, hi }: EpochRange, limit: number): void {
  checkReadEpoch(hi);
  if (lo < 0n || lo > hi) throw new DaosError('INVAL', `invalid epoch range ${lo}..${hi}`);
  if (!Number.isInteger(limit) || limit < 1 || limit > LIMIT_MAX) throw new DaosError('INVAL', `invalid page size ${limit}`);
}

function anchorOf({ key, value }: UmemEntry, inclusive: boolean): Uint8Array {
  const sortKey = key.subarray(PREFIX_BYTES);
  if (sortKey.length <= ANCHOR_SORT_KEY_BYTES_MAX) return anchorAtKey(sortKey, inclusive);
  return anchorAtNo(KeyRecord.no(viewOf(value)), inclusive);
}
