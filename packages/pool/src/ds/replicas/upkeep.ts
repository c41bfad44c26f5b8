import { ComponentStatus, DaosError, PoolProp, isDaosError, isUnreachable, pause, retrying } from '@daos/common';
import { Backoff, getLogger } from '@daos/gurt';
import { isSameReplica, type RdbReplicaId } from '@daos/rdb';

import { rebuildHoldMs } from '../membership/rebuild_hold.js';
import { poolRetiredRanks } from '../membership/retirement.js';
import { poolGetProps } from '../ops/props.js';
import type { PoolService } from '../service/pool_service.js';
import { idleReplicas } from './idle_replicas.js';
import { mirrorsServices, planReplicas, replicaCountOf } from './replica_plan.js';

const PAUSE_MS = 3000;
const BACKOFF = { zeros: 0, firstMs: 2000, factor: 2, maxMs: 8000 };
const TRIES_MAX = 4;
/** Newer than that of any replica. */
const ANY_GENERATION = 0xffff_ffff;
const log = getLogger('pool');

/**
 * Keeps the replicas of a pool's service as many as its redundancy factor wants, on ranks that live and belong to the pool
 * (`planReplicas`). Runs on the leader, one round at a time: what asks for another one meanwhile makes one more. A rank that
 * comes back after its replica was replaced is told to remove it.
 */
export class ReplicaUpkeep {
  private isWanted = false;
  private running: Promise<void> | undefined;
  private readonly stopped = new AbortController();
  private readonly returned = new Set<number>();
  /** The management service knows where the replicas are. */
  private isTold = false;

  constructor(
    private readonly service: PoolService,
    private readonly term: number,
  ) {}

  /** Something has changed that may call for other replicas. */
  request(): void {
    this.isWanted = true;
    if (!this.stopped.signal.aborted) this.running ??= this.run().finally(() => (this.running = undefined));
  }

  /** A rank is back. */
  cameBack(rank: number): void {
    this.returned.add(rank);
    this.request();
  }

  async stop(): Promise<void> {
    this.stopped.abort();
    await this.running;
  }

  /** Adds replicas on ranks, in order; returns those that failed. DER_BUSY while replicas are being changed. */
  add(ranks: readonly number[]): Promise<number[]> {
    return this.alone(ranks, (rank) => this.addOne(rank));
  }

  /** Removes the replicas of ranks, in order; returns those that failed. DER_NONEXIST for a rank without one. */
  remove(ranks: readonly number[]): Promise<number[]> {
    for (const rank of ranks) this.replicaOf(rank);
    return this.alone(ranks, (rank) => this.removeOne(rank));
  }

  private async alone(ranks: readonly number[], change: (rank: number) => Promise<void>): Promise<number[]> {
    if (this.running) throw new DaosError('BUSY', `pool ${this.service.uuid}: its replicas are being changed`);
    const failed: number[] = [];
    const work = async () => {
      for (const rank of ranks) {
        try {
          await change(rank);
        } catch (error) {
          log.warn(`pool ${this.service.uuid}: cannot change the service replica on rank ${rank}: ${String(error)}`);
          failed.push(rank);
        }
      }
      this.service.duties?.announceMap();
      this.tell();
    };
    this.running = work().finally(() => (this.running = undefined));
    await this.running;
    return failed;
  }

  private async run(): Promise<void> {
    const { signal } = this.stopped;
    while (this.isWanted && !signal.aborted) {
      this.isWanted = false;
      // who just went may come back, and others may go
      if (this.service.duties?.isQuiet !== false && (await this.round())) continue;
      this.isWanted = true;
      await pause(PAUSE_MS, signal);
    }
  }

  /** False when it is to be tried again. */
  private async round(): Promise<boolean> {
    try {
      const isChanged = await this.change();
      if (isChanged === undefined) return false;
      if (isChanged) this.service.duties?.announceMap();
      if (isChanged || !this.isTold) this.tell();
      return true;
    } catch (error) {
      if (this.stopped.signal.aborted || isDaosError(error, 'NOTLEADER', 'CANCELED')) return true;
      log.warn(`pool ${this.service.uuid}: cannot reconfigure the service replicas: ${String(error)}`);
      return false;
    }
  }

