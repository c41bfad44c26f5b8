import { DaosError, MURMUR_SEED_DKEY, murmur64BigInt, type Epoch, type EpochRange, type UnitOid } from '@daos/common';
import { COSTLY_ASSERTS, IntChains, IntMap, assert, intKeyOf } from '@daos/gurt';

import type { ChangeLog } from '../changes/change_log.js';
import { compareBytes } from '../layout/bytes.js';
import type { ObjectHead } from '../layout/head.js';
import type { Store } from '../store.js';
import type { Meter } from '../usage/meter.js';
import { ActiveDtx, DtxFlag, DtxState, type DtxIdentity, type DtxRecord } from './active_dtx.js';
import type { ActiveRows } from './active_rows.js';
import type { CommittedRows } from './committed_rows.js';
import { dtxIdEquals, dtxIdText, type DtxId } from './dtx_id.js';
import { DtxHolds } from './dtx_holds.js';
import { DTX_REFRESH_MAX, nameOfObject, type DtxHandle, type DtxPart } from './handle.js';
import { OwnerNumbers } from './owner_numbers.js';
import { DtxView, type Intent, type OpenTransactions } from './view.js';
import { WrittenRecords } from './written_records.js';
import type { DtxStatus } from '../contract/requests.js';

/** Transactions that may be open on one target and container. */
const ACTIVE_MAX = 1 << 20;

/** The transactions of one container on this target: open ones in memory and in rows, committed ones as ids. */
export class DtxTable implements OpenTransactions {
  private readonly owners = new IntMap<ActiveDtx>();
  /** By the clock value of their ids. */
  private readonly ids = new IntChains<ActiveDtx>();
  /** By the text of their ids: those whose first modification is on its way to the device. In memory only. */
  private readonly starting = new Map<string, DtxHandle>();
  private readonly numbers = new OwnerNumbers((owner) => this.owners.get(owner) !== undefined);
  private readonly views = new Map<Intent, DtxView>();
  /** What wide transactions hold. */
  private readonly holds = new DtxHolds();
  private readonly written: WrittenRecords;
  /** Only with `COSTLY_ASSERTS`: those that were prepared, and are not durable yet. */
  private readonly unflushed = new Set<ActiveDtx>();
  /** Those that still stand for a staged update of an earlier release. */
  readonly staged = new Set<ActiveDtx>();

  constructor(
    private readonly store: Store,
    private readonly rows: ActiveRows,
    readonly committed: CommittedRows,
    /** Modifications in transactions at or below this epoch come too late. */
    private readonly modBound: () => Epoch,
    meter: Meter,
    private readonly changes: ChangeLog,
  ) {
    this.written = new WrittenRecords(store, meter);
  }

  /** Brings back what was open when the container was last in use; what was not prepared is aborted. */
  reindex(): void {
    for (const dtx of this.rows.load()) {
      dtx.isReindexed = true;
      this.add(dtx);
      this.numbers.skip(dtx.owner);
      if (dtx.staged) this.staged.add(dtx);
      if (!dtx.isPrepared) this.undo(dtx);
      else if (dtx.isWide) this.holds.holdEverything(dtx.owner);
    }
  }

  get openCount(): number {
    return this.owners.size;
  }

  /** The transactions that are open now, by their numbers. */
  open(): Iterable<ActiveDtx> {
    return this.owners.values().sort((a, b) => a.owner - b.owner);
  }

  /** Epochs of the transactions that may still change something, in no order. */
  *openEpochs(): Iterable<Epoch> {
    for (const { epoch } of this.owners.values()) yield epoch;
    for (const { epoch } of this.starting.values()) yield epoch;
  }

  /** True when an open transaction has written something at one of these epochs. */
  hasWrittenIn({ lo, hi }: EpochRange): boolean {
    for (const { records } of this.owners.values()) if (records.some(({ epoch }) => lo <= epoch && epoch <= hi)) return true;
    return false;
  }

