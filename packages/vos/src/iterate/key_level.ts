import { DaosError, IodType, uuidFromBytes } from '@daos/common';

import type { IncarnationLog } from '../ilog/incarnation_log.js';
import { LogState } from '../ilog/log_state.js';
import { EMPTY, compareBytes, getU48, ownCopy, viewOf } from '../layout/bytes.js';
import { AkeyHead, DkeyHead, KeyRecord, OBJECT_MAX_WRITE_AT, ObjectHead } from '../layout/head.js';
import { PREFIX_BYTES } from '../layout/heads.js';
import { IndexKey } from '../layout/index_key.js';
import type { SegmentSource } from '../layout/log_segments.js';
import { Space } from '../layout/spaces.js';
import { unitOidDecode } from '../layout/unit_oid.js';
import { appendAnchorKey, appendAnchorNo } from '../ops/list/anchor.js';
import { ChangeSearch, type RowBudget } from '../ops/list/change_search.js';
import type { Umem, UmemEntry } from '../umem/umem.js';
import type { ExtentRef } from '../value/extent/extent_ref.js';
import { IterChanges } from './changes.js';
import type { IterContext } from './context.js';
import { SLICE_RECORDS_EACH, notOfLevel, type Item, type Level, type Parent, type Slice } from './level.js';
import { placeAfter, type Place } from './place.js';
import { VosIterType, type VosIterEntry } from './types.js';

/** Index records that one slice looks at below its entries, to know which were changed in a range of epochs. */
const SLICE_ROWS_BELOW = 1024;

/** What the levels of objects, dkeys and akeys differ in. */
interface KeyKind {
  readonly type: typeof VosIterType.OBJ | typeof VosIterType.DKEY | typeof VosIterType.AKEY;
  readonly space: number;
  readonly noOf: (value: Uint8Array) => number;
  readonly logOf: (value: Uint8Array, source: SegmentSource) => IncarnationLog;
  /** The level below. */
  readonly childOf: (value: Uint8Array) => VosIterType | undefined;
}

export const OBJECTS: KeyKind = {
  type: VosIterType.OBJ,
  space: Space.OBJECT,
  noOf: (value) => getU48(viewOf(value), 0),
  logOf: (value, source) => ObjectHead.decode(0, EMPTY, 0, EMPTY, value, source).log,
  childOf: () => VosIterType.DKEY,
};
export const DKEYS: KeyKind = {
  type: VosIterType.DKEY,
  space: Space.DKEY,
  noOf: (value) => KeyRecord.no(viewOf(value)),
  logOf: DkeyHead.logOf,
  childOf: () => VosIterType.AKEY,
};
export const AKEYS: KeyKind = {
  type: VosIterType.AKEY,
  space: Space.AKEY,
  noOf: (value) => KeyRecord.no(viewOf(value)),
  logOf: AkeyHead.logOf,
  childOf: (value) => valueTypeOf(value[KeyRecord.FIXED_BYTES] as IodType),
};

/** The level of an akey's values; undefined while it has none. */
export function valueTypeOf(kind: IodType): VosIterType | undefined {
  return kind === IodType.SINGLE ? VosIterType.SINGLE : kind === IodType.ARRAY ? VosIterType.RECX : undefined;
}

/** The objects of a container, the dkeys of an object, or the akeys of a dkey, in the order of the index. */
export class KeyLevel implements Level {
  private readonly from = new IndexKey();
  private readonly to = new IndexKey();
  private readonly changes: IterChanges;
  /** A search below an entry that goes on with the slice from `place` on. */
  private paused: { readonly key: Uint8Array; readonly place: Place; readonly search: ChangeSearch<ExtentRef> } | undefined;

  constructor(
    private readonly context: IterContext,
    private readonly kind: KeyKind,
    private readonly parent: Parent,
  ) {
    this.changes = new IterChanges(context);
  }

  get type(): VosIterType {
    return this.kind.type;
  }

  slice(place: Place, count: number): Slice {
    const { kind, parent, context } = this;
    if (place.kind === 'end') return { items: [], next: undefined };
    // another iteration, which must miss nothing
    if (place !== this.paused?.place) this.paused = undefined;
    const { heads, umem } = context.store;
    heads.writeBack();
    startAt(umem, this.from.space(kind.space).u48(parent.no), place);
    const to = this.to.space(kind.space).u48(parent.no).toPrefixEnd();
    const items: Item[] = [];
    const limit = count * SLICE_RECORDS_EACH;
    const found = [...umem.range({ from: this.from, to, limit })];
    const budget = { rows: SLICE_ROWS_BELOW };
    for (const [i, row] of found.entries()) {
      const item = this.item(row, budget);
      const rowsBelow = SLICE_ROWS_BELOW - budget.rows;
      if (item === 'undecided') return { items, next: this.paused?.place, rowsBelow };
      if (item) items.push(item);
      if (items.length === count && i + 1 < found.length) return { items, next: behind(row), rowsBelow };
    }
    const last = found.at(-1);
    const next = last && found.length === limit ? behind(last) : undefined;
    return { items, next, rowsBelow: SLICE_ROWS_BELOW - budget.rows };
  }

