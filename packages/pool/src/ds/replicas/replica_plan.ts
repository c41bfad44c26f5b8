import { ComponentStatus, ComponentType, type PoolMap } from '@daos/common';
import { assert } from '@daos/gurt';

/** Replicas of a service that goes on after so many have failed. */
export function replicaCountOf(redundancyFactor: number): number {
  return 2 * redundancyFactor + 1;
}

/** `mirror_services` of the server. */
export function mirrorsServices(): boolean {
  return process.env['DAOS_MIRROR_SERVICES'] === '1';
}

export interface ReplicaState {
  readonly map: PoolMap;
  /** Ranks that hold replicas now. */
  readonly replicas: readonly number[];
  /** A rank that is only drained keeps its replica; these do not. */
  readonly retired?: readonly number[];
  /** The leader: it leaves only when it must. */
  readonly self: number | undefined;
  /** As the redundancy factor asks for. */
  readonly count: number;
  /** Two ranks both get a replica: the service needs both, but can be restored from either. */
  readonly mirrors?: boolean;
  readonly isAlive: (rank: number) => boolean;
  /** Where to begin among equals, so that not all pools are led by the same ranks. */
  readonly seed: number;
}

export interface ReplicaPlan {
  readonly add: readonly number[];
  /** To be removed after the others were added. */
  readonly remove: readonly number[];
}

/**
 * Which ranks should hold replicas of a pool's service.
 *
 * - Ranks that left the pool hold none.
 * - As many as wanted, an odd number of them where there are fewer ranks: one more would only be one more to fail.
 * - A rank of the pool that is dead is replaced when another one can take its place, and else keeps its replica.
 * - They stand on as many nodes as there are: none has two more than another one that could have one.
 */
export function planReplicas(state: ReplicaState): ReplicaPlan {
  const { map, replicas, count, isAlive, retired = [] } = state;
  const members = map.ranks().filter((rank) => map.rankDomain(rank)?.status === ComponentStatus.UPIN && !retired.includes(rank));
  const layout = new ReplicaLayout(state, members.filter(isAlive));
  const possible = Math.min(count, members.length);
  const wanted = possible % 2 === 0 && !(state.mirrors && possible === 2) ? Math.max(0, possible - 1) : possible;
  while (layout.chosen.size > count && layout.dropOne());
  while (layout.chosen.size < wanted && layout.addOne());
  while (layout.balanceOne());
  assert(layout.chosen.size <= count, 'a service has no more replicas than its redundancy factor asks for');
  const dead = replicas.filter((rank) => members.includes(rank) && !isAlive(rank));
  const kept = dead.slice(0, Math.max(0, wanted - layout.chosen.size));
  // The quorum may need a retired rank that still runs to remove the dead ones.
  const goesLast = (rank: number): number => Number(retired.includes(rank) && isAlive(rank));
  return {
    add: [...layout.chosen].filter((rank) => !replicas.includes(rank)).sort((a, b) => a - b),
    remove: replicas.filter((rank) => !layout.chosen.has(rank) && !kept.includes(rank)).sort((a, b) => goesLast(a) - goesLast(b)),
  };
}

/** Live ranks that hold replicas, while the plan is made. */
class ReplicaLayout {
  readonly chosen: Set<number>;
  /** Candidates in the order in which equals are taken. */
  private readonly candidates: readonly number[];
  private readonly nodeOf = new Map<number, number>();

  constructor(
    private readonly state: ReplicaState,
    alive: readonly number[],
  ) {
    const { map, replicas, seed } = state;
    const start = alive.length === 0 ? 0 : seed % alive.length;
    this.candidates = [...alive.slice(start), ...alive.slice(0, start)];
    this.chosen = new Set(replicas.filter((rank) => alive.includes(rank)));
    for (const node of map.domainsOf(map.faultLevel(ComponentType.NODE)))
      for (const { rank } of map.targetsOf(node)) this.nodeOf.set(rank, node.position);
  }

  addOne(): boolean {
    const rank = this.emptiest();
    if (rank !== undefined) this.chosen.add(rank);
    return rank !== undefined;
  }

  dropOne(): boolean {
    const rank = this.fullest();
    return rank !== undefined && this.chosen.delete(rank);
  }

  /** Moves a replica from a crowded node to another one. */
  balanceOne(): boolean {
    const [from, to] = [this.fullest(), this.emptiest()];
    if (from === undefined || to === undefined || this.load(from) - this.load(to) < 2) return false;
    this.chosen.delete(from);
    this.chosen.add(to);
    return true;
  }

  /** A candidate on the node with the fewest replicas. */
  private emptiest(): number | undefined {
    const free = this.candidates.filter((rank) => !this.chosen.has(rank));
    return least(free, (rank) => this.load(rank));
  }

  /** A replica, not the leader's, on the node with the most. */
  private fullest(): number | undefined {
    const others = [...this.chosen].filter((rank) => rank !== this.state.self);
    return least(others, (rank) => -this.load(rank));
  }

  private load(rank: number): number {
    const node = this.nodeOf.get(rank);
    return [...this.chosen].filter((other) => this.nodeOf.get(other) === node).length;
  }
}

/** The first of those with the smallest value. */
function least(ranks: readonly number[], valueOf: (rank: number) => number): number | undefined {
  let best: { readonly rank: number; readonly value: number } | undefined;
  for (const rank of ranks) {
    const value = valueOf(rank);
    if (!best || value < best.value) best = { rank, value };
  }
  return best?.rank;
}
