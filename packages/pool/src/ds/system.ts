import { setMaxListeners } from 'node:events';

import { DaosError, PoolMap, isDaosError, isNoRoom, pause, type Uuid } from '@daos/common';
import { isServing } from '@daos/common/internal';
import { IvClassId, raiseRas, tlsKey, type IvWireClass, type Xstream } from '@daos/engine';
import { getLogger } from '@daos/gurt';
import { RdbReplica, RdbRouter, type StorageState } from '@daos/rdb';
import { RsvcRegistry } from '@daos/rsvc';
import type { VosPoolInfo } from '@daos/vos';

import { excludeOwnTargets } from './membership/own_targets.js';
import { LeaderSearch } from '../dc/leader_search.js';
import type { ServicePeer } from '../dc/service_call.js';
import { LEVEL_PROP } from '../level_rpc.js';
import type { PoolTgtCreateParams } from './api.js';
import { ChildOp } from './shard/child.js';
import { PeerWatch } from './faults/peer_watch.js';
import { rankWatchOf, type RankWatch } from './faults/rank_watch.js';
import { PoolIv } from './iv/pool_iv.js';
import { POOL_PROP_KEY, poolPropClass } from './iv/prop_class.js';
import { PoolLease } from './lease/pool_lease.js';
import { levelRefusal } from './level/record.js';
import { LocalCaller } from './local_caller.js';
import { poolEngineProps } from './ops/props.js';
import { closePoolMetrics, openSystemMetrics } from './shard/pool_metrics.js';
import { PoolService, type PoolServiceExtensionFactory } from './service/pool_service.js';
import { EngineServiceHost } from './service_host.js';
import type { TargetSpace } from './shard/space.js';
import { startReplica } from './replicas/start_replica.js';
import { PoolRestores } from './restore/restores.js';
import { isIoError, poolStartFailed } from './service/start_failure.js';
import { PoolStorage, type PoolMapRecord, type ShardPlace } from './shard/storage.js';
import { poolTargetProps } from './shard/target_props.js';

/** A pool on this engine, as its system xstream knows it. */
export interface DsPool {
  readonly uuid: Uuid;
  /** Undefined until the leader has handed it over. */
  readonly map: PoolMap | undefined;
  readonly record: PoolMapRecord | undefined;
  /** Variables that its engines share; their master is the leader of its service. */
  readonly iv: PoolIv;
  readonly lease: PoolLease;
}

/** A class of incast variables, as one pool has it. */
export type PoolIvClassFactory = (pool: Uuid) => IvWireClass;

const START_RETRY_MS = 2000;
const log = getLogger('pool');

/** All pools of this engine, their storage, and the services whose replicas are here. Lives in the system xstream. */
export class PoolSystem {
  readonly storage: PoolStorage;
  readonly caller: LocalCaller;
  readonly services: RsvcRegistry<PoolService>;
  /** Aborts when the engine stops. */
  readonly stopping = new AbortController();
  readonly peers: PeerWatch;
  readonly restores = new PoolRestores(this);
  /** The engine is about to stop. */
  isLeaving = false;
  private readonly pools = new Map<Uuid, DsPool>();
  private readonly extensions: PoolServiceExtensionFactory[] = [];
  /** Pools that are being made or removed. */
  private readonly changing = new Set<Uuid>();
  private isReplacingDevice = false;
  private readonly starting = new Set<Uuid>();
  /** Maps that are being taken over, by pool: the last one. */
  private readonly takenMaps = new Map<Uuid, Promise<void>>();
  /** How to reach the leaders of pools from here. */
  private readonly searches = new Map<Uuid, LeaderSearch>();
  /** By rank, the incarnation that was declared dead. The rank stays in the group if the system's `self_heal` lacks `exclude`. */
  private readonly deadIncarnations = new Map<number, bigint>();
  /** Pools whose start is being retried. Some of their targets may have started. */
  private readonly postponed = new Set<Uuid>();
  private readonly ivClasses: PoolIvClassFactory[] = [(pool) => this.propClass(pool)];

