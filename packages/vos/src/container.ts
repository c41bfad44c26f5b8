import { DaosError, type Epoch, type EpochRange, type UnitOid, type Uuid } from '@daos/common';

import { Aggregation } from './aggregate/aggregation.js';
import { Discard } from './aggregate/discard.js';
import type { Container } from './container_state.js';
import type { EcStripe } from './contract/values.js';
import type { OpenContainer } from './open_container.js';
import type { DtxId } from './dtx/dtx_id.js';
import type { DtxTable } from './dtx/dtx_table.js';
import { DtxHandle, type DtxMembership } from './dtx/handle.js';
import { applyStagedUpdates } from './dtx/staged_updates.js';
import { NO_DKEY } from './fresh_writes.js';
import { markCorruption } from './ops/mark.js';
import { arrayRemove } from './ops/remove.js';
import { restateArray } from './ops/restate.js';
import type { UpdateValues } from './ops/space/update_space.js';
import { deleteKey, deleteObject } from './ops/delete.js';
import { DF_VERSION } from './shard/superblock.js';
import type {
  AggregateOptions,
  DtxStatus,
  KeyFlavours,
  SliceOptions,
  VosArrayRemove,
  VosDtxRead,
  VosMarkCorruption,
  VosContainer,
  VosObjects,
  VosContainerInfo,
  VosFetch,
  VosFetchedIod,
  VosIntake,
  VosKeyDelete,
  VosListParams,
  VosPage,
  VosPunch,
  VosObjectLife,
  VosQuery,
  VosQueryResult,
  VosRecxEntry,
  VosRestate,
  VosUpdate,
} from './types.js';
import { addsUse } from './usage/adds_use.js';
import { countUsage } from './usage/count_usage.js';
import type { VosUsage } from './usage/usage.js';

/** An open container. Several handles of one container work on the same data. */
export class ContainerHandle implements VosContainer {
  private isOpen = true;

  constructor(
    private readonly state: OpenContainer,
    private readonly onClose: () => void,
    private readonly formatVersion: () => number,
  ) {}

  get uuid(): Uuid {
    return this.state.uuid;
  }

  query(): VosContainerInfo {
    const { objectCount, hae, dtx, committed, dtxNewestForgotten, globalStable: globalStableEpoch } = this.asItIs();
    return { objectCount, hae, dtxActive: dtx.openCount, dtxCommitted: committed.count, dtxNewestForgotten, globalStableEpoch };
  }

  unchangedFrom(): Epoch {
    return this.asItIs().unchangedFrom;
  }

  assumeAggregated(epoch: Epoch): void {
    this.asItIs().aggregates(epoch);
  }

  update(request: VosUpdate, handle?: DtxHandle): Promise<void> {
    try {
      return this.open().updates.run(request, handle);
    } catch (error) {
      return this.refused(error, handle);
    }
  }

  intake(request: UpdateValues): VosIntake | undefined {
    return this.isOpen ? this.state.updates.space.intake(request) : undefined;
  }

  grantSpace(holder: string, wantedBytes: number, owedBytes: number): number {
    return this.isOpen ? this.state.store.space.grant(holder, wantedBytes, owedBytes) : 0;
  }

  readIsDurable(oid?: UnitOid, flavours?: KeyFlavours, dkey?: Uint8Array): Promise<void> | undefined {
    const { fresh, no, heads } = this.state;
    if (fresh.isEmpty) return undefined;
    const object = oid && heads.findObject(no, oid);
    // nothing of it was ever written, or it is gone for good
    if (oid && !object) return undefined;
    if (!object || !flavours || !dkey) return fresh.durable(object?.no);
    return fresh.durable(object.no, heads.findDkey(object.no, dkey, flavours.dkey)?.no ?? NO_DKEY);
  }

  fetch(request: VosFetch, handle?: DtxHandle): VosFetchedIod[] | Promise<VosFetchedIod[]> {
    return this.open().fetches.run(request, handle);
  }

  punch(request: VosPunch, handle?: DtxHandle): Promise<void> {
    try {
      return this.open().punches.run(request, handle);
    } catch (error) {
      return this.refused(error, handle);
    }
  }

  async arrayRemove(request: VosArrayRemove): Promise<void> {
    await arrayRemove(this.open(), request);
  }

