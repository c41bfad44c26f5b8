import { FailId, assert, getLogger } from '@daos/gurt';
import { DaosError, PoolMap, Retry, type Epoch, type Hlc, type MapOp, type PoolTarget, type PropertyEntry, type Uuid } from '@daos/common';
import { failPoint } from '@daos/engine';
import type { RdbReplica, RdbReplicaId, RdbTx } from '@daos/rdb';
import { RwLock, type RsvcLeader } from '@daos/rsvc';
import type { AuthSys } from '@daos/security/rpc';

import type { PoolContainer } from '../../types.js';
import { poolBootstrap, type PoolBootstrap } from './bootstrap.js';
import { decodeU32 } from './codec.js';
import type { RankWatch } from '../faults/rank_watch.js';
import { deadRanksInUse, toleranceFacts } from '../health/facts.js';
import { admitMap } from '../level/formats.js';
import { levelRefusal, recordedLevel } from '../level/record.js';
import { poolRetiredRanks } from '../membership/retirement.js';
import type { RebuildRequest } from '../membership/rebuild_policy.js';
import { SYSTEM_SELF_HEAL_DEFAULT, type SystemSelfHeal } from '../membership/system_policy.js';
import { LeaderDuties } from './leader_duties.js';
import type { MapDelta } from './map_transfer.js';
import type { ContainerState } from './container_state.js';
import type { AuditTargets, PoolRebuild } from './pool_rebuild.js';
import type { PoolScrub } from './pool_scrub.js';
import { OpFault } from './op_fault.js';
import { PATH_ROOT, POOL_GLOBAL_VERSION, PoolKey } from './layout.js';
import { storeMap } from './store_map.js';
import type { ReplicaStart, ReplicaStatus } from '../replicas/remote.js';
import type { TargetSpace } from '../shard/space.js';
import type { PoolMapRecord } from '../shard/storage.js';
import { ServiceMetrics } from './svc_metrics.js';
import { opLookup, opSave, type OpId } from './svc_ops.js';

/** What the service needs of the engine it runs on. */
export interface PoolServiceHost {
  readonly rank: number;
  readonly hlc: Hlc;
  /** DER_NO_PERM and others when the credential is not genuine. */
  validateCredential(credential: Uint8Array): Promise<AuthSys>;
  /** Whether the system has the rank, and failure detection has not declared it dead. */
  isMember(rank: number): boolean;
  /** What the system lets its pools do by themselves. */
  systemSelfHeal(): Promise<SystemSelfHeal>;
  /** Has all ranks of the pool know its properties, by and by. Only after the map was handed to this rank. */
  spreadProps(pool: Uuid, props: readonly PropertyEntry[]): void;
  /** Hands the map to one rank; as `delta`, if the rank has its base. */
  pushMap(pool: Uuid, rank: number, record: PoolMapRecord, signal: AbortSignal, delta?: MapDelta): Promise<void>;
  /** Makes a replica of the service on its rank, or finds it running. */
  createReplica(pool: Uuid, replica: RdbReplicaId, start: ReplicaStart): Promise<void>;
  /** Removes a replica from its rank, or an older one. */
  destroyReplica(pool: Uuid, replica: RdbReplicaId, callerTerm: number): Promise<void>;
  replicaStatus(pool: Uuid, rank: number): Promise<ReplicaStatus>;
  /** Tells the administrator that this program is too old for the pool's metadata. */
  tellIncompatible(pool: Uuid, what: string): void;
  /** Tells the management service where the replicas are. */
  tellReplicas(pool: Uuid, ranks: readonly number[], term: number): void;
  /** The leases and reports of the pool's ranks; absent where the service runs without targets. */
  watch?(pool: Uuid): RankWatch;
  /** This replica leads the acceptance of a rollback, so it neither changes the map by itself nor moves data. */
  isRestoring?(pool: Uuid): boolean;
  /** The feature level that a rank supports; absent where the service runs without targets. */
  engineLevel?(rank: number): Promise<number>;
  /** See `engineTargetCount`. */
  targetCountOf?(rank: number): Promise<number | undefined>;
  /** Space of the pool on the targets of one rank. */
  queryRank(pool: Uuid, rank: number): Promise<TargetSpace[]>;
}

