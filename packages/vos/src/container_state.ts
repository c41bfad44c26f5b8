import { DaosError, EPOCH_MAX, type Epoch, type Uuid } from '@daos/common';

import { Exclusion } from './aggregate/exclusion.js';
import { HistoryCost } from './aggregate/history_cost.js';
import { ChangeLog } from './changes/change_log.js';
import type { VosContainerChange } from './container_changes.js';
import { ActiveRows } from './dtx/active_rows.js';
import { CommittedRows } from './dtx/committed_rows.js';
import type { DtxId } from './dtx/dtx_id.js';
import { DtxTable } from './dtx/dtx_table.js';
import type { DtxHandle } from './dtx/handle.js';
import { DtxView, Intent } from './dtx/view.js';
import { FreshWrites } from './fresh_writes.js';
import type { Garbage } from './garbage.js';
import type { ContainerRow, ContainerRows } from './layout/container_rows.js';
import { ObjectHead, lastOf, type Head, type KeyPath } from './layout/head.js';
import type { Heads } from './layout/heads.js';
import { Fills } from './migrate/fills.js';
import { ObjectHolds } from './object_holds.js';
import { NewerSearch } from './ops/newer_search.js';
import type { Store } from './store.js';
import type { TimestampSet } from './ts/timestamp_set.js';
import { Ledger } from './usage/ledger.js';
import { Meter } from './usage/meter.js';
import { Present } from './usage/present.js';
import type { Usage } from './usage/usage.js';

/** Who modifies an object, and when. */
interface Writer {
  readonly epoch: Epoch;
  readonly handle: DtxHandle | undefined;
}

/** The oldest version that has come in below newer ones. */
interface Arrivals {
  oldest: Epoch;
  end(): void;
}

/** A container in use: what all its handles share. Made by the first open, gone with the last close. */
export class Container {
  readonly no: number;
  readonly heads: Heads;
  readonly changes: ChangeLog;
  readonly committed: CommittedRows;
  readonly dtx: DtxTable;
  readonly holds = new ObjectHolds();
  readonly fills = new Fills();
  readonly historyCost = new HistoryCost();
  readonly exclusion: Exclusion;
  readonly newer: NewerSearch;
  readonly fresh: FreshWrites;
  readonly ledger: Ledger;
  readonly meter: Meter;
  openCount = 0;
  /** Highest epoch of a write, as far as it matters to aggregation. */
  lastWrite: Epoch;
  private readonly active: ActiveRows;
  /** Modifications in transactions at or below this epoch are refused. */
  private modBound: Epoch;
  /** See `unchangedFrom`. An aggregation of an earlier run may have been cut short. */
  private aggregatedTo: Epoch;
  /** Never goes back. */
  private lastStable: Epoch = 0n;
  private isDirty = false;
  private isClosing = false;
  private readonly sliced = new Set<Promise<unknown>>();
  private readonly arrivals = new Set<Arrivals>();

  constructor(
    readonly store: Store,
    readonly uuid: Uuid,
    private readonly rows: ContainerRows,
    private row: ContainerRow,
    private readonly garbage: Garbage,
    readonly usage: Usage,
    lastWrite: Epoch = 0n,
  ) {
    this.lastWrite = lastWrite;
    this.no = row.no;
    this.heads = store.heads;
    this.changes = new ChangeLog(store, row.no);
    this.exclusion = new Exclusion(store.aggregated);
    this.active = new ActiveRows(store.umem, row.no);
    this.committed = new CommittedRows(store.umem, row.no, {
      nowSeconds: store.nowSeconds,
      horizonSeconds: () => store.dtxHorizonSeconds(uuid),
      forgot: (newest) => this.forgot(newest),
    });
    this.modBound = store.now();
    this.aggregatedTo = this.modBound;
    this.ledger = new Ledger(store, row.no, usage);
    this.meter = new Meter(this.ledger, new Present(store, new DtxView({ byOwner: (owner) => this.dtx.byOwner(owner) }, Intent.CHECK)));
    this.dtx = new DtxTable(store, this.active, this.committed, () => this.modBound, this.meter, this.changes);
    this.newer = new NewerSearch(this);
    this.fresh = new FreshWrites(store.umem);
    this.dtx.reindex();
  }

  get hae(): Epoch {
    return this.row.hae;
  }

  /** Highest aggregated epoch: goes back only when older versions come in. */
  setHae(epoch: Epoch): void {
    if (epoch <= this.row.hae) return;
    this.historyCost.aggregated();
    this.usage.reclaimable.aggregated(epoch);
    this.change({ hae: epoch });
  }

  /** Tells until `end` what comes in. */
  watchArrivals(): Arrivals {
    const arrivals: Arrivals = { oldest: EPOCH_MAX, end: () => void this.arrivals.delete(arrivals) };
    this.arrivals.add(arrivals);
    return arrivals;
  }

  /** Older versions have come in than those that aggregation was through with: it has to look at them, too. */
  cameIn(oldest: Epoch): void {
    for (const arrivals of this.arrivals) if (oldest < arrivals.oldest) arrivals.oldest = oldest;
    if (oldest > this.row.hae) return;
    this.aggregates(this.row.hae);
    this.change({ hae: oldest > 0n ? oldest - 1n : 0n });
  }