  async arrayRestate(request: VosRestate, handle: DtxHandle): Promise<void> {
    await restateArray(this.open(), request, handle);
  }

  async markCorruption(request: VosMarkCorruption): Promise<void> {
    await markCorruption(this.open(), request);
  }

  listObjects(epr: EpochRange, limit: number, anchor?: Uint8Array, handle?: DtxHandle): VosPage<UnitOid> {
    return this.open().lists.objects(epr, limit, anchor, handle);
  }

  listDkeys(params: VosListParams, handle?: DtxHandle): VosPage<Uint8Array> {
    return this.open().lists.dkeys(params, handle);
  }

  listAkeys(params: VosListParams & { readonly dkey: Uint8Array }, handle?: DtxHandle): VosPage<Uint8Array> {
    return this.open().lists.akeys(params, handle);
  }

  isArrayAkey(params: { oid: UnitOid; flavours: KeyFlavours; dkey: Uint8Array; akey: Uint8Array }): boolean {
    return this.open().lists.isArrayAkey(params);
  }

  listRecxs(
    params: VosListParams & { readonly dkey: Uint8Array; readonly akey: Uint8Array; readonly descending?: boolean },
    handle?: DtxHandle,
  ): VosPage<VosRecxEntry> {
    return this.open().lists.recxs(params, handle);
  }

  keyToAnchor(params: { oid: UnitOid; flavours: KeyFlavours; dkey: Uint8Array; akey?: Uint8Array }): Uint8Array {
    return this.open().lists.keyToAnchor(params);
  }

  queryKey(request: VosQuery, handle?: DtxHandle): VosQueryResult {
    return this.open().queries.run(request, handle);
  }

  objectLife(oid: UnitOid, epoch: Epoch): VosObjectLife {
    return this.open().queries.life(oid, epoch);
  }

  mayBePunchedSince(oid: UnitOid, since: Epoch): boolean {
    return this.open().queries.mayBePunchedSince(oid, since);
  }

  dtxCheckRead(read: VosDtxRead, handle: DtxHandle): Promise<void> {
    try {
      return this.open().readChecks.run(read, handle);
    } catch (error) {
      return this.refused(error, handle);
    }
  }

  async dtxCommit(ids: readonly DtxId[], keepsEntry = false, hasTime = false): Promise<number> {
    const { dtx, store } = this.openToWrite();
    const count = dtx.commit(ids, keepsEntry);
    // a caller that has time may be asking again for a commit that is not durable yet
    if (hasTime) await (store.umem.durableLater?.() ?? store.umem.durable());
    else if (count > 0) await store.umem.durable();
    return count;
  }

  async dtxAbort(id: DtxId, epoch?: Epoch, version?: number): Promise<void> {
    const { dtx, store } = this.openToWrite();
    dtx.abort(id, epoch, version);
    await store.umem.durable();
  }

  dtxCheck(id: DtxId, epoch?: Epoch): DtxStatus {
    return this.asItIs().dtx.check(id, epoch);
  }

  dtxMarkCommittable(id: DtxId): void {
    this.open().dtx.markCommittable(id);
  }

  async dtxSetFlags(id: DtxId, flags: number): Promise<void> {
    const { dtx, store } = this.openToWrite();
    dtx.setFlags(id, flags);
    await store.umem.durable();
  }

  dtxMembership(id: DtxId): DtxMembership | undefined {
    const { dtx, committed } = this.asItIs();
    const found = dtx.find(id);
    if (found) return found.membership;
    if (committed.has(id)) return undefined;
    throw new DaosError('NONEXIST', `the transaction at ${id.hlc} is not known`);
  }

  async dtxMarkSync(oid: UnitOid, epoch: Epoch): Promise<void> {
    const { heads, store, no } = this.openToWrite();
    const object = heads.findObject(no, oid);
    if (!object) throw new DaosError('NONEXIST', 'the object does not exist');
    if (epoch <= object.sync) return;
    object.sync = epoch;
    heads.modified(object);
    await store.umem.durable();
  }

  dtxReindexCommitted(): boolean {
    return this.asItIs().committed.index();
  }

  async dtxAggregate(seconds?: number): Promise<boolean> {
    const { committed, store } = this.asItIs();
    store.space.checkWritable();
    const isMore = committed.aggregate(seconds);
    await store.umem.durable();
    return isMore;
  }