  constructor(readonly xs: Xstream) {
    // each question to a leader listens
    setMaxListeners(0, this.stopping.signal);
    const host = new EngineServiceHost(this);
    this.storage = new PoolStorage(xs.engine);
    this.caller = new LocalCaller(xs);
    this.peers = new PeerWatch(xs, this.stopping.signal);
    const router = new RdbRouter({ cart: xs.cart, handle: (rpc, handler) => xs.handle(rpc, handler) });
    this.services = new RsvcRegistry<PoolService>({
      name: (id) => `service of pool ${id}`,
      locate: (id) => this.storage.rdbPath(id),
      transport: {
        attach: (replica) => router.attach(replica),
        detach: (replica) => router.detach(replica),
        // A replica that may have forgotten its votes and entries neither votes nor acknowledges.
        send: (pool, from, to, message) => {
          if ((this.storageState(pool) ?? 'current') === 'current') router.send(pool, from, to, message);
        },
      },
      leader: (id, service) => new PoolService(id, host, () => service().rdb, this.extensions),
    });
    xs.group.onChange(() => {
      for (const { iv } of this.pools.values()) iv.refresh();
    });
    xs.group.onEvent((event) => {
      if (event.type === 'DEAD') this.deadIncarnations.set(event.rank, event.incarnation);
      else this.deadIncarnations.delete(event.rank);
      for (const leader of this.services.leaders()) leader.duties?.onRankEvent(event);
    });
  }

  /** Has every pool on this engine share another variable with its other engines. Call it in a module's `start`. */
  spread(factory: PoolIvClassFactory): void {
    this.ivClasses.push(factory);
  }

  /** Has every pool service on this engine carry another service. Call it in a module's `start`. */
  extend(factory: PoolServiceExtensionFactory): void {
    this.extensions.push(factory);
  }

  /** Whether the rank is in the group, and not known to be dead. */
  isAlive(rank: number): boolean {
    const { group } = this.xs;
    return group.has(rank) && group.incarnationOf(rank) > (this.deadIncarnations.get(rank) ?? -1n);
  }

  /** DER_NONEXIST when the pool is not on this engine. */
  lookup(pool: Uuid): DsPool {
    const known = this.pools.get(pool);
    if (!known) throw new DaosError('NONEXIST', `pool ${pool} is not on rank ${this.xs.engine.rank}`);
    return known;
  }

  /** The pool is open, and its service replica is not about to start. */
  hasStarted(pool: Uuid): boolean {
    return this.pools.has(pool) && !this.starting.has(pool);
  }

  /** Undefined when the pool is not on this engine. */
  storageState(pool: Uuid): StorageState | undefined {
    return this.pools.get(pool)?.lease.storage;
  }

  /** This engine's running replica of a pool's service. */
  replicaOf(pool: Uuid): RdbReplica | undefined {
    return this.services.find(pool)?.rdb;
  }

  watch(pool: Uuid): RankWatch {
    return rankWatchOf(this, pool);
  }

  /** Pools that are on this engine. */
  poolIds(): Uuid[] {
    return [...this.pools.keys()];
  }

  /** What the leader of a pool told last; undefined where the pool is not here, or has no service yet. */
  serviceRecord(pool: Uuid): PoolMapRecord | undefined {
    return this.pools.get(pool)?.record;
  }

  /** The service of a pool that is on this engine, as a server calls it. */
  peer(pool: Uuid): ServicePeer {
    if (this.postponed.has(pool) && !this.pools.has(pool)) {
      throw new DaosError('UNREACH', `pool ${pool} has not started on rank ${this.xs.engine.rank}, because of disk errors`);
    }
    const svcRanks = this.serviceRanks(pool);
    // A client can have the map that adds this rank before the rank has it, and retries after this error.
    if (svcRanks.length === 0 && !this.searches.has(pool))
      throw new DaosError('UNREACH', `rank ${this.xs.engine.rank} has not received the map of pool ${pool} yet`);
    let search = this.searches.get(pool);
    if (!search) this.searches.set(pool, (search = new LeaderSearch(svcRanks)));
    else search.add(svcRanks);
    // All known replicas may be gone before the record arrives that names their successors.
    const findRanks = async (): Promise<readonly number[]> => this.serviceRanks(pool);
    return { cart: this.caller, hlc: this.xs.hlc, pool, search: this.withLeader(pool, search), findRanks };
  }

