import type { PoolService } from '../service/pool_service.js';

/** Running ranks that are members of a pool service, but take no part in it. */
export interface IdleReplicas {
  /** The rank has lost the replica's database. */
  readonly missing: readonly number[];
  /** The database is there, but cannot be opened, or not yet. */
  readonly stopped: readonly number[];
}

export async function idleReplicas(service: PoolService): Promise<IdleReplicas> {
  const { host, uuid } = service;
  const ranks = service.serviceRanks().filter((rank) => rank !== host.rank && host.isMember(rank));
  const states = await Promise.all(ranks.map((rank) => host.replicaStatus(uuid, rank)));
  return { missing: ranks.filter((_, i) => states[i] === 'missing'), stopped: ranks.filter((_, i) => states[i] === 'stopped') };
}