  dtxLocalBegin(epoch: Epoch): DtxHandle {
    this.open();
    return new DtxHandle({ epoch, modificationCount: 0xffff, isLeader: true });
  }

  async dtxLocalEnd(handle: DtxHandle, isCommitted: boolean): Promise<void> {
    const { dtx, store } = this.open();
    dtx.endLocal(handle, isCommitted);
    this.state.fresh.wroteAnywhere();
    await store.umem.durable();
  }

  stableEpoch(gap: Epoch): Epoch {
    return this.asItIs().stableEpoch(gap);
  }

  setModBound(epoch: Epoch): void {
    this.asItIs().raiseModBound(epoch);
  }

  async setGlobalStableEpoch(epoch: Epoch): Promise<void> {
    const state = this.openToWrite();
    const version = this.formatVersion();
    if (version < DF_VERSION.V2_8) {
      throw new DaosError(
        'NOTSUPPORTED',
        `a pool of format version ${version} does not store a stable epoch: upgrade it to ${DF_VERSION.V2_8}`,
      );
    }
    state.setGlobalStable(epoch);
    await state.store.umem.durable();
  }

  async aggregate(epr: EpochRange, options: AggregateOptions = {}): Promise<boolean> {
    const state = this.openToWrite();
    state.aggregates(epr.hi);
    return state.runSliced(() => new Aggregation(state, epr, options).run());
  }

  async discard(epr: EpochRange, oid?: UnitOid, options: SliceOptions = {}): Promise<void> {
    const state = this.openToWrite();
    const discard = new Discard(state, epr, options);
    await state.runSliced(() => (oid ? discard.runFor(oid) : discard.run()));
  }

  get usage(): VosUsage {
    return this.state.usage;
  }

  async countUsage(options: SliceOptions = {}): Promise<number> {
    const state = this.open();
    await state.runSliced(() => countUsage(state, 'all', options));
    return state.usage.usedBytes;
  }

  async settleUsage(options: SliceOptions = {}): Promise<void> {
    const state = this.openToWrite();
    await state.runSliced(() => countUsage(state, 'unsettled', options));
  }

  addsUse(update: Pick<VosUpdate, 'oid' | 'flavours' | 'dkey' | 'iods'>, stripe?: EcStripe): boolean {
    return addsUse(this.open(), update, stripe);
  }

  async objectDelete(oid: UnitOid): Promise<boolean> {
    return deleteObject(this.open(), oid);
  }

  async keyDelete(where: VosKeyDelete): Promise<boolean> {
    return deleteKey(this.open(), where);
  }

  close(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.onClose();
  }

  /** @internal What the handle works on, with all that is prepared in its place. DER_NO_HDL when it is closed. */
  open(): OpenContainer {
    const state = this.asItIs();
    if (state.dtx.staged.size > 0) applyStagedUpdates(state.dtx, (update, handle) => state.updates.applyStaged(update, handle));
    return state;
  }

  /** @internal As `open`, for calls that touch no value. */
  asItIs(): OpenContainer {
    if (!this.isOpen) throw new DaosError('NO_HDL', `container ${this.uuid} is closed`);
    return this.state;
  }

  /** Rolls back the earlier modifications of a transaction, also when this one was refused before it began, as for lack of space. */
  private async refused(error: unknown, handle: DtxHandle | undefined): Promise<never> {
    if (handle?.isReal && handle.owner !== 0) this.state.dtx.cleanup(handle);
    throw error;
  }

  /** DER_NO_PERM when the shard is open to be read. */
  private openToWrite(): OpenContainer {
    const state = this.open();
    state.store.space.checkWritable();
    return state;
  }
}

/** The transactions of a container, see `stateOf`. */
export function transactionsOf(container: VosContainer): DtxTable {
  if (!(container instanceof ContainerHandle)) throw new DaosError('INVAL', 'not a container of a local pool shard');
  return container.asItIs().dtx;
}

/** What a container's handle works on. DER_INVAL when it is none of this store, DER_NO_HDL when it is closed. */
export function stateOf(container: VosObjects): Container {
  if (!(container instanceof ContainerHandle)) throw new DaosError('INVAL', 'not a container of a local pool shard');
  return container.open();
}