  /** Since this epoch nothing was taken out by aggregation: transactions read no older state. */
  get unchangedFrom(): Epoch {
    return this.row.hae > this.aggregatedTo ? this.row.hae : this.aggregatedTo;
  }

  /** Versions up to this epoch are being aggregated. */
  aggregates(epoch: Epoch): void {
    if (epoch > this.aggregatedTo) this.aggregatedTo = epoch;
  }

  get objectCount(): number {
    return this.row.objectCount;
  }

  get globalStable(): Epoch {
    return this.row.globalStable;
  }

  /** Newest clock value in the ids of committed transactions that were forgotten; 0 when none was. */
  get dtxNewestForgotten(): Epoch {
    return this.row.dtxNewestForgotten;
  }

  timestampSet(id: DtxId): TimestampSet {
    return this.store.timestamps.begin(id);
  }

  /** Something was written at this epoch. */
  wrote(epoch: Epoch): void {
    this.historyCost.wrote();
    if (epoch > this.lastWrite) this.lastWrite = epoch;
  }

  /** What aggregation has to know. */
  get changed(): VosContainerChange {
    const { uuid, hae, lastWrite } = this;
    const { slowdown } = this.historyCost;
    return slowdown >= 1 ? { uuid, hae, lastWrite, isSlowed: true, slowdown } : { uuid, hae, lastWrite };
  }

  checkOpen(): void {
    if (this.openCount === 0 || this.isClosing) throw new DaosError('NO_HDL', `container ${this.uuid} is closed`);
  }

  /** Runs work that goes on in slices, each of which begins with `checkOpen`. */
  async runSliced<T>(run: () => Promise<T>): Promise<T> {
    const running = run();
    this.sliced.add(running);
    try {
      return await running;
    } finally {
      this.sliced.delete(running);
    }
  }

  /** Ends the work that goes on in slices; its callers get DER_NO_HDL. */
  async stop(): Promise<void> {
    this.isClosing = true;
    await Promise.allSettled(this.sliced);
  }

  /** DER_UPDATE_AGAIN while the object is being discarded, DER_TX_RESTART when it was synchronized at a later epoch. */
  checkWritable(object: ObjectHead | undefined, { epoch, handle }: Writer): void {
    if (!object) return;
    if (this.holds.isDiscarding(object.no)) throw new DaosError('UPDATE_AGAIN', 'the object is being discarded');
    if (handle && epoch <= object.sync) throw new DaosError('TX_RESTART', `the object was synchronized at epoch ${object.sync}`);
  }

  /** An object came into being; others could build on it before its transaction is committed. */
  objectMade(scope?: Writer): void {
    this.change({ objectCount: this.row.objectCount + 1 });
    if (scope?.handle) scope.handle.mustCommitNow = true;
  }

  /** Takes an object, dkey or akey out at once, with everything below it. */
  detach(path: KeyPath): void {
    this.store.space.checkWritable();
    this.meter.detaching(path);
    this.garbage.detach(lastOf(path));
    if (!path.dkey) this.objectGone();
  }

  /** As `detach`, for repair tools that do not know the heads above. */
  detachHead(head: Head): void {
    if (head instanceof ObjectHead) return this.detach({ object: head });
    this.store.space.checkWritable();
    this.ledger.distrust();
    this.garbage.detach(head);
  }

  objectGone(): void {
    this.change({ objectCount: Math.max(0, this.row.objectCount - 1) });
  }

  /** What is promised not to change any more: transactions at or below come too late from here on. */
  stableEpoch(gap: Epoch): Epoch {
    const now = this.store.now();
    let stable = now > gap ? now - gap : 0n;
    for (const epoch of this.dtx.openEpochs()) if (epoch - 1n < stable) stable = epoch - 1n;
    if (stable > this.lastStable) this.lastStable = stable;
    this.raiseModBound(this.lastStable);
    return this.lastStable;
  }

  /** DER_NO_PERM when it is above what is stable here, or below what was set before. */
  setGlobalStable(epoch: Epoch): void {
    if (epoch > this.lastStable || epoch < this.row.globalStable) {
      throw new DaosError(
        'NO_PERM',
        `invalid global stable epoch ${epoch}: the local stable epoch is ${this.lastStable} and the previous global one is ` +
          `${this.row.globalStable}`,
      );
    }
    this.change({ globalStable: epoch });
  }

  raiseModBound(epoch: Epoch): void {
    if (epoch > this.modBound && epoch < EPOCH_MAX) this.modBound = epoch;
  }

  /** Called when a batch ends, after the heads were written. */
  writeBack(): void {
    this.fresh.batchEnds();
    this.changes.writeBack();
    this.dtx.batchEnds();
    this.active.writeBack();
    this.committed.writeBack();
    this.ledger.writeBack();
    if (!this.isDirty) return;
    this.isDirty = false;
    this.rows.put(this.uuid, this.row);
  }

  private forgot(newest: Epoch): void {
    if (newest > this.row.dtxNewestForgotten) this.change({ dtxNewestForgotten: newest });
  }

  private change(change: Partial<ContainerRow>): void {
    this.row = { ...this.row, ...change };
    if (this.isDirty) return;
    this.isDirty = true;
    this.store.umem.touch();
  }
}
