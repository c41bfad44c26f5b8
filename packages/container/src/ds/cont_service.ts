import {
  ContProp,
  DaosError,
  MapOp,
  isDaosError,
  uuidFromBytes,
  uuidToBytes,
  type Epoch,
  type EpochRange,
  type PoolMap,
  type PoolTarget,
  type Uuid,
} from '@daos/common';
import { getLogger } from '@daos/gurt';
import { RwLock } from '@daos/rsvc';
import {
  decodeU32,
  decodeU64,
  decodeUuid,
  encodeU32,
  encodeU64,
  type AuditTargets,
  type ContainerState,
  type PoolMapChanged,
  type PoolService,
  type PoolServiceExtension,
} from '@daos/pool/ds';
import { revertedFailuresAfter } from '@daos/pool/internal';
import type { PoolContainer } from '@daos/pool/rpc';
import { RDB_ROOT, rdbIntegerOf, type RdbTx } from '@daos/rdb';

import type { ContChecksum, ContInfo } from '../types.js';
import { contRedundancy, contSkipOids } from './catalog.js';
import { contLabel, contNumber } from './cont_props.js';
import {
  ContKey,
  ContLife,
  PATH_CONTS,
  PATH_CONT_HANDLES,
  PATH_CUUIDS,
  RootKey,
  contHandlesPath,
  contPath,
  contSnapshotsPath,
  labelKey,
} from './layout.js';
import { ContLeftovers } from './leftovers.js';
import { UnfinishedDestroys } from './ops/unfinished_destroys.js';
import type { UsageReport, UsageRequest } from './quota/reports.js';
import { ContQuotas } from './quota/cont_quotas.js';
import { mdTimesDecode, mdTimesEncode, selectHandles, type MdTimes, type StoredHandle } from './records.js';
import { ContRecovery, contRecoveryBegin, contRecoveryEnd, contRecoveryState } from './recovery.js';
import { contHealth, contIsMarkedUnclean, contIsUnclean, contMarkUnclean, type ContHealth } from './redundancy.js';
import { beginRestoredGeneration, generationOf } from './snapshot/generation.js';
import { rewriteOf, rewriteState } from './snapshot/rewrite.js';
import { RewriteGate } from './snapshot/rewrite_gate.js';
import { RewriteStarts } from './snapshot/rewrite_starts.js';
import { missedSnapshot } from './snapshot/schedule_plan.js';
import { SnapshotScheduler } from './snapshot/scheduler.js';
import { ToleranceReports, type ReportedTolerance } from './tolerance.js';
import { ContUndos } from './undo/cont_undos.js';
import { noteClosedWriters, writerClosedAt } from './writers.js';

const log = getLogger('cont');
/** Handles that one transaction removes. */
const HANDLES_PER_TX = 1024;

/** A handle as targets get it. */
export interface ContGrant {
  readonly pool: Uuid;
  readonly container: Uuid;
  readonly handle: Uuid;
  readonly capas: number;
  readonly checksum?: ContChecksum | undefined;
  /** The container may have lost data: this handle reads and writes only when it was opened with FORCE. */
  readonly isUnclean: boolean;
  readonly isForced: boolean;
}

export interface RevokeOptions {
  /** The handle's own user gives it up. Unlike an eviction, that fences nobody, so silent ranks are not waited for. */
  readonly isVoluntary?: boolean;
}