  /** Makes a search begin at the leader that has sent the pool map. Another replica may hang, which costs the timeout of an RPC. */
  withLeader(pool: Uuid, search: LeaderSearch): LeaderSearch {
    const record = this.serviceRecord(pool);
    if (record && search.candidates.includes(record.leaderRank)) search.learn(record.leaderRank, record.term);
    return search;
  }

  /** Starts every pool found in the storage. The administrator hears of one that cannot be started; it is retried if the disk is the cause. */
  async setup(): Promise<void> {
    await this.storage.clean();
    for (const pool of await this.storage.list()) {
      try {
        await this.startStored(pool);
      } catch (error) {
        raiseRas(this.xs, poolStartFailed(pool, this.pools.has(pool) ? 'replica' : 'shards', error));
        if (!isDiskTrouble(error)) continue;
        await this.xs.onTargets(ChildOp.POSTPONE, pool);
        this.postponed.add(pool);
        void this.startLater(pool).finally(() => this.postponed.delete(pool));
      }
    }
  }

  private async startStored(pool: Uuid): Promise<void> {
    this.starting.add(pool);
    try {
      await this.startPool(pool);
      if (!(await this.restores.resume(pool))) await startReplica(this, pool);
    } finally {
      this.starting.delete(pool);
    }
  }

  private async startLater(pool: Uuid): Promise<void> {
    const { signal } = this.stopping;
    for (await pause(START_RETRY_MS, signal); !signal.aborted && this.storage.exists(pool); await pause(START_RETRY_MS, signal)) {
      try {
        await this.alone(pool, () => this.startStored(pool));
        log.info(`pool ${pool} has started after disk errors`);
        const withdrawn = this.storage.targets.filter((target) => this.storage.devices.isWithdrawn(target));
        return withdrawn.length > 0 ? await excludeOwnTargets(this, withdrawn, [pool]) : undefined;
      } catch (error) {
        if (!isDiskTrouble(error) && !isDaosError(error, 'AGAIN')) return log.error(`cannot start pool ${pool}: ${String(error)}`);
      }
    }
  }

  async cleanup(): Promise<void> {
    this.stopping.abort();
    await Promise.all(this.poolIds().map((pool) => this.restores.stop(pool)));
    await Promise.all([...this.pools.values()].map(({ lease }) => lease.stop()));
    // The targets close their shards themselves.
    await this.services.stopAll();
    await Promise.all([...this.pools.values()].map(({ iv }) => iv.stop()));
  }

  /** Makes the pool's shards on all working targets; a complete pool is left as it is. DER_AGAIN while it is made or removed. */
  async createTargets({ poolUuid: pool, scmBytesPerTarget, nvmeBytesPerTarget }: PoolTgtCreateParams): Promise<void> {
    await this.alone(pool, async () => {
      if (this.storage.exists(pool)) {
        await this.startPool(pool);
        return;
      }
      const { targetCount } = this.xs.engine;
      try {
        await this.storage.begin(pool, scmBytesPerTarget * targetCount, nvmeBytesPerTarget * targetCount);
        const places = this.places((target) => this.storage.newbornShard(pool, target));
        const sizes = { scmBytes: scmBytesPerTarget, nvmeBytes: nvmeBytesPerTarget };
        await this.xs.onTargets(ChildOp.CREATE, { pool, places, ...sizes }, this.storage.workingTargets);
        await this.storage.publish(pool);
        await this.startPool(pool, true);
      } catch (error) {
        await this.removePool(pool);
        throw error;
      }
    });
  }

  /** Raises the pool's shards on all working targets to at least these sizes. DER_NONEXIST, DER_INVAL, DER_AGAIN while it is created or destroyed. */
  async growTargets({ poolUuid: pool, scmBytesPerTarget: scmBytes, nvmeBytesPerTarget: nvmeBytes }: PoolTgtCreateParams): Promise<void> {
    await this.alone(pool, async () => {
      this.lookup(pool);
      await this.xs.onTargets(ChildOp.GROW, { pool, scmBytes, nvmeBytes }, this.storage.workingTargets);
    });
  }