/** What another service keeps in the same database and does with its leader. */
export interface PoolServiceExtension {
  /** Adds its first metadata to a new pool. */
  bootstrap(tx: RdbTx): void;
  stepUp(): Promise<void>;
  stepDown(): Promise<void>;
  /** Closes what was opened through pool handles that go away; the changes join the transaction. */
  closePoolHandles(tx: RdbTx, handles: ReadonlySet<Uuid>): Promise<void>;
  listContainers(tx: RdbTx): PoolContainer[];
  /** Moves data when members of the pool have changed: `mapChanged` gets it going. */
  readonly movesData?: boolean;
  /** What moves data, as the administrator sees it. */
  readonly rebuild?: PoolRebuild;
  readonly scrub?: PoolScrub;
  /** Containers with replicas that another map would cost data all the same. */
  containersAtRisk?(tx: RdbTx, map: PoolMap, redundancyMin?: number): Uuid[];
  /** `tx` stores the map `next`, which says that all data has moved. */
  rebuildFinished?(tx: RdbTx, next: PoolMap): void;
  /** `tx` stores the map `next` in place of `before`. */
  mapReplaced?(tx: RdbTx, before: PoolMap, next: PoolMap): void;
  /** Containers that have lost data, which may come back. */
  uncleanContainers?(tx: RdbTx): Uuid[];
  containerStates?(tx: RdbTx): ContainerState[];
  /** Excluded targets are about to be reintegrated, and still hold what they held when they left. */
  targetsReturning?(targets: readonly PoolTarget[], audit: AuditTargets): Promise<void>;
  /** The last step before the map reintegrates them, under `reintegrationLock`. They hold only what they will keep. */
  targetsPrepared?(targets: readonly PoolTarget[]): Promise<void>;
  /**
   * All engines are ready for a rebuild, and none has begun to copy. Returns the epoch up to which this has changed what the targets
   * store, or 0. DER_CANCELED.
   */
  rebuildPrepared?(signal: AbortSignal): Promise<Epoch>;
  /** A rollback has been accepted, and has left the `torn` containers without a consistent state. */
  restored?(torn: readonly Uuid[]): Promise<void>;
  /** What the pool or the system lets happen by itself has changed. */
  policyChanged?(): void;
  /** Brings metadata of an older layout up to the present one. */
  upgrade?(tx: RdbTx): void;
  /** Ranks of the pool are members of the system again. Must not throw; what takes time goes on by itself. */
  ranksReturned?(): void;
  /** The pool has other members now, or they have other states. Must not throw; what takes time goes on by itself. */
  mapChanged?(change: PoolMapChanged): void;
}

/** A committed change of the pool map. */
export interface PoolMapChanged {
  readonly op: MapOp;
  readonly before: PoolMap;
  readonly map: PoolMap;
  /** Movement of data that the change asks for; undefined: none. */
  readonly rebuild: RebuildRequest | undefined;
}

export type PoolServiceExtensionFactory = (service: PoolService) => PoolServiceExtension;

/** Result of a write: what is answered now, and the bytes from which it can be answered again. */
export interface Written<T> {
  readonly result: T;
  readonly data?: Uint8Array | undefined;
  /** Runs when the changes are committed, before any other operation. */
  readonly committed?: (() => void) | undefined;
}

const NOTHING = new Uint8Array(0);
const log = getLogger('pool');

/** The leader of a pool's metadata: the pool's own and, through extensions, its containers'. */
export class PoolService implements RsvcLeader {
  /** Held while targets are reintegrated: a second request must not empty targets that the first has put to use. */
  readonly reintegrationLock = new RwLock();
  private readonly lock = new RwLock();
  private readonly extensions: PoolServiceExtension[];
  private currentMap: PoolMap | undefined;
  private term = 0;
  private policy = SYSTEM_SELF_HEAL_DEFAULT;
  private inTerm: LeaderDuties | undefined;
  private metrics: ServiceMetrics | undefined;
  /** Why the metadata cannot be used: every operation ends with it. */
  private unusable: DaosError | undefined;