  /** Undefined while a rank with a replica is expected back. */
  private async change(): Promise<boolean | undefined> {
    const { service } = this;
    const [prop] = await poolGetProps(service, [PoolProp.SVC_REDUN_FAC]);
    // A rank that has lost its storage can be back before the service has noticed its absence. It must not count as a voter.
    const { missing } = await idleReplicas(service);
    for (const rank of missing) await this.removeOne(rank);
    if (missing.length === 0 && (await this.isReplicaExpected())) return undefined;
    const retired = await service.read(poolRetiredRanks);
    const { add, remove } = planReplicas({
      map: service.map,
      replicas: service.serviceRanks(),
      retired,
      self: service.host.rank,
      count: replicaCountOf(Number(prop?.value)),
      mirrors: mirrorsServices(),
      isAlive: (rank) => service.host.isMember(rank),
      seed: Number.parseInt(service.uuid.slice(0, 8), 16),
    });
    for (const rank of add) await this.addOne(rank);
    for (const rank of remove) await this.removeOne(rank);
    await this.clearReturned();
    return missing.length + add.length + remove.length > 0;
  }

  private async isReplicaExpected(): Promise<boolean> {
    const { service } = this;
    const awaited = ComponentStatus.UP | ((await service.read(rebuildHoldMs)) > 0 ? ComponentStatus.DOWN : 0);
    // A leader that is out itself needs other replicas, to which it can hand over.
    const replicas = service.serviceRanks().filter((rank) => rank !== service.host.rank);
    const isOut = (rank: number): boolean => service.map.rankDomain(rank)?.status !== ComponentStatus.UPIN;
    return service.map.targetsByStatus(awaited).some(({ rank }) => replicas.includes(rank) && isOut(rank));
  }

  private async addOne(rank: number): Promise<void> {
    const { service, term } = this;
    const { database, host, uuid } = service;
    if (service.serviceRanks().includes(rank)) return;
    const [id] = await database.newReplicaIds([rank], term);
    if (!id) throw new DaosError('MISC', `no generation for a replica on rank ${rank}`);
    const { capacityBytes } = database.info();
    const start = { replicas: [], callerTerm: term, capacityBytes, signal: this.stopped.signal };
    await this.persisting(() => host.createReplica(uuid, id, start));
    const { error } = await database.modifyReplicas('add', [id]);
    if (error) {
      const isIn = database.replicas().some((replica) => isSameReplica(replica, id));
      if (!isIn) await host.destroyReplica(uuid, id, term).catch(() => undefined);
      throw error;
    }
    log.info(`pool ${uuid}: rank ${rank} now holds a service replica`);
  }

  private async removeOne(rank: number): Promise<void> {
    const { database, host, uuid } = this.service;
    const id = this.replicaOf(rank);
    const { error } = await database.modifyReplicas('remove', [id]);
    if (error) throw error;
    log.info(`pool ${uuid}: rank ${rank} no longer holds a service replica`);
    // one that cannot be reached hears of it when it is back
    const gone = host.destroyReplica(uuid, id, this.term).catch(() => undefined);
    // this one steps down first, and for that it waits for what runs here
    if (rank !== host.rank) await gone;
  }

  /** Ranks that were away may still have a replica that was replaced. */
  private async clearReturned(): Promise<void> {
    const { host, uuid } = this.service;
    for (const rank of this.returned) {
      this.returned.delete(rank);
      if (this.service.serviceRanks().includes(rank) || !host.isMember(rank)) continue;
      await host.destroyReplica(uuid, { rank, generation: ANY_GENERATION }, this.term);
    }
  }

  private replicaOf(rank: number): RdbReplicaId {
    const id = this.service.database.replicas().find((replica) => replica.rank === rank);
    if (!id) throw new DaosError('NONEXIST', `rank ${rank} holds no replica of the service of pool ${this.service.uuid}`);
    return id;
  }

  /** The management service learns by an event where the replicas are, engines with the map. */
  private tell(): void {
    const { service } = this;
    this.isTold = true;
    service.host.tellReplicas(service.uuid, service.serviceRanks(), this.term);
  }

  /** A new member may be a few seconds behind the others with its group, or just be starting. */
  private persisting<T>(call: () => Promise<T>): Promise<T> {
    const { signal } = this.stopped;
    return retrying({ pauses: new Backoff(BACKOFF), triesMax: TRIES_MAX, mayPass: isUnreachable, signal }, call);
  }
}