  /** Stops the pool and its replica here and frees its space. Nothing there is success. */
  async destroyTargets(pool: Uuid): Promise<void> {
    await this.alone(pool, async () => {
      await this.restores.stop(pool);
      await this.services.stop(pool);
      await this.removePool(pool);
    });
  }

  /**
   * Takes the map that the leader hands over; an older one changes nothing. One after the other: a leader and the one before, or
   * one that was too slow for the first try, may be at it at the same time.
   */
  async updateMap(pool: Uuid, record: PoolMapRecord): Promise<void> {
    const before = this.takenMaps.get(pool) ?? Promise.resolve();
    const taken = before.catch(() => undefined).then(() => this.takeMap(pool, record));
    this.takenMaps.set(pool, taken);
    try {
      await taken;
    } finally {
      if (this.takenMaps.get(pool) === taken) this.takenMaps.delete(pool);
    }
  }

  private async takeMap(pool: Uuid, record: PoolMapRecord): Promise<void> {
    const known = this.lookup(pool);
    if (known.record && (record.mapVersion < known.record.mapVersion || record.term < known.record.term)) return;
    const map = PoolMap.decode(record.map, record.mapVersion);
    await this.storage.writeMap(pool, record);
    // it may have been destroyed meanwhile
    if (this.pools.get(pool)?.iv !== known.iv) return;
    this.pools.set(pool, { ...known, map, record });
    this.searches.delete(pool);
    known.iv.update({ ...record, map });
    await this.xs.onTargets(ChildOp.MAP_VERSION, { pool, mapVersion: record.mapVersion, novelty: map.novelty });
    known.lease.mapAdopted(record.mapVersion);
    if (!known.record) this.fetchProps(pool, known.iv);
  }

  /** Space of the pool on this engine's targets. */
  async querySpace(pool: Uuid): Promise<TargetSpace[]> {
    return (await this.queryShards(pool)).flatMap((shard, target) => (shard ? [{ target, scm: shard.scm, nvme: shard.nvme }] : []));
  }

  /** The pool's shards on this engine, by target index. Undefined for a withdrawn target. */
  async queryShards(pool: Uuid): Promise<readonly (VosPoolInfo | undefined)[]> {
    this.lookup(pool);
    const { targets, workingTargets: asked } = this.storage;
    const shards = await this.xs.onTargets<Uuid, VosPoolInfo>(ChildOp.QUERY, pool, asked);
    return targets.map((target) => shards[asked.indexOf(target)]);
  }

  /** The targets that take part in a pool's work: all but those that are withdrawn and do not serve it. */
  targetsOf(pool: Uuid): number[] {
    const { targets, devices } = this.storage;
    const map = this.pools.get(pool)?.map;
    return targets.filter((target) => !devices.isWithdrawn(target) || isServing(map?.targetOf(this.xs.engine.rank, target)));
  }

  /** As the leader told; before it did, a replica here is the place to ask. */
  private serviceRanks(pool: Uuid): readonly number[] {
    const { record } = this.lookup(pool);
    if (record) return record.svcRanks;
    return RdbReplica.exists(this.storage.rdbPath(pool)) ? [this.xs.engine.rank] : [];
  }

  private async startPool(pool: Uuid, isNew = false): Promise<void> {
    if (this.pools.has(pool)) return;
    const record = await this.storage.readMap(pool);
    await this.storage.reserveMap(pool);
    const lease = await PoolLease.open(this, pool, isNew);
    const places = this.places((target) => this.storage.shard(pool, target));
    const withdrawn = this.storage.targets.filter((target) => this.storage.devices.isWithdrawn(target));
    await this.xs.onTargets(ChildOp.SUSPEND, pool, withdrawn);
    const map = record && PoolMap.decode(record.map, record.mapVersion);
    await this.xs.onTargets(ChildOp.START, { pool, places, mapVersion: map?.version ?? 0, novelty: map?.novelty });
    const iv = new PoolIv(
      this.xs,
      pool,
      this.ivClasses.map((make) => make(pool)),
    );
    this.pools.set(pool, { uuid: pool, map, record, iv, lease });
    lease.start(record?.mapVersion ?? 0);
    openSystemMetrics(pool);
    if (!map) return;
    iv.update({ ...record, map });
    this.fetchProps(pool, iv);
  }