  /** Epoch of the oldest transaction beside the handle's own that is not decided; `newest` when none is older than that. */
  oldestUndecided({ owner }: DtxHandle, newest: Epoch): Epoch {
    let oldest = newest;
    for (const dtx of this.owners.values()) if (dtx.epoch < oldest && dtx.owner !== owner && !dtx.isCommittable) oldest = dtx.epoch;
    return oldest;
  }

  byOwner(owner: number): ActiveDtx | undefined {
    return this.owners.get(owner);
  }

  find(id: DtxId): ActiveDtx | undefined {
    let dtx = this.ids.first(intKeyOf(id.hlc));
    while (dtx && !dtxIdEquals(dtx.id, id)) dtx = dtx.next;
    return dtx;
  }

  /** What an operation sees of records that are not committed in themselves. */
  view(intent: Intent, handle?: DtxHandle): DtxView {
    if (handle) return new DtxView(this, intent, handle);
    let view = this.views.get(intent);
    if (!view) this.views.set(intent, (view = new DtxView(this, intent)));
    return view;
  }

  /**
   * A modification begins. DER_TX_RESTART when its epoch is
   * too old, DER_ALREADY when the transaction was committed, DER_TX_ID_REUSED, DER_INPROGRESS or DER_MISC when the id is taken, DER_INPROGRESS when too many are open.
   * What `checkOpen` throws.
   */
  enter(handle: DtxHandle): void {
    if (handle.wasStaged) {
      handle.opSeq++;
      return;
    }
    if (handle.epoch <= this.modBound()) {
      throw new DaosError('TX_RESTART', `epoch ${handle.epoch} is not above the bound below which modifications are rejected`);
    }
    this.checkOpen(handle);
    if (handle.owner === 0 && handle.opSeq === 0 && handle.id) this.checkId(handle.id, handle.epoch);
    const openCount = this.owners.size + this.starting.size;
    if (openCount >= ACTIVE_MAX) throw new DaosError('INPROGRESS', `too many active transactions (${openCount})`);
    handle.opSeq++;
    if (handle.coCommit.length > 0 && handle.opSeq === 1) this.commit(handle.coCommit);
  }

  /**
   * DER_INPROGRESS when another transaction holds the dkey, or without one anything of the object, until it is decided: the handle's
   * `waitFor` names it.
   */
  checkFree(handle: DtxHandle, oid: UnitOid, dkey: Uint8Array | undefined): void {
    const { holds } = this;
    if (holds.isEmpty) return;
    const other = this.owners.get(holds.hinders(handle.owner, nameOfObject(oid), dkey && nameOfKey(dkey)) ?? 0);
    if (!other) return;
    if (handle.waitFor.length < DTX_REFRESH_MAX) handle.waitFor.push(other.id);
    throw new DaosError('INPROGRESS', `the modification conflicts with active transaction ${dtxIdText(other.id)}`);
  }

  /** Replaces the entry of a staged update with the one that `apply` opens. If that throws, the entry stays. */
  unstage(dtx: ActiveDtx, apply: () => void): void {
    this.drop(dtx);
    try {
      apply();
    } catch (error) {
      this.add(dtx);
      this.rows.changed(dtx);
      throw error;
    }
    this.staged.delete(dtx);
  }

  /** A modification has to wait for the device: until it is made or fails, nobody else can use the id, or modify what it has met. */
  pause(handle: DtxHandle): void {
    const { unheld = [] } = handle;
    handle.unheld = undefined;
    for (const part of unheld) this.hold(handle.owner || this.opened(handle, part), part);
    if (handle.owner === 0 && handle.id) this.starting.set(dtxIdText(handle.id), handle);
  }

