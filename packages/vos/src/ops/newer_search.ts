import { DaosError, EPOCH_MAX, IodType, type Epoch, type Iod } from '@daos/common';

import { Availability, Intent, type DtxView } from '../dtx/view.js';
import { EntryStatus } from '../ilog/log_state.js';
import { viewOf } from '../layout/bytes.js';
import { AkeyHead, DkeyHead, KeyRecord, type Head, type ObjectHead } from '../layout/head.js';
import { IndexKey } from '../layout/index_key.js';
import { Space } from '../layout/spaces.js';
import type { KeyFlavours } from '../types.js';
import type { ValueRecord } from '../value/value_record.js';
import { INDEX_MAX } from '../value/extents.js';
import type { ObjectPart } from '../contract/requests.js';
import type { DtxTable } from '../dtx/dtx_table.js';
import type { Heads } from '../layout/heads.js';
import type { Store } from '../store.js';

/** Rows below a key that one search looks at. Below one that has more, whatever was written to the object counts as newer. */
const ROWS_MAX = 8192;

/** What a search needs of a container. */
interface SearchedContainer {
  readonly no: number;
  readonly heads: Heads;
  readonly dtx: Pick<DtxTable, 'view'>;
  readonly store: Pick<Store, 'umem' | 'extents' | 'singles'>;
}

/**
 * Looks for something newer than an epoch in a part of an object, by what is stored: it sees what was written in whatever way. What
 * aggregation has taken out cannot be found, so the epoch must not lie below the highest aggregated one.
 */
export class NewerSearch {
  private readonly from = new IndexKey();
  private readonly to = new IndexKey();
  private since: Epoch = 0n;
  /** What is older than this cannot matter. */
  private oldest: Epoch = 0n;
  private rows = 0;
  private view: DtxView;
  private own = 0;
  /** Whether there is something newer may depend on this transaction, unless something else is. 0: on none. */
  private undecided = 0;

  constructor(private readonly container: SearchedContainer) {
    this.view = container.dtx.view(Intent.READ);
  }

  /**
   * Throws DER_TX_RESTART when there is something newer, and DER_INPROGRESS when that depends on a transaction that `view` has to wait for.
   * `own`: whose entries do not count. `oldest`: from here on older ones are waited for, too, that are not decided.
   */
  check(
    { oid, flavours, dkey: dkeyBytes, iods, isExistence = false }: Omit<ObjectPart, 'isExistence'> & Partial<ObjectPart>,
    since: Epoch,
    view: DtxView,
    { own = 0, oldest = since + 1n }: { readonly own?: number | undefined; readonly oldest?: Epoch } = {},
  ): void {
    const { heads, no } = this.container;
    const object = heads.findObject(no, oid);
    // each modification raises it
    if (!object || object.maxWrite < oldest) return;
    this.since = since;
    this.oldest = oldest;
    this.view = view;
    this.own = own;
    this.rows = 0;
    this.undecided = 0;
    this.checkObject(object, dkeyBytes, flavours, iods, isExistence);
    if (this.undecided !== 0) view.raise(this.undecided);
  }

  private checkObject(
    object: ObjectHead,
    dkeyBytes: Uint8Array | undefined,
    flavours: KeyFlavours,
    iods: readonly Iod[],
    isExistence: boolean,
  ): void {
    const { heads } = this.container;
    this.checkLog(object, dkeyBytes === undefined);
    if (!dkeyBytes) {
      if (!isExistence) this.checkBelow(Space.DKEY, object.no);
      return;
    }
    const dkey = heads.findDkey(object.no, dkeyBytes, flavours.dkey);
    if (!dkey) return;
    this.checkLog(dkey, iods.length === 0);
    if (iods.length > 0) for (const iod of iods) this.checkAkey(heads.findAkey(dkey.no, iod.akey, flavours.akey), iod);
    else if (!isExistence) this.checkBelow(Space.AKEY, dkey.no);
  }

  private checkAkey(akey: AkeyHead | undefined, { type, recxs }: Iod): void {
    if (!akey) return;
    const isExistence = type === IodType.NONE;
    this.checkLog(akey, isExistence);
    if (!isExistence)
      this.checkValues(
        akey,
        recxs.map(({ idx, nr }) => ({ lo: idx, hi: idx + nr - 1n })),
      );
  }

  /** A punch hides what is below; a creation only changes whether the key itself exists. */
  private checkLog({ log }: Pick<Head, 'log'>, isKeyRead: boolean): void {
    for (let i = log.count - 1; i >= 0; i--) {
      const { epoch, owner, punchMinor } = log.entry(i);
      if (epoch < this.oldest) return;
      if (owner !== 0 && owner === this.own) continue;
      if (punchMinor === 0 && !isKeyRead) continue;
      const status = owner === 0 ? EntryStatus.COMMITTED : this.view.status(owner);
      if (status === EntryStatus.IN_PROGRESS) this.undecided = owner;
      if (status === EntryStatus.COMMITTED && epoch > this.since) throw this.newer(epoch);
    }
  }

  /** `ranges`: of an array; none: all of it. */
  private checkValues(akey: AkeyHead, ranges: readonly { readonly lo: bigint; readonly hi: bigint }[]): void {
    const { oldest } = this;
    if (akey.maxEpoch < oldest) return;
    const { extents, singles } = this.container.store;
    if (akey.kind === IodType.SINGLE) {
      for (const record of singles.versions(akey, oldest, EPOCH_MAX)) this.checkRecord(record);
      return;
    }
    for (const range of ranges.length > 0 ? ranges : [{ lo: 0n, hi: INDEX_MAX }]) {
      for (const record of extents.overlapping(akey, range, { lo: oldest, hi: EPOCH_MAX })) this.checkRecord(record);
    }
  }

  private checkRecord(record: ValueRecord): void {
    if (record.owner !== 0 && record.owner === this.own) return;
    const { owner, epoch } = record;
    const found = this.view.availability(owner, false);
    if (found === Availability.IN_PROGRESS) this.undecided = owner;
    if (found === Availability.SHOWN && epoch > this.since) throw this.newer(epoch);
  }

  /** All keys of a level and what is below them. */
  private checkBelow(space: number, parentNo: number): void {
    const { heads, store } = this.container;
    heads.writeBack();
    const from = this.from.space(space).u48(parentNo);
    const to = this.to.space(space).u48(parentNo).toPrefixEnd();
    const left = ROWS_MAX - this.rows;
    const rows = [...store.umem.range({ from, to, limit: left })];
    this.rows += rows.length;
    if (rows.length === left)
      throw new DaosError(
        'TX_RESTART',
        `the object has changed since epoch ${this.since}, and is too large to search for conflicting writes`,
      );
    for (const { value } of rows) {
      if (space === Space.DKEY) {
        this.checkLog({ log: DkeyHead.logOf(value, store.umem) }, true);
        this.checkBelow(Space.AKEY, KeyRecord.no(viewOf(value)));
        continue;
      }
      const akey = AkeyHead.decode(parentNo, value, 0, value, value, store.umem);
      this.checkLog(akey, true);
      this.checkValues(akey, []);
    }
  }

  private newer(epoch: Epoch): DaosError {
    return new DaosError('TX_RESTART', `found a write at epoch ${epoch}, newer than ${this.since}`);
  }
}