  /** Undecided: whether it is shown needs another slice. */
  private item(row: UmemEntry, budget: RowBudget): Item | 'undecided' | undefined {
    const { kind, context, parent } = this;
    const { value } = row;
    const no = kind.noOf(value);
    // the place of a removed key
    if (no === 0) return undefined;
    const log = kind.logOf(value, context.store.umem);
    const state = new LogState().reset(parent.state);
    log.parse(context.range.hi, context.bound, context.view, state);
    const isShown = this.isShown(row, log, state, budget);
    if (isShown !== true) return isShown === undefined ? 'undecided' : undefined;
    const indexKey = ownCopy(row.key);
    const objectPunch = kind.type === VosIterType.OBJ ? state.punch.epoch : parent.objectPunch;
    const type = kind.childOf(value);
    const below = type && { type, parent: { no, state, objectPunch, indexKey } };
    return {
      entry: this.entry(row, state, log.isCorrupted, objectPunch),
      place: { kind: 'key', sortKey: indexKey.subarray(PREFIX_BYTES), no, isInclusive: true },
      ...(below ? { below } : {}),
      delete: () => this.delete(indexKey, no),
      markCorrupt: () => {
        throw new DaosError('INVAL', 'only a stored value can be marked here: objects and keys are marked through their container');
      },
      validate: () => this.context.store.heads.at(indexKey)?.no === no,
    };
  }

  /** Undefined: that needs more than is left of the budget. */
  private isShown(row: UmemEntry, log: IncarnationLog, state: LogState, budget: RowBudget): boolean | undefined {
    const { context } = this;
    const { range } = context;
    if (context.showsEverything) return true;
    const began = log.count > 0 && log.entry(0).epoch <= range.hi;
    const isSeen = state.create !== 0n || (context.showsUncommitted && state.uncommitted !== 0n) || (context.showsPunched && began);
    if (!isSeen || range.lo === 0n) return isSeen;
    return this.isChanged(row, budget);
  }

  private isChanged(row: UmemEntry, budget: RowBudget): boolean | undefined {
    const { key } = row;
    const { context, parent, paused } = this;
    this.paused = undefined;
    const isGoingOn = paused !== undefined && compareBytes(paused.key, key) === 0;
    const search = isGoingOn ? paused.search : new ChangeSearch<ExtentRef>(context.store.umem, key, parent.state);
    const isChanged = search.run(this.changes, budget);
    if (isChanged === undefined) this.paused = { key, place: this.at(row), search };
    return isChanged;
  }

  private at({ key, value }: UmemEntry): Place {
    return { kind: 'key', sortKey: ownCopy(key.subarray(PREFIX_BYTES)), no: this.kind.noOf(value), isInclusive: true };
  }

  private entry({ key, value }: UmemEntry, state: LogState, isCorrupted: boolean, objectPunchEpoch: bigint): VosIterEntry {
    const { kind } = this;
    const common = { epoch: state.create, punchEpoch: state.punch.epoch, objectPunchEpoch, isCorrupted };
    if (kind.type === VosIterType.OBJ) {
      const maxWrite = viewOf(value).getBigUint64(OBJECT_MAX_WRITE_AT);
      return {
        type: kind.type,
        oid: unitOidDecode(key.subarray(PREFIX_BYTES)),
        ...common,
        lastUpdate: maxWrite,
        childType: VosIterType.DKEY,
      };
    }
    const isAkey = kind.type === VosIterType.AKEY;
    return {
      type: kind.type,
      key: ownCopy(isAkey ? AkeyHead.keyOf(value) : DkeyHead.keyOf(value)),
      ...common,
      lastUpdate: isAkey ? viewOf(value).getBigUint64(KeyRecord.FIXED_BYTES + 8) : 0n,
      childType: kind.childOf(value),
    };
  }

  private delete(indexKey: Uint8Array, no: number): void {
    const head = this.context.store.heads.at(indexKey);
    if (head?.no !== no) throw new DaosError('NONEXIST', 'it was already removed');
    this.context.container.detachHead(head);
  }
}

/** The containers of a pool. */
export class ContainerLevel implements Level {
  readonly type = VosIterType.COUUID;

  constructor(private readonly umem: () => Umem) {}

  slice(place: Place, count: number): Slice {
    if (place.kind === 'end') return { items: [], next: undefined };
    const umem = this.umem();
    const from = new IndexKey().space(Space.CONTAINER);
    if (place.kind === 'key') appendAnchorKey(from, place.sortKey, place.isInclusive);
    else if (place.kind !== 'start') throw notOfLevel('containers');
    const to = new IndexKey().space(Space.CONTAINER + 1);
    const found = [...umem.range({ from, to, limit: count })];
    const items = found.map(({ key }): Item => {
      const sortKey = ownCopy(key.subarray(1));
      return {
        entry: { type: VosIterType.COUUID, uuid: uuidFromBytes(sortKey) },
        place: { kind: 'key', sortKey, no: 0, isInclusive: true },
        delete: () => {
          throw new DaosError('NOSYS', 'a container is destroyed through its pool');
        },
        markCorrupt: () => {
          throw new DaosError('INVAL', 'a container cannot be marked');
        },
        validate: () => this.umem().has(new IndexKey().space(Space.CONTAINER).raw(sortKey)),
      };
    });
    const last = items.at(-1);
    return { items, next: last && items.length === count ? placeAfter(last.place) : undefined };
  }
}

/** Puts a scan's lower end, whose prefix is there, to a place among keys. */
function startAt(umem: Umem, from: IndexKey, place: Place): void {
  if (place.kind === 'start') return;
  if (place.kind === 'key') return appendAnchorKey(from, place.sortKey, place.isInclusive);
  if (place.kind !== 'no') throw notOfLevel('keys');
  appendAnchorNo(umem, from, place.no, place.isInclusive);
}

function behind({ key }: UmemEntry): Place {
  return { kind: 'key', sortKey: ownCopy(key.subarray(PREFIX_BYTES)), no: 0, isInclusive: false };
}