  constructor(
    readonly uuid: Uuid,
    readonly host: PoolServiceHost,
    private readonly rdb: () => RdbReplica,
    extensions: readonly PoolServiceExtensionFactory[],
  ) {
    this.extensions = extensions.map((make) => make(this));
  }

  get map(): PoolMap {
    if (this.unusable) throw this.unusable;
    if (!this.currentMap) throw new DaosError('UNINIT', `pool ${this.uuid} has no map yet`);
    return this.currentMap;
  }

  get mapVersion(): number {
    return this.currentMap?.version ?? 0;
  }

  /** What the system lets this pool do by itself. */
  get systemPolicy(): SystemSelfHeal {
    return this.policy;
  }

  applySystemPolicy(policy: SystemSelfHeal): void {
    this.policy = policy;
  }

  /** Somebody moves data when the pool's members have changed. */
  get movesData(): boolean {
    return this.extensions.some(({ movesData }) => movesData);
  }

  get rebuild(): PoolRebuild | undefined {
    return this.extensions.find(({ rebuild }) => rebuild)?.rebuild;
  }

  get scrub(): PoolScrub | undefined {
    return this.extensions.find(({ scrub }) => scrub)?.scrub;
  }

  /** The term in which this replica leads, or led last. */
  get leaderTerm(): number {
    return this.term;
  }

  containersAtRisk(tx: RdbTx, map: PoolMap, redundancyMin = 1): Uuid[] {
    return this.extensions.flatMap((extension) => extension.containersAtRisk?.(tx, map, redundancyMin) ?? []);
  }

  rebuildFinished(tx: RdbTx, next: PoolMap): void {
    for (const extension of this.extensions) extension.rebuildFinished?.(tx, next);
  }

  uncleanContainers(tx: RdbTx): Uuid[] {
    return this.extensions.flatMap((extension) => extension.uncleanContainers?.(tx) ?? []);
  }

  containerStates(tx: RdbTx): ContainerState[] {
    return this.extensions.flatMap((extension) => extension.containerStates?.(tx) ?? []);
  }

  async targetsReturning(targets: readonly PoolTarget[], audit: AuditTargets): Promise<void> {
    for (const extension of this.extensions) await extension.targetsReturning?.(targets, audit);
  }

  async targetsPrepared(targets: readonly PoolTarget[]): Promise<void> {
    for (const extension of this.extensions) await extension.targetsPrepared?.(targets);
  }

  async rebuildPrepared(signal: AbortSignal): Promise<Epoch> {
    let latest = 0n;
    for (const extension of this.extensions) {
      const epoch = (await extension.rebuildPrepared?.(signal)) ?? 0n;
      if (epoch > latest) latest = epoch;
    }
    return latest;
  }

  async restored(torn: readonly Uuid[]): Promise<void> {
    for (const extension of this.extensions) await extension.restored?.(torn);
  }

  policyChanged(): void {
    for (const extension of this.extensions) extension.policyChanged?.();
  }

  /** What goes on while this replica leads; undefined when it does not. */
  get duties(): LeaderDuties | undefined {
    return this.inTerm;
  }

  /** The replica under the service. */
  get database(): RdbReplica {
    return this.rdb();
  }

  /** Ranks that hold replicas, in ascending order. */
  serviceRanks(): number[] {
    return this.rdb()
      .ranks()
      .sort((a, b) => a - b);
  }

