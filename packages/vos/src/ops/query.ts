import { DaosError, EPOCH_MAX, IodType, QueryFlag, type Epoch, type Recx, type UnitOid } from '@daos/common';

import { LastWrites } from '../changes/last_write.js';
import type { Container } from '../container_state.js';
import type { DtxHandle } from '../dtx/handle.js';
import { ownCopy, viewOf } from '../layout/bytes.js';
import { AkeyHead, DkeyHead, KeyRecord, type ObjectHead } from '../layout/head.js';
import type { IncarnationLog } from '../ilog/incarnation_log.js';
import { EntryStatus, LogState, type LogViewer } from '../ilog/log_state.js';
import { IndexKey } from '../layout/index_key.js';
import { checkKey } from '../layout/sort_key.js';
import { Space } from '../layout/spaces.js';
import { TsLevel } from '../ts/ts_level.js';
import type { VosObjectLife, VosQuery, VosQueryResult } from '../types.js';
import { scanEcExtents } from '../value/ec_scan.js';
import { scanExtents, type ExtentScan } from '../value/extent_scan.js';
import { INDEX_MAX, type Extents } from '../value/extents.js';
import { checkReadEpoch } from './arguments.js';
import type { UmemEntry } from '../umem/umem.js';
import { ReadScope } from './read_scope.js';

type Found = Pick<VosQueryResult, 'dkey' | 'akey' | 'recx'>;

/** Takes every open transaction for one that may still commit. */
const UNDECIDED: LogViewer = {
  status: () => EntryStatus.UNCOMMITTED,
  raise() {
    throw new Error('no entry is in progress');
  },
};

/**
 * Largest or smallest dkey, akey and extent that exist at an epoch. A key counts only when what is asked for
 * below it exists, too; otherwise the next one is tried.
 */
export class Query {
  private readonly scope: ReadScope;
  private readonly lastWrites = new LastWrites();
  /** For the scans of dkeys and of akeys, which are nested. */
  private readonly dkeyBounds = { from: new IndexKey(), to: new IndexKey() };
  private readonly akeyBounds = { from: new IndexKey(), to: new IndexKey() };

  constructor(private readonly container: Container) {
    this.scope = new ReadScope(container);
  }

  run(request: VosQuery, handle?: DtxHandle): VosQueryResult {
    const { flags, epoch } = request;
    checkReadEpoch(epoch);
    const { heads } = this.container.store;
    const object = heads.findObject(this.container.no, request.oid);
    const last = object ? this.container.dtx.lastWriteOf(object) : 0n;
    const maxWrite = object && handle?.isOfPast && last > epoch ? this.lastWrites.at(this.container.store, object, epoch) : last;
    if (flags === 0) return { maxWrite };
    checkFlags(request);
    const { scope } = this;
    scope.begin(epoch, handle);
    try {
      this.touchPath(request, object);
      const state = new LogState();
      const found = scope.sees(object, state) && object ? this.inObject(request, object.no, state) : undefined;
      scope.checkCertain();
      if (!found && !request.mayFindNothing) throw new DaosError('NONEXIST', 'no key or extent matches the query');
      scope.succeed();
      return { maxWrite, ...found };
    } catch (error) {
      throw scope.fail(error);
    }
  }

  life(oid: UnitOid, epoch: Epoch): VosObjectLife {
    checkReadEpoch(epoch);
    const state = new LogState();
    this.scope.begin(epoch, undefined);
    this.scope.sees(this.container.store.heads.findObject(this.container.no, oid), state);
    return { born: state.create, punched: state.punch.epoch };
  }

  mayBePunchedSince(oid: UnitOid, since: Epoch): boolean {
    const { store, no, unchangedFrom } = this.container;
    const state = new LogState();
    store.heads.findObject(no, oid)?.log.parse(EPOCH_MAX, EPOCH_MAX, UNDECIDED, state);
    return since < unchangedFrom || state.anyPunch.epoch > since;
  }

  /** What a query looks through is read as a whole. */
  private touchPath({ flags, flavours, oid, dkey, akey }: VosQuery, object: ObjectHead | undefined): void {
    const { scope, container } = this;
    if (!scope.isTracked) return;
    const { heads } = container.store;
    scope.touchObject(object, oid);
    scope.reads(flags & QueryFlag.DKEY ? TsLevel.OBJECT : flags & QueryFlag.AKEY ? TsLevel.DKEY : TsLevel.AKEY);
    if (flags & QueryFlag.DKEY || !dkey) return;
    const head = object && heads.findDkey(object.no, dkey, flavours.dkey);
    scope.touchKey(TsLevel.DKEY, head, dkey);
    if (flags & QueryFlag.AKEY || !akey) return;
    scope.touchKey(TsLevel.AKEY, head && heads.findAkey(head.no, akey, flavours.akey), akey);
  }

