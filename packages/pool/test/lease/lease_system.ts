import { ComponentStatus, DaosError, MapOp, poolMapBuild, poolMapUpdate, type PoolMap } from '@daos/common';
import { StorageHistory, type Marks } from '@daos/rdb';
import { SimRpc, type SimProcess, type SimRpcMessage, type Simulation } from '@daos/simulation';

import { LeaseGrantor } from '../../src/ds/lease/grantor.js';
import { LeaseHolder } from '../../src/ds/lease/lease_holder.js';
import { NO_LEASE, type LeaseState } from '../../src/ds/lease/target_lease.js';
import { LEASE_MS } from '../../src/ds/lease/terms.js';
import type { LeaseGrant, LeaseRenewal, RankReport } from '../../src/lease_rpc.js';

export type Packet = SimRpcMessage<LeaseRenewal & { rank: number }, LeaseGrant>;

export const QUIET: RankReport = { isLeaving: false, isRolledBack: false, unreachable: [], slowWriteSeconds: 0, doubtCount: 0, doubts: [] };
const REPLICAS = [0, 1, 2].map((rank) => ({ rank, generation: 1 }));
const SESSION_MS = 2000;

/** An engine with the real holder and grantor. Its map and its marks are durable. */
export class SimRank {
  readonly process: SimProcess<Packet>;
  marks: Marks = { own: 0n, peers: new Map() };
  state: LeaseState = NO_LEASE;
  history!: StorageHistory;
  private holder: LeaseHolder | undefined;

  constructor(
    private readonly system: LeaseSystem,
    readonly rank: number,
    public map: PoolMap,
  ) {
    this.process = system.simulation.process(`r${rank}`, (process) => this.boot(process));
  }

  /** With the 2 s for which a client may trust what the rank has granted. */
  mayServe(marginMs = SESSION_MS): boolean {
    return this.process.isUp && this.state.untilMs > 0 && this.process.clock.monotonicMs() < this.state.untilMs + marginMs;
  }

  learn(map: PoolMap): void {
    if (!this.process.isUp || map.version <= this.map.version) return;
    this.map = map;
    void this.holder?.renew();
  }

  private boot(process: SimProcess<Packet>): void {
    const { system, rank } = this;
    const { clock } = process;
    const grantor = new LeaseGrantor();
    const write = async ({ own, peers }: Marks) => void (this.marks = { own, peers: new Map(peers) });
    const history = new StorageHistory({ write }, this.marks, () => BigInt(Math.ceil(system.simulation.nowMs) + 1));
    this.history = history;
    this.state = NO_LEASE;
    const rpc = new SimRpc<LeaseRenewal & { rank: number }, LeaseGrant>(process, async (_from, renewal) => {
      const view = { map: this.map, replicas: REPLICAS, isCurrent: history.state === 'current', nowMs: clock.monotonicMs() };
      const witnessed = renewal.rank === rank ? 0n : history.witness(renewal.rank, renewal.mark);
      return { ...grantor.renew(renewal.rank, renewal, view), witnessed };
    });
    Object.assign(rpc, { nextId: process.incarnation * 2 ** 32 });
    this.holder = new LeaseHolder({
      clock,
      history,
      mark: () => history.advance(),
      wallMs: () => 0,
      peers: () => ({ replicas: REPLICAS.map((replica) => replica.rank), witnesses: [] }),
      status: () => ({ mapVersion: this.map.version, oldestOpen: 0n, report: QUIET }),
      send: async (to, renewal, wantsMap) => {
        system.renewals++;
        const peer = system.ranks[to];
        if (!peer) throw new DaosError('OOG', 'not started yet');
        const grant = await rpc.call(peer.process, { ...renewal, rank }, clock.monotonicMs() + LEASE_MS / 2);
        if (wantsMap) this.learn(system.maps[grant.mapVersion - 1]!);
        return grant;
      },
      rolledBack: () => void history.rolledBack(),
      publish: (state) => {
        this.state = state;
        system.published(this);
      },
    });
    clock.setTimer(0, () => void this.holder?.renew());
  }
}

/** Ranks 0 to 2 have the replicas of the pool service. */
export class LeaseSystem {
  readonly ranks: SimRank[] = [];
  readonly maps: PoolMap[];
  renewals = 0;
  violation: string | undefined;
  /** The newest map under which some rank has accepted writes. */
  writable = 0;

  constructor(
    readonly simulation: Simulation<Packet>,
    count: number,
  ) {
    const map = poolMapBuild({ ranks: Array.from({ length: count }, (_, rank) => rank), targetsPerRank: 1 });
    this.maps = [map];
    for (let rank = 0; rank < count; rank++) this.ranks.push(new SimRank(this, rank, map));
  }

  /** Excludes a rank, or takes it back. Only the ranks in `told` get the map from the leader. */
  toggle(rank: number, told: readonly number[]): void {
    const last = this.maps.at(-1)!;
    const excluded = poolMapUpdate(last, MapOp.EXCLUDE, [rank]).map;
    const map = excluded === last ? poolMapUpdate(last, MapOp.REINT, [rank]).map : excluded;
    while (this.maps.length < map.version) this.maps.push(map);
    for (const one of told) this.ranks[one]!.learn(map);
  }

  /** The invariant: while writes are accepted under a map, nobody serves with an older one. */
  published(rank: SimRank): void {
    const isNewer = rank.state.writable > this.writable;
    if (isNewer) this.writable = rank.state.writable;
    const isIn = ({ map, rank }: SimRank): boolean => map.targetById(rank)?.status !== ComponentStatus.DOWN;
    const stale = (isNewer ? this.ranks : [rank]).find((one) => one.mayServe() && isIn(one) && one.map.version < this.writable);
    if (stale) this.violation ??= `rank ${stale.rank} serves map ${stale.map.version}, while map ${this.writable} is written`;
  }
}