  /**
   * Others may have decided the transaction under this number since it was written to last: DER_ALREADY when it was
   * committed, DER_AGAIN when it was aborted, or another modification of it failed.
   */
  checkOpen(handle: DtxHandle, owner = handle.owner): void {
    if (owner === 0 && !handle.hasFailed) return;
    const dtx = this.owners.get(owner);
    if (dtx && !dtx.has(DtxFlag.PARTIAL_COMMITTED)) return;
    const what = `transaction ${handle.id ? dtxIdText(handle.id) : owner}`;
    if (!dtx && !(handle.id && this.committed.has(handle.id))) throw new DaosError('AGAIN', `${what} was aborted or rolled back`);
    handle.wasCommitted = true;
    throw new DaosError('ALREADY', `${what} was committed before this modification`);
  }

  /** Owner for what the handle writes now. A solo transaction that writes nothing but this is committed at once, and needs none. */
  ownerFor(handle: DtxHandle, oid: UnitOid, dkey: Uint8Array | undefined): number {
    if (handle.owner === 0) {
      this.started(handle);
      if (handle.isSolo && handle.isReal && handle.madeCount + 1 === handle.modificationCount) return 0;
      this.opened(handle, { oid, dkey });
    }
    if (handle.unheld) handle.unheld.push({ oid, dkey });
    else if (handle.isWide) this.hold(handle.owner, { oid, dkey });
    return handle.owner;
  }

  private hold(owner: number, { oid, dkey }: DtxPart): void {
    assert(this.owners.get(owner)?.isCommittable === false, 'only an undecided transaction holds locks');
    this.holds.hold(owner, nameOfObject(oid), dkey && nameOfKey(dkey));
  }

  /** Gives a transaction its number and its row. */
  private opened(handle: DtxHandle, { oid, dkey }: DtxPart): number {
    const owner = this.numbers.take();
    const id = handle.id ?? { uuid: '', hlc: BigInt(owner) };
    const hash = dkey ? murmur64BigInt(dkey, MURMUR_SEED_DKEY) : 0n;
    const { epoch, version, membership, isLeader } = handle;
    const dtx = new ActiveDtx(id, owner, epoch, oid, hash, version, membership, isLeader);
    handle.owner = owner;
    this.add(dtx);
    this.rows.changed(dtx);
    return owner;
  }