  async stepUp(term: number): Promise<'up' | 'empty'> {
    assert(term >= this.term && !this.inTerm, 'a service leads in one term at a time, each newer than the last');
    this.term = term;
    const tx = await this.rdb().begin(term);
    if (!tx.exists(PATH_ROOT) || !tx.lookup(PATH_ROOT, PoolKey.MAP_VERSION)) return 'empty';
    const version = this.number(tx, PoolKey.GLOBAL_VERSION);
    const what =
      version > POOL_GLOBAL_VERSION
        ? `pool ${this.uuid} has metadata of version ${version}; this release supports ${POOL_GLOBAL_VERSION}`
        : levelRefusal(this.uuid, recordedLevel(tx));
    if (what !== undefined) {
      // It leads all the same: clients hear what is wrong instead of looking for a leader for ever.
      this.unusable = new DaosError('DF_INCOMPT', what);
      this.host.tellIncompatible(this.uuid, what);
      return 'up';
    }
    failPoint(FailId.POOL_CREATE_FAIL_STEP_UP, 'GRPVER', `the step-up of pool ${this.uuid}`);
    this.currentMap = PoolMap.decode(this.bytes(tx, PoolKey.MAP_BUFFER), this.number(tx, PoolKey.MAP_VERSION));
    const isRestoring = this.host.isRestoring?.(this.uuid);
    for (const extension of this.extensions) if (!(isRestoring && extension.movesData)) await extension.stepUp();
    if (isRestoring) return 'up';
    this.inTerm = new LeaderDuties(this, term);
    this.inTerm.start();
    this.metrics = new ServiceMetrics(this.uuid, () => ({
      rank: this.host.rank,
      map: this.map,
      faults: this.inTerm?.failures?.faults ?? [],
      retiredRanks: poolRetiredRanks(tx),
      openHandles: this.number(tx, PoolKey.NHANDLES),
      tolerance: () => ({ ...toleranceFacts(this, tx, deadRanksInUse(this)), containers: this.containerStates(tx) }),
    }));
    return 'up';
  }

  async drain(): Promise<void> {
    this.metrics?.stop();
    this.metrics = undefined;
    const duties = this.inTerm;
    this.inTerm = undefined;
    await duties?.stop();
  }

  async stepDown(): Promise<void> {
    if (this.unusable) {
      this.unusable = undefined;
      return;
    }
    for (const extension of [...this.extensions].reverse()) await extension.stepDown();
    this.currentMap = undefined;
  }

  /** First metadata of a new pool, in one transaction. DER_INVAL for bad properties. */
  async bootstrap(params: PoolBootstrap): Promise<void> {
    await this.lock.write(async () => {
      const tx = await this.rdb().begin(this.term);
      if (tx.exists(PATH_ROOT)) throw new DaosError('ALREADY', `pool ${this.uuid} already has metadata`);
      poolBootstrap(tx, params, this.rdb().info().capacityBytes);
      for (const extension of this.extensions) extension.bootstrap(tx);
      await tx.commit();
    });
  }

  /** Runs a reading operation in the leader's term. */
  read<T>(work: (tx: RdbTx) => T | Promise<T>): Promise<T> {
    return this.lock.read(async () => work(await this.begin()));
  }

  /** Reads committed state without waiting for a running change: for queries that I/O waits for, since a change may wait for I/O. */
  async readCommitted<T>(work: (tx: RdbTx) => T): Promise<T> {
    return work(await this.begin());
  }

  /**
   * Runs a changing operation alone and commits what it queued, with the record of its outcome. An operation that was
   * done before is not done again: a failure is thrown again, a success goes to `replay`. An exclusion `isUrgent`: it goes before the operations
   * that are queued, because each of them may wait for the failed rank until it times out.
   */
  write<T>(
    op: OpId,
    work: (tx: RdbTx) => Promise<Written<T>>,
    replay: (tx: RdbTx, data: Uint8Array) => T | Promise<T>,
    options?: { readonly isUrgent: boolean },
  ): Promise<T> {
    return this.lock.write(async () => {
      const tx = await this.begin();
      const before = opLookup(tx, op);
      if (before && before.status !== 0) throw DaosError.fromStatus(before.status);
      if (before) return replay(tx, before.data);
      const fault = OpFault.next();
      const run = () => this.runRecorded(tx, op, work, fault);
      return fault ? fault.loseReply(run, () => this.rdb().resign(this.term)) : run();
    }, options);
  }