  /** Properties come when they change; an engine that is new here asks for them. Until then targets have defaults. */
  private fetchProps(pool: Uuid, { namespace }: PoolIv): void {
    namespace.fetch(IvClassId.POOL_PROP, POOL_PROP_KEY, { retry: true }).catch((error: unknown) => {
      if (!namespace.isStopping) log.warn(`cannot fetch the properties of pool ${pool}: ${String(error)}`);
    });
  }

  private propClass(pool: Uuid): IvWireClass {
    return poolPropClass(
      () => this.services.lookup(pool).serve(poolEngineProps),
      async (props) => {
        const refusal = levelRefusal(pool, Number(props.find(({ number }) => number === LEVEL_PROP)?.value ?? 0));
        // Not awaited: stopping the pool waits for this delivery.
        if (refusal !== undefined) void this.refusePool(pool, refusal);
        else await this.xs.onTargets(ChildOp.PROPS, { pool, props: poolTargetProps(props) });
      },
    );
  }

  /** Stops serving a pool that is too new for this engine, and keeps its storage. */
  private async refusePool(pool: Uuid, reason: string): Promise<void> {
    try {
      await this.alone(pool, async () => {
        raiseRas(this.xs, poolStartFailed(pool, 'shards', new DaosError('DF_INCOMPT', reason)));
        await this.services.stop(pool);
        await this.stopPool(pool);
      });
    } catch (error) {
      log.error(`${reason}; cannot stop the pool: ${String(error)}`);
    }
  }

  private async stopPool(pool: Uuid): Promise<void> {
    const known = this.pools.get(pool);
    this.pools.delete(pool);
    await Promise.all([known?.lease.stop(), known?.iv.stop()]);
    this.searches.delete(pool);
    closePoolMetrics(pool);
    await this.xs.onTargets(ChildOp.STOP, pool);
  }

  private async removePool(pool: Uuid): Promise<void> {
    await this.stopPool(pool);
    if (this.storage.exists(pool)) await this.storage.remove(pool);
    else await this.storage.abandon(pool);
  }

  private places(of: (target: number) => ShardPlace): ShardPlace[] {
    return Array.from({ length: this.xs.engine.targetCount }, (_, target) => of(target));
  }

  /** Runs a step of a device's replacement while nothing changes any pool's storage on this engine. DER_AGAIN when something does. */
  async withoutPoolChanges<T>(work: () => Promise<T>): Promise<T> {
    const [pool] = this.changing;
    if (pool !== undefined) throw new DaosError('AGAIN', `pool ${pool} is being created, resized or destroyed: try again`);
    this.isReplacingDevice = true;
    try {
      return await work();
    } finally {
      this.isReplacingDevice = false;
    }
  }

  /** Runs `work` while nothing else changes the pool's storage on this engine. DER_AGAIN when something does. */
  async alone(pool: Uuid, work: () => Promise<void>): Promise<void> {
    if (this.changing.has(pool)) throw new DaosError('AGAIN', `pool ${pool} is being created, resized or destroyed`);
    if (this.isReplacingDevice) throw new DaosError('AGAIN', `a device of rank ${this.xs.engine.rank} is being replaced: try again`);
    this.changing.add(pool);
    try {
      await work();
    } finally {
      this.changing.delete(pool);
    }
  }
}

function isDiskTrouble(error: unknown): boolean {
  return isIoError(error) || isNoRoom(error);
}

export const POOL_SYSTEM = tlsKey<PoolSystem>('pool.system');

/** A pool on this engine, in the system xstream. DER_NONEXIST when it is not here. */
export function dsPoolLookup(xs: Xstream, pool: Uuid): DsPool {
  return xs.tls(POOL_SYSTEM).lookup(pool);
}