  /**
   * The owner for migrated writes of a transaction in doubt; 0 if it has committed here. They join this target's own part, or else an
   * entry with `DtxFlag.COPY`. `locked`: what it holds from now on. DER_INPROGRESS while another try is here, or that is not known yet.
   */
  adopt({ id, epoch, version, membership }: DtxIdentity, oid: UnitOid, locked: DtxPart | undefined): number {
    // Nothing else reads the committed transactions of a container that no client has opened here.
    const isIndexed = this.committed.index();
    let dtx = this.find(id);
    const committedAt = dtx?.isCommittable ? dtx.epoch : this.committed.epochOf(id);
    if (committedAt === epoch) return 0;
    if (!dtx && committedAt === undefined && isIndexed && !this.starting.has(dtxIdText(id))) {
      dtx = new ActiveDtx(id, this.numbers.take(), epoch, oid, 0n, version, membership, false);
      dtx.state = DtxState.PREPARED;
      dtx.flags = DtxFlag.COPY;
      this.add(dtx);
      this.rows.changed(dtx);
    }
    if (dtx?.epoch !== epoch || !dtx.isPrepared) {
      throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} may have another try than that of epoch ${epoch} on this target`);
    }
    if (locked) this.hold(dtx.owner, locked);
    return dtx.owner;
  }

  /** Something the handle's transaction has written. */
  record(owner: number, record: DtxRecord): void {
    const dtx = this.owners.get(owner);
    if (!dtx) throw new Error(`transaction ${owner} is not open`);
    dtx.records.push(record);
    this.rows.changed(dtx);
  }

  recordObject(owner: number, object: ObjectHead): void {
    const dtx = this.owners.get(owner);
    if (!dtx) throw new Error(`transaction ${owner} is not open`);
    if (dtx.objects.at(-1) === object) return;
    dtx.objects.push(object);
    this.rows.changed(dtx);
  }

  /** The epoch of an object's last modification that was not aborted. */
  lastWriteOf({ maxWrite, maxCommitted, indexKey }: ObjectHead): Epoch {
    if (maxCommitted === maxWrite) return maxWrite;
    const newer = this.owners.values().filter(({ epoch }) => epoch > maxCommitted && epoch <= maxWrite);
    newer.sort((a, b) => Number(b.epoch - a.epoch));
    return newer.find(({ objects }) => objects.some((place) => compareBytes(place.indexKey, indexKey) === 0))?.epoch ?? maxCommitted;
  }

  /** A modification was applied; the last one prepares the transaction, or commits it when it is alone. */
  finish(handle: DtxHandle): void {
    handle.countMade();
    if (!handle.isComplete || !handle.id) return;
    if (handle.owner === 0) {
      if (handle.isSolo) this.committed.add(handle.id, handle.epoch);
      return;
    }
    const dtx = this.owners.get(handle.owner);
    if (!dtx) throw new Error(`transaction ${dtxIdText(handle.id)} vanished`);
    dtx.state = DtxState.PREPARED;
    this.rows.changed(dtx);
    if (handle.isSolo) this.decide(dtx, false);
    else if (COSTLY_ASSERTS) this.unflushed.add(dtx);
  }

  /** Called when a batch ends. */
  batchEnds(): void {
    if (this.unflushed.size > 0) void this.markFlushed([...this.unflushed]);
  }

  private async markFlushed(leaving: readonly ActiveDtx[]): Promise<void> {
    try {
      await this.store.umem.durable();
    } catch {
      // the batch is lost, so they stay unflushed
      return;
    }
    for (const dtx of leaving) this.unflushed.delete(dtx);
  }

  /** Commits or, after an error, takes back what a handle without an id has written. */
  endLocal(handle: DtxHandle, isCommitted: boolean): void {
    const dtx = this.owners.get(handle.owner);
    if (!dtx) return;
    this.store.umem.touch();
    if (isCommitted) this.written.settleAll(dtx);
    else this.takeBack(dtx);
    this.drop(dtx);
    handle.owner = 0;
  }

  /** After a failed modification: nothing of the transaction stays or comes. Prepared ones are left alone. */
  cleanup(handle: DtxHandle): void {
    handle.hasFailed = true;
    this.started(handle);
    const dtx = this.owners.get(handle.owner);
    if (!dtx || dtx.isPrepared || dtx.has(DtxFlag.PARTIAL_COMMITTED)) return;
    this.undo(dtx);
    handle.owner = 0;
  }

  /**
   * Commits; what is unknown, not prepared, aborted or committed already is passed over. The result is how many were
   * committed now.
   * `keepsEntry`: the entry stays, for participants that have not heard of it.
   */
  commit(ids: readonly DtxId[], keepsEntry = false): number {
    let count = 0;
    for (const id of ids) {
      const dtx = this.find(id);
      if (!dtx?.isPrepared || dtx.state === DtxState.ABORTED) continue;
      if (dtx.has(DtxFlag.PARTIAL_COMMITTED)) {
        if (!keepsEntry) this.drop(dtx);
        continue;
      }
      // an index that takes no more modifications says so before anything in memory has changed
      this.store.umem.touch();
      this.decide(dtx, keepsEntry);
      count++;
    }
    return count;
  }

  /** Makes the writes of a prepared transaction visible, and forgets it without an outcome. Does nothing for any other. */
  dissolve(id: DtxId): void {
    const dtx = this.find(id);
    if (!dtx?.isPrepared || dtx.state === DtxState.ABORTED) return;
    this.store.umem.touch();
    this.written.settleAll(dtx);
    this.drop(dtx);
  }

  /**
   * Aborts. DER_NO_PERM when it is committed; DER_NONEXIST when it is unknown, of another epoch, or of a newer
   * version of the pool map. A later try that has committed here must not keep an earlier one open on other targets.
   */
  abort(id: DtxId, epoch: Epoch | undefined, version = Infinity): void {
    const known = this.find(id)?.epoch ?? this.committed.epochOf(id);
    if (epoch !== undefined && known !== undefined && known !== epoch) {
      throw new DaosError('NONEXIST', `transaction ${dtxIdText(id)} has epoch ${known}, not ${epoch}`);
    }
    const dtx = this.undecided(id);
    if (version < dtx.version) {
      throw new DaosError('NONEXIST', `transaction ${dtxIdText(id)} is open at epoch ${dtx.epoch}, version ${dtx.version}`);
    }
    this.undo(dtx);
  }

  /**
   * How far a transaction is. DER_NONEXIST when it is unknown; DER_INPROGRESS when that is not certain yet, or its
   * first modification is on its way; DER_TX_UNCERTAIN, DER_DATA_LOSS;
   * DER_MISMATCH or DER_TX_RESTART when the epoch asked for is newer or older than its own.
   */
  check(id: DtxId, epoch?: Epoch): DtxStatus {
    const dtx = this.find(id);
    if (!dtx) {
      const committedAt = this.committed.epochOf(id);
      if (committedAt !== undefined) return { state: 'committed', epoch: committedAt, version: 0 };
      if (this.starting.size > 0 && this.starting.has(dtxIdText(id))) {
        throw new DaosError('INPROGRESS', `transaction ${dtxIdText(id)} is starting its first write`);
      }
      if (!this.committed.isIndexed) throw new DaosError('INPROGRESS', 'the committed transaction table is still loading');
      throw new DaosError('NONEXIST', `transaction ${dtxIdText(id)} is not known`);
    }
    if (dtx.has(DtxFlag.PARTIAL_COMMITTED)) return { state: 'committed', epoch: dtx.epoch, version: dtx.version };
    if (dtx.has(DtxFlag.CORRUPTED)) throw new DaosError('DATA_LOSS', `transaction ${dtxIdText(id)} is corrupt`);
    if (dtx.has(DtxFlag.ORPHAN)) throw new DaosError('TX_UNCERTAIN', `transaction ${dtxIdText(id)} has lost its leader`);
    if (epoch !== undefined && epoch !== dtx.epoch) {
      const der = epoch > dtx.epoch ? 'MISMATCH' : 'TX_RESTART';
      throw new DaosError(der, `transaction ${dtxIdText(id)} has epoch ${dtx.epoch}, not ${epoch}`);
    }
    const state = dtx.state === DtxState.COMMITTABLE ? 'committable' : dtx.isPrepared ? 'prepared' : 'inited';
    return { state, epoch: dtx.epoch, version: dtx.version, ...(dtx.has(DtxFlag.COPY) && { isCopy: true }) };
  }

  /** Its leader knows that all are prepared: readers see it, and it holds nothing any more, before it is committed. DER_NONEXIST. */
  markCommittable(id: DtxId): void {
    const dtx = this.find(id);
    if (!dtx) throw new DaosError('NONEXIST', `transaction ${dtxIdText(id)} is not open`);
    if (dtx.state !== DtxState.PREPARED) return;
    if (COSTLY_ASSERTS) assert(!this.unflushed.has(dtx), 'a transaction is committable only when its part here is durable');
    dtx.state = DtxState.COMMITTABLE;
    this.holds.release(dtx.owner);
  }

  /** Marks an entry corrupted or orphaned: exactly one (DER_INVAL). DER_NONEXIST, DER_NO_PERM when it is decided. */
  setFlags(id: DtxId, flags: number): void {
    if (flags !== DtxFlag.CORRUPTED && flags !== DtxFlag.ORPHAN) {
      throw new DaosError('INVAL', `invalid transaction flags ${flags}: must be either corrupted or orphan`);
    }
    const dtx = this.undecided(id);
    this.rows.changed(dtx);
    dtx.flags |= flags;
  }

  /** Drops what an entry names but does not exist, or is not its own. The result is how many records that were. */
  discardInvalid(id: DtxId): number {
    const dtx = this.find(id);
    if (!dtx) throw new DaosError('NONEXIST', `transaction ${dtxIdText(id)} is not open`);
    const valid = dtx.records.filter((record) => this.written.isValid(dtx, record));
    const dropped = dtx.records.length - valid.length;
    dtx.records = valid;
    if (dropped > 0) this.rows.changed(dtx);
    return dropped;
  }

  /** DER_NO_PERM when it is committed, DER_NONEXIST when it is not open. */
  private undecided(id: DtxId): ActiveDtx {
    const dtx = this.find(id);
    if (dtx?.has(DtxFlag.PARTIAL_COMMITTED) ?? this.committed.has(id)) {
      throw new DaosError('NO_PERM', `transaction ${dtxIdText(id)} is committed`);
    }
    if (!dtx) throw new DaosError('NONEXIST', `transaction ${dtxIdText(id)} is not open`);
    return dtx;
  }

  private checkId(id: DtxId, epoch: Epoch): void {
    const open = this.find(id);
    const old = open ?? (this.starting.size > 0 ? this.starting.get(dtxIdText(id)) : undefined);
    if (!old) {
      if (this.committed.has(id)) throw new DaosError('ALREADY', `transaction ${dtxIdText(id)} was already committed`);
      return;
    }
    const what = `transaction ${dtxIdText(id)} is open at epoch ${old.epoch}`;
    if (open?.state === DtxState.ABORTING || old.epoch > epoch) throw new DaosError('INPROGRESS', what);
    if (old.epoch < epoch) throw new DaosError('TX_ID_REUSED', what);
    throw new DaosError('MISC', what);
  }

  private started(handle: DtxHandle): void {
    if (this.starting.size === 0 || !handle.id) return;
    const text = dtxIdText(handle.id);
    if (this.starting.get(text) === handle) this.starting.delete(text);
  }

  private decide(dtx: ActiveDtx, keepsEntry: boolean): void {
    assert(dtx.isPrepared, 'only a prepared transaction commits');
    if (COSTLY_ASSERTS) assert(!this.committed.has(dtx.id), 'at most one try of a transaction commits');
    this.written.settleAll(dtx);
    this.committed.add(dtx.id, dtx.epoch);
    if (keepsEntry) {
      dtx.flags |= DtxFlag.PARTIAL_COMMITTED;
      dtx.records = [];
      dtx.objects.length = 0;
      this.holds.release(dtx.owner);
      this.rows.changed(dtx);
    } else this.drop(dtx);
  }

  /** What an index that takes no more modifications throws: there the transaction stays whole until the restart. */
  private undo(dtx: ActiveDtx): void {
    assert(!dtx.has(DtxFlag.PARTIAL_COMMITTED), 'a committed transaction is never rolled back');
    this.store.umem.touch();
    this.takeBack(dtx);
    dtx.state = DtxState.ABORTED;
    this.drop(dtx);
  }

  private takeBack(dtx: ActiveDtx): void {
    for (const record of dtx.records.toReversed()) this.written.takeBack(dtx, record);
    if (dtx.records.some(({ kind }) => kind === 'log')) this.changes.noteAbort(dtx.epoch);
  }

  private add(dtx: ActiveDtx): void {
    if (COSTLY_ASSERTS) assert(!this.find(dtx.id), 'one try of a transaction is open at a time');
    this.owners.set(dtx.owner, dtx);
    if (dtx.id.uuid !== '') this.ids.add(intKeyOf(dtx.id.hlc), dtx);
  }

  private drop(dtx: ActiveDtx): void {
    this.rows.remove(dtx);
    this.owners.delete(dtx.owner);
    this.holds.release(dtx.owner);
    this.ids.remove(intKeyOf(dtx.id.hlc), dtx);
    assert(this.owners.size > 0 || this.holds.isEmpty, 'no lock outlives the transactions');
  }
}

function nameOfKey(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}