/** What the service needs of the engines of the pool. */
export interface ContServiceHost {
  /** Makes a handle known to the targets of the ranks; silent ones ask for it later. Throws the first refusal, naming its rank. */
  grant(ranks: readonly number[], grant: ContGrant): Promise<void>;
  /** Takes handles away; ranks that cannot be reached are logged: they ask the leader about handles again. */
  revoke(ranks: readonly number[], pool: Uuid, handles: readonly Uuid[], options?: RevokeOptions): Promise<void>;
  /**
   * Every target of the ranks ends what it writes below the epoch, and writes above it from then on. Throws the first
   * failure, naming its rank.
   */
  snapshotTaken(ranks: readonly number[], pool: Uuid, container: Uuid, epoch: Epoch): Promise<void>;
  /** Makes the targets of the ranks query the container's `Rewrite` before their next request. Throws the first failure. */
  rewriteChanging(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<void>;
  /** See CONT_TGT_QUIESCE. Afterwards this engine's clock is ahead of the target's writes. */
  quiesce(target: PoolTarget, pool: Uuid, container: Uuid): Promise<void>;
  /** See CONT_TGT_DISCARD. */
  discard(target: PoolTarget, pool: Uuid, container: Uuid, range: EpochRange): Promise<boolean>;
  /** Those of the targets whose device is faulty. Throws if a rank does not reply. */
  faultyTargets(targets: readonly PoolTarget[]): Promise<PoolTarget[]>;
  /** Tells whether the container may have lost data; ranks that cannot be reached learn it with the next open. */
  statusChanged(ranks: readonly number[], pool: Uuid, container: Uuid, isUnclean: boolean): Promise<void>;
  /** Tells the targets of the ranks; those that cannot be reached find out when the container is written to again. */
  snapshotDeleted(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<void>;
  /**
   * Removes the container from all targets of the ranks. Returns those that are away and have not done it; throws the first
   * failure of one that is not, naming it.
   */
  destroy(ranks: readonly number[], pool: Uuid, container: Uuid): Promise<number[]>;
  /** The use of containers on the listed targets of each rank, summed. Ranks that are away add nothing; throws the first failure of another. */
  usage(targets: ReadonlyMap<number, readonly number[]>, request: Omit<UsageRequest, 'targets'>): Promise<UsageReport[]>;
}

/** The containers of one pool: metadata in the pool's database, handles at every target. */
export class ContService implements PoolServiceExtension {
  readonly leftovers: ContLeftovers;
  /** Held for writing from the choice of a snapshot's epoch until it is recorded. Taken before the pool service's lock. */
  readonly snapshotLock = new RwLock();
  readonly quotas = new ContQuotas(this);
  readonly scheduler = new SnapshotScheduler(this);
  readonly rewriteGate = new RewriteGate(this);
  readonly rewriteStarts = new RewriteStarts(this);
  readonly undos = new ContUndos(this);
  readonly unfinishedDestroys = new UnfinishedDestroys(this);
  private readonly recovery = new ContRecovery(this);
  private readonly tolerances = new ToleranceReports();

  constructor(
    readonly pool: PoolService,
    readonly host: ContServiceHost,
  ) {
    this.leftovers = new ContLeftovers(pool, host);
  }

  bootstrap(tx: RdbTx): void {
    tx.createKvs(RDB_ROOT, RootKey.CUUIDS);
    tx.createKvs(RDB_ROOT, RootKey.CONTS);
    tx.createKvs(RDB_ROOT, RootKey.CONT_HANDLES);
  }

  /** All state is in the database; the leader before may have gone in the middle of a check. */
  async stepUp(): Promise<void> {
    this.startRedundancyCheck();
    this.leftovers.start();
    this.unfinishedDestroys.start();
    this.recovery.start();
    this.quotas.start();
    this.scheduler.start();
    this.undos.start();
    void this.rewriteStarts.endAbandoned();
  }

  ranksReturned(): void {
    this.leftovers.request();
  }

  mapChanged({ op }: PoolMapChanged): void {
    if (op === MapOp.EXCLUDE) this.startRedundancyCheck();
    if (op === MapOp.REINT) this.leftovers.request();
    if (op === MapOp.FINISH_REBUILD) this.recovery.request();
  }

  async targetsReturning(targets: readonly PoolTarget[], audit: AuditTargets): Promise<void> {
    await this.checkRedundancy();
    await this.recovery.audit(targets, audit);
    const ranks = [...new Set(targets.map(({ rank }) => rank))];
    const rewritten = await this.pool.read((tx) => this.living(tx).filter((uuid) => rewriteOf(tx, uuid) ?? generationOf(tx, uuid) > 0n));
    for (const uuid of rewritten) await this.host.rewriteChanging(ranks, this.pool.uuid, uuid);
  }

  targetsPrepared(targets: readonly PoolTarget[]): Promise<void> {
    return this.undos.catchUp(targets);
  }

  rebuildPrepared(signal: AbortSignal): Promise<Epoch> {
    return this.undos.beforeCopying(signal);
  }

  private startRedundancyCheck(): void {
    this.checkRedundancy().catch((error: unknown) => {
      // the next leader looks again
      if (isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED')) return;
      log.warn(`pool ${this.pool.uuid}: cannot check containers for lost redundancy: ${String(error)}`);
    });
  }

  /**
   * Marks containers that have lost more than their redundancy factor allows, and has their open handles refused, until
   * they recover or their owner states them healthy.
   */
  async checkRedundancy(): Promise<void> {
    if ((await this.pool.read((tx) => this.lost(tx))).length === 0) return;
    const lost = await this.pool.change(async (tx) => {
      const containers = this.lost(tx);
      for (const uuid of containers) {
        contMarkUnclean(tx, uuid);
        contRecoveryBegin(tx, this.pool.map, uuid);
      }
      return containers;
    });
    for (const uuid of lost) {
      log.error(`container ${uuid} of pool ${this.pool.uuid} is unclean: more fault domains failed than its redundancy factor tolerates`);
      await this.tellStatus(uuid, true);
    }
  }

  /** DER_NONEXIST for an unknown container. */
  health(container: Uuid): Promise<ContHealth> {
    return this.pool.readCommitted((tx) => {
      this.checkExists(tx, container);
      return contHealth(tx, this.pool.map, container);
    });
  }

  /** A rebuild cannot restore an object, although the failures may be within the redundancy factor: shards shared a fault domain. */
  objectLost(container: Uuid): Promise<void> {
    return this.leaveToOwner(container, 'an object has lost too many shards to be rebuilt');
  }

  /** The lost history may have granted any of the next object IDs, and running clients still rely on it. */
  async restored(torn: readonly Uuid[]): Promise<void> {
    for (const uuid of await this.pool.read((tx) => this.living(tx))) {
      await this.pool.change(async (tx) => {
        contSkipOids(tx, uuid);
        beginRestoredGeneration(tx, uuid, this.pool.host.hlc.get());
      });
    }
    for (const uuid of torn) await this.leaveToOwner(uuid, 'its parts were restored from different moments');
  }

  /** Makes a container unclean until its owner sets it healthy. */
  private async leaveToOwner(container: Uuid, reason: string): Promise<void> {
    const wasHealthy = await this.pool.change(async (tx) => {
      this.checkExists(tx, container);
      contRecoveryEnd(tx, container);
      if (contIsMarkedUnclean(tx, container)) return false;
      contMarkUnclean(tx, container);
      return true;
    });
    if (!wasHealthy) return;
    log.error(`container ${container} of pool ${this.pool.uuid} is unclean: ${reason}`);
    await this.tellStatus(container, true);
  }

  /** DER_NONEXIST for an unknown container. */
  toleranceReported(container: Uuid, report: ReportedTolerance): Promise<void> {
    return this.pool.change(async (tx) => {
      this.checkExists(tx, container);
      this.tolerances.add(tx, this.pool.map, container, report);
    });
  }

  rebuildFinished(tx: RdbTx, next: PoolMap): void {
    this.tolerances.finish(tx, this.pool.map, next, this.living(tx));
  }

  containerStates(tx: RdbTx): ContainerState[] {
    const { map } = this.pool;
    const uncleanAs = (uuid: Uuid): ContainerState['unclean'] => (contRecoveryState(tx, map, uuid) === 'void' ? 'manual' : 'recovering');
    return this.listContainers(tx).map(({ uuid, label }) => ({
      uuid,
      label,
      ...contRedundancy(tx, map, uuid),
      unclean: contIsUnclean(tx, map, uuid) ? uncleanAs(uuid) : undefined,
      isScrubDisabled: contNumber(tx, uuid, ContProp.SCRUBBER_DISABLED) !== 0n,
      missedSnapshot: missedSnapshot(this.scheduler.stateOf(tx, uuid)),
      rewrite: rewriteState(tx, uuid),
      writerClosedAt: writerClosedAt(tx, uuid),
    }));
  }

  /** Containers that are unclean and not marked so. */
  private lost(tx: RdbTx): Uuid[] {
    return this.uncleanContainers(tx).filter((uuid) => !contIsMarkedUnclean(tx, uuid));
  }

  /** Those without copies are promised nothing: what a lost rank holds of them comes back with it, or not at all. */
  containersAtRisk(tx: RdbTx, map: PoolMap, redundancyMin = 1): Uuid[] {
    const reverted = revertedFailuresAfter(tx, this.pool.map, map);
    return this.living(tx)
      .filter((uuid) => !contIsMarkedUnclean(tx, uuid) && contNumber(tx, uuid, ContProp.REDUN_FAC) >= redundancyMin)
      .filter((uuid) => contIsUnclean(tx, map, uuid, reverted));
  }

  uncleanContainers(tx: RdbTx): Uuid[] {
    return this.living(tx).filter((uuid) => contIsUnclean(tx, this.pool.map, uuid));
  }

  living(tx: RdbTx): Uuid[] {
    return [...tx.childKeys(PATH_CONTS)].map(uuidFromBytes).filter((uuid) => !this.isDestroying(tx, uuid));
  }

  tellStatus(container: Uuid, isUnclean: boolean): Promise<void> {
    return this.host.statusChanged(this.ranks(), this.pool.uuid, container, isUnclean);
  }

  async stepDown(): Promise<void> {
    this.leftovers.stop();
    this.unfinishedDestroys.stop();
    this.recovery.stop();
    this.quotas.stop();
    this.scheduler.stop();
    this.undos.stop();
  }

  async closePoolHandles(tx: RdbTx, handles: ReadonlySet<Uuid>): Promise<void> {
    await this.closeHandles(
      tx,
      selectHandles(tx, ({ poolHandle }) => handles.has(poolHandle)),
    );
  }

  listContainers(tx: RdbTx): PoolContainer[] {
    return this.living(tx).map((uuid) => ({ uuid, label: contLabel(tx, uuid) }));
  }

  /** DER_NONEXIST for an unknown container. */
  checkExists(tx: RdbTx, container: Uuid): void {
    if (!tx.exists(contPath(container))) throw new DaosError('NONEXIST', `pool ${this.pool.uuid} has no container ${container}`);
  }

  /** The container that is named by UUID or label. DER_NONEXIST when there is none. */
  resolve(tx: RdbTx, container: Uuid | { readonly label: string }): Uuid {
    if (typeof container !== 'string') return this.uuidOfLabel(tx, container.label);
    this.checkExists(tx, container);
    return container;
  }

  /** UUID of a label. DER_NONEXIST when no container has it. */
  uuidOfLabel(tx: RdbTx, label: string): Uuid {
    const uuid = this.findLabel(tx, label);
    if (!uuid) throw new DaosError('NONEXIST', `pool ${this.pool.uuid} has no container "${label}"`);
    return uuid;
  }

  findLabel(tx: RdbTx, label: string): Uuid | undefined {
    if (label === '') throw new DaosError('INVAL', 'a container label must not be empty');
    const bytes = tx.lookup(PATH_CUUIDS, labelKey(label));
    return bytes && decodeUuid(bytes);
  }

  isDestroying(tx: RdbTx, container: Uuid): boolean {
    const flags = tx.lookup(contPath(container), ContKey.GHCE);
    return flags !== undefined && (decodeU64(flags) & ContLife.DESTROYING) !== 0n;
  }

  info(tx: RdbTx, container: Uuid, changes: Partial<ContInfo> = {}): ContInfo {
    const { open, modify } = this.times(tx, container);
    const latest = tx.queryKeyMax(contSnapshotsPath(container));
    return {
      uuid: container,
      label: contLabel(tx, container),
      latestSnapshot: latest ? rdbIntegerOf(latest) : 0n,
      snapshotCount: this.counter(tx, container, ContKey.NSNAPSHOTS),
      handleCount: this.counter(tx, container, ContKey.NHANDLES),
      openTime: open,
      modifyTime: modify,
      ...changes,
    };
  }

  counter(tx: RdbTx, container: Uuid, key: Uint8Array): number {
    const value = tx.lookup(contPath(container), key);
    return value ? decodeU32(value) : 0;
  }

  setCounter(tx: RdbTx, container: Uuid, key: Uint8Array, value: number): void {
    tx.update(contPath(container), key, encodeU32(value));
  }

  times(tx: RdbTx, container: Uuid): MdTimes {
    const value = tx.lookup(contPath(container), ContKey.MD_TIMES);
    return value ? mdTimesDecode(value) : { open: 0n, modify: 0n };
  }

  setTimes(tx: RdbTx, container: Uuid, times: MdTimes): void {
    tx.update(contPath(container), ContKey.MD_TIMES, mdTimesEncode(times));
  }

  /** Notes a change of the container's metadata. */
  touch(tx: RdbTx, container: Uuid): void {
    this.setTimes(tx, container, { ...this.times(tx, container), modify: this.pool.host.hlc.get() });
  }

  setDestroying(tx: RdbTx, container: Uuid): void {
    tx.updateCritical(contPath(container), ContKey.GHCE, encodeU64(ContLife.DESTROYING));
  }

  /** Ranks that serve the pool. */
  ranks(): number[] {
    return this.pool.map.servingRanks();
  }

  /**
   * Takes handles away from all targets and queues their removal; of many, all but the last ones are removed at once, since one
   * transaction has no room for them. `counted`: containers whose handle counter the caller writes itself, because a
   * transaction's queries do not see its own changes.
   */
  async closeHandles(
    tx: RdbTx,
    handles: readonly StoredHandle[],
    counted: ReadonlySet<Uuid> = new Set(),
    options?: RevokeOptions,
  ): Promise<void> {
    for (let at = 0; at < handles.length; at += HANDLES_PER_TX) {
      if (at > 0) await tx.commit();
      const some = handles.slice(at, at + HANDLES_PER_TX);
      await this.revoke(
        some.map(({ uuid }) => uuid),
        options,
      );
      this.removeHandles(tx, some, at + HANDLES_PER_TX < handles.length ? new Set() : counted);
    }
  }

  /** An excluded rank would bring an evicted handle back into service. It may be silent for good, so it is not waited for. */
  private async revoke(handles: readonly Uuid[], options: RevokeOptions | undefined): Promise<void> {
    const { pool, host } = this;
    const serving = this.ranks();
    const excluded = options?.isVoluntary ? [] : pool.map.ranks().filter((rank) => !serving.includes(rank) && pool.host.isMember(rank));
    await Promise.all([
      host.revoke(serving, pool.uuid, handles, options),
      host.revoke(excluded, pool.uuid, handles, { isVoluntary: true }),
    ]);
  }

  private removeHandles(tx: RdbTx, handles: readonly StoredHandle[], counted: ReadonlySet<Uuid>): void {
    noteClosedWriters(tx, handles, this.pool.host.hlc.get());
    const closed = new Map<Uuid, number>();
    for (const { uuid, record } of handles) {
      tx.delete(PATH_CONT_HANDLES, uuidToBytes(uuid));
      tx.delete(contHandlesPath(record.container), uuidToBytes(uuid));
      closed.set(record.container, (closed.get(record.container) ?? 0) + 1);
    }
    for (const [container, count] of closed) {
      if (counted.has(container)) continue;
      this.setCounter(tx, container, ContKey.NHANDLES, this.counter(tx, container, ContKey.NHANDLES) - count);
    }
  }
}
