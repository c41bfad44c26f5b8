import { DaosError } from '@daos/common';

import type { RaftId } from './raft/types.js';

/** Identity of a replica: a rank that leaves and comes back is a new replica, by its generation. */
export interface RdbReplicaId {
  readonly rank: number;
  readonly generation: number;
}

/** The name of a replica in its Raft group: `rank.generation`. */
export function replicaIdToText({ rank, generation }: RdbReplicaId): RaftId {
  return `${rank}.${generation}`;
}

/** Inverse of `replicaIdToText`. DER_PROTO for other text. */
export function replicaIdOf(text: RaftId): RdbReplicaId {
  const [, rank, generation] = /^(\d{1,10})\.(\d{1,10})$/.exec(text) ?? [];
  if (rank === undefined || generation === undefined) throw new DaosError('PROTO', `"${text}" is not a valid RDB replica ID`);
  return { rank: Number(rank), generation: Number(generation) };
}

export function isSameReplica(a: RdbReplicaId, b: RdbReplicaId): boolean {
  return a.rank === b.rank && a.generation === b.generation;
}
