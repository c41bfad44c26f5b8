import type { RankEvent } from '@daos/cart';
import { isUnreachable, retrying } from '@daos/common';
import { MapDistributor } from '@daos/rsvc';

import { FailureWatch } from '../faults/failure_watch.js';
import { AutoReintegration } from '../membership/auto_reintegration.js';
import { SelfHeal } from '../membership/self_heal.js';
import { poolEngineProps } from '../ops/props.js';
import { MapSender } from './map_sender.js';
import type { PoolService } from './pool_service.js';
import { ReplicaUpkeep } from '../replicas/upkeep.js';
import type { PoolMapRecord } from '../shard/storage.js';

/** A rank that has just joined may not be in this engine's group yet. */
const SEND_MAP_RETRY = { pauses: { nextMs: () => 250 }, timeoutMs: 10_000, mayPass: isUnreachable };

/** What the leader of a pool's service does beside answering requests, for as long as it leads in one term. */
export class LeaderDuties {
  readonly upkeep: ReplicaUpkeep;
  readonly reintegration: AutoReintegration;
  readonly failures: FailureWatch | undefined;
  private readonly selfHeal: SelfHeal;
  private readonly sender: MapSender;
  private readonly distributor = new MapDistributor(() => this.distributeMap());
  private readonly stopped = new AbortController();
  /** Ends the wait for the ranks that have not stored the previous map. */
  private supersede: (() => void) | undefined;

  constructor(
    private readonly service: PoolService,
    private readonly term: number,
  ) {
    this.sender = new MapSender(service.host, service.uuid);
    this.selfHeal = new SelfHeal(service);
    this.upkeep = new ReplicaUpkeep(service, term);
    this.reintegration = new AutoReintegration(service);
    const watch = service.host.watch?.(service.uuid);
    this.failures = watch && new FailureWatch(service, watch);
  }

  start(): void {
    this.distributor.request();
    this.selfHeal.start();
    this.reintegration.start();
    this.failures?.start();
    this.upkeep.request();
  }

  async stop(): Promise<void> {
    this.stopped.abort();
    this.reintegration.stop();
    this.failures?.stop();
    await Promise.all([this.distributor.stop(), this.selfHeal.stop(), this.upkeep.stop()]);
  }

  /** No rank came or went lately. */
  get isQuiet(): boolean {
    return this.selfHeal.isQuiet;
  }

  onRankEvent(event: RankEvent): void {
    this.selfHeal.onEvent(event);
    if (event.type !== 'ALIVE') return;
    if (event.source === 'GRPMOD') this.failures?.restarted(event.rank);
    this.reintegration.request();
  }

  /** Ranks have come back: they may have missed a map, or hold a replica that was replaced, or other things that are gone. */
  onReturn(ranks: readonly number[]): void {
    this.announceMap();
    for (const rank of ranks) this.upkeep.cameBack(rank);
    this.service.ranksReturned();
  }

  /** Hands the map to all ranks, also again: some may have missed it. */
  announceMap(): void {
    this.distributor.request();
  }

  /** Resolves when one rank has the present map. */
  sendMap(rank: number): Promise<void> {
    const { host, uuid } = this.service;
    const { signal } = this.stopped;
    return retrying({ ...SEND_MAP_RETRY, signal }, () => host.pushMap(uuid, rank, this.mapRecord(), signal));
  }

  /** The pool has other members, or they have other states. */
  mapChanged(): void {
    this.supersede?.();
    this.announceMap();
    this.selfHeal.resume();
    this.reintegration.request();
    this.upkeep.request();
  }

  /** The policies of the pool or of the system are others: what they held back is tried again. */
  policyChanged(): void {
    this.selfHeal.resume();
    this.upkeep.request();
    this.service.policyChanged();
  }

  /** Has all ranks know the properties that concern them, by and by. */
  async spreadProps(): Promise<void> {
    const { host, uuid } = this.service;
    host.spreadProps(uuid, await poolEngineProps(this.service));
  }

  private mapRecord(): PoolMapRecord {
    const { map, host } = this.service;
    return { mapVersion: map.version, map: map.encode(), term: this.term, leaderRank: host.rank, svcRanks: this.service.serviceRanks() };
  }

  private async distributeMap(): Promise<number> {
    const { map } = this.service;
    // The next map may exclude the rank that this one waits for, and writes stall until the others have it.
    const superseded = new Promise<[]>((resolve) => (this.supersede = () => resolve([])));
    const told = await Promise.race([this.sender.send(map, this.mapRecord(), this.stopped.signal), superseded]);
    // with every map: a rank that returns or joins has missed the properties, and needs the map to receive them
    await this.spreadProps();
    for (const result of told) if (result.status === 'rejected') throw result.reason;
    return map.version;
  }
}