  /** True when `write` has recorded an outcome of the operation, and would not run it again. */
  hasOutcome(tx: RdbTx, op: OpId): boolean {
    return opLookup(tx, op) !== undefined;
  }

  private async begin(): Promise<RdbTx> {
    const tx = await this.rdb().begin(this.term);
    if (this.unusable) throw this.unusable;
    return tx;
  }

  private async runRecorded<T>(tx: RdbTx, op: OpId, work: (tx: RdbTx) => Promise<Written<T>>, fault: OpFault | undefined): Promise<T> {
    try {
      const { result, data = NOTHING, committed } = await work(tx);
      fault?.failIfWanted();
      opSave(tx, op, { status: 0, data }, this.host.hlc.get());
      await tx.commit();
      committed?.();
      return result;
    } catch (error) {
      tx.discard();
      await this.saveFailure(tx, op, error);
      throw error;
    }
  }

  /** Runs a changing operation alone, without a record of its outcome: done again, it takes effect again. */
  change<T>(work: (tx: RdbTx) => Promise<T>): Promise<T> {
    return this.lock.write(async () => {
      const tx = await this.begin();
      const result = await work(tx);
      await tx.commit();
      return result;
    });
  }

  /** Queues another map. What `committed` must do then is returned. DER_NOTSUPPORTED: see `admitMap`. */
  replaceMap(tx: RdbTx, map: PoolMap, op: MapOp, rebuild: RebuildRequest | undefined): () => void {
    const before = this.map;
    assert(map.version > before.version, 'a changed map has a newer version');
    admitMap(this, tx, map, op);
    storeMap(tx, map, before, () => this.containerStates(tx).some(({ unclean }) => unclean));
    for (const extension of this.extensions) extension.mapReplaced?.(tx, before, map);
    return () => {
      this.currentMap = map;
      this.inTerm?.mapChanged();
      for (const extension of this.extensions) extension.mapChanged?.({ op, before, map, rebuild });
    };
  }

  /** Gives the lead to another replica: DER_NOTLEADER for the caller, who goes there. DER_INVAL when there is none. */
  handOver(reason: string): never {
    if (this.serviceRanks().length < 2)
      throw new DaosError('INVAL', `pool ${this.uuid}: ${reason}, and there is no other replica to take over`);
    log.info(`pool ${this.uuid}: rank ${this.host.rank} is stepping down as leader: ${reason}`);
    this.rdb().resign(this.term);
    throw new DaosError('NOTLEADER', `pool ${this.uuid}: ${reason}`);
  }

  /** Closes, in all extensions, what was opened through the handles. */
  async closePoolHandles(tx: RdbTx, handles: ReadonlySet<Uuid>): Promise<void> {
    for (const extension of this.extensions) await extension.closePoolHandles(tx, handles);
  }

  ranksReturned(): void {
    for (const extension of this.extensions) extension.ranksReturned?.();
  }

  upgradeExtensions(tx: RdbTx): void {
    for (const extension of this.extensions) extension.upgrade?.(tx);
  }

  listContainers(tx: RdbTx): PoolContainer[] {
    return this.extensions.flatMap((extension) => extension.listContainers(tx));
  }

  number(tx: RdbTx, key: Uint8Array): number {
    return decodeU32(this.bytes(tx, key));
  }

  private bytes(tx: RdbTx, key: Uint8Array): Uint8Array {
    const value = tx.lookup(PATH_ROOT, key);
    if (!value) throw new DaosError('DF_INVAL', `metadata of pool ${this.uuid} lacks "${Buffer.from(key).toString().slice(0, -1)}"`);
    return value;
  }

  /** Failures that a resend may overcome are not kept. */
  private async saveFailure(tx: RdbTx, op: OpId, error: unknown): Promise<void> {
    if (!(error instanceof DaosError) || Retry.isServiceOpUndecided(error)) return;
    try {
      opSave(tx, op, { status: error.status, data: NOTHING }, this.host.hlc.get());
      await tx.commit();
    } catch (failure) {
      log.warn(`pool ${this.uuid}: cannot record the outcome of an operation: ${String(failure)}`);
    }
  }
}