  private inObject(request: VosQuery, objectNo: number, above: LogState): Found | undefined {
    const { flags, flavours, dkey } = request;
    const { heads, umem } = this.container.store;
    heads.writeBack();
    if (!(flags & QueryFlag.DKEY)) {
      const head = heads.findDkey(objectNo, dkey as Uint8Array, flavours.dkey);
      const state = new LogState().reset(above);
      return head && this.scope.sees(head, state) ? this.inDkey(request, head.no, state) : undefined;
    }
    const isMax = (flags & QueryFlag.MAX) !== 0;
    // the size of a file is queried far more often than it gains a chunk
    const last = isMax ? heads.lastDkey(objectNo, flavours.dkey) : undefined;
    const atLast = last && this.atDkey(request, last, above);
    if (atLast) return atLast;
    let isLast = isMax;
    for (const { value } of this.keysBelow(request, Space.DKEY, objectNo)) {
      const key = DkeyHead.keyOf(value);
      if (isLast) heads.noteLastDkey(objectNo, key);
      isLast = false;
      const found = this.atDkey(request, { key, no: KeyRecord.no(viewOf(value)), log: DkeyHead.logOf(value, umem) }, above);
      if (found) return found;
    }
    return undefined;
  }

  private atDkey(request: VosQuery, { key, no, log }: Pick<DkeyHead, 'key' | 'no' | 'log'>, above: LogState): Found | undefined {
    const state = this.stateOf(log, above);
    const found = state && this.inDkey(request, no, state);
    return found && { dkey: ownCopy(key), ...found };
  }

  private inDkey(request: VosQuery, dkeyNo: number, above: LogState): Found | undefined {
    const { flags, flavours, akey } = request;
    if (!(flags & (QueryFlag.AKEY | QueryFlag.RECX))) return {};
    if (!(flags & QueryFlag.AKEY)) {
      const head = this.container.store.heads.findAkey(dkeyNo, akey as Uint8Array, flavours.akey);
      const state = new LogState().reset(above);
      return head && this.scope.sees(head, state) ? this.inAkey(request, head, state) : undefined;
    }
    const { umem } = this.container.store;
    for (const { value } of this.keysBelow(request, Space.AKEY, dkeyNo)) {
      const state = this.stateOf(AkeyHead.logOf(value, umem), above);
      const found = state && this.inAkey(request, AkeyHead.decode(dkeyNo, value, 0, value, value, umem), state);
      if (found) return { akey: ownCopy(AkeyHead.keyOf(value)), ...found };
    }
    return undefined;
  }

  private inAkey(request: VosQuery, head: AkeyHead, { punch }: LogState): Found | undefined {
    if (!(request.flags & QueryFlag.RECX)) return {};
    if (head.kind !== IodType.ARRAY) return undefined;
    const { extents } = this.container.store;
    const { epoch, flags, stripe } = request;
    const descending = (flags & QueryFlag.MAX) !== 0;
    const scan = { head, epoch, punch, viewer: this.scope.view, descending };
    const recx = stripe ? scanEcExtents(extents, scan, stripe) : firstExtent(extents, scan);
    return recx && { recx };
  }

  /** The stored keys of a level, from the wanted end on. */
  private keysBelow({ flags }: VosQuery, space: number, parentNo: number): Iterable<UmemEntry> {
    const { from, to } = space === Space.DKEY ? this.dkeyBounds : this.akeyBounds;
    from.space(space).u48(parentNo);
    to.space(space).u48(parentNo).toPrefixEnd();
    return this.container.store.umem.range({ from, to, reverse: (flags & QueryFlag.MAX) !== 0 });
  }

  /** What is in force below a key; undefined when it does not exist. */
  private stateOf(log: IncarnationLog, above: LogState): LogState | undefined {
    const { epoch, bound, view } = this.scope;
    const state = new LogState().reset(above);
    log.parse(epoch, bound, view, state);
    const exists = state.create !== 0n;
    this.container.historyCost.passed(log.count, exists);
    return exists ? state : undefined;
  }
}

function firstExtent(extents: Extents, scan: Omit<ExtentScan, 'from' | 'limit'>): Recx | undefined {
  const [piece] = scanExtents(extents, { from: scan.descending ? INDEX_MAX : 0n, limit: 1, ...scan });
  return piece && { idx: piece.lo, nr: piece.hi - piece.lo + 1n };
}

/** DER_INVAL for levels without a direction or the reverse, for levels whose keys are no numbers, for stripes that are none. */
function checkFlags({ flags, flavours, dkey, akey, stripe }: VosQuery): void {
  const isMax = (flags & QueryFlag.MAX) !== 0;
  const isMin = (flags & QueryFlag.MIN) !== 0;
  if (isMax === isMin) refuse('a query must ask for either the maximum or the minimum');
  if (!(flags & (QueryFlag.DKEY | QueryFlag.AKEY | QueryFlag.RECX))) refuse('a query must specify at least one level');
  if (flags & QueryFlag.DKEY) {
    if (flavours.dkey !== 'uint64') refuse('only uint64 dkeys can be queried');
  } else if (!dkey) refuse('a query below the dkey level requires a dkey');
  else checkKey('dkey', dkey, flavours.dkey);
  if (flags & QueryFlag.AKEY) {
    if (flavours.akey !== 'uint64') refuse('only uint64 akeys can be queried');
  } else if (flags & QueryFlag.RECX) {
    if (!akey) refuse('an extent query requires an akey');
    else checkKey('akey', akey, flavours.akey);
  }
  if (!stripe) return;
  const { cellSize, stripeSize } = stripe;
  if (!(flags & QueryFlag.RECX)) refuse('cell and stripe sizes apply only to extent queries');
  if (cellSize <= 0n || stripeSize < cellSize || stripeSize % cellSize !== 0n) {
    refuse(`stripe size ${stripeSize} is not a multiple of cell size ${cellSize}`);
  }
}

function refuse(why: string): never {
  throw new DaosError('INVAL', why);
}
