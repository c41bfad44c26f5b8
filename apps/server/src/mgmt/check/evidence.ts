import { PoolMap, type Uuid } from '@daos/common';
import type { PoolClue, ReplicaClue, ServiceMetadata } from '@daos/mgmt/rpc';

import type { PoolRecord } from '../../system/pool_record.js';

/** Everything that the system stores about one pool. Detection is a pure function of this. */
export interface PoolEvidence {
  readonly uuid: Uuid;
  /** From the system database. */
  readonly record: PoolRecord | undefined;
  /** By rank, of the inspected ranks that have storage for the pool. */
  readonly clues: ReadonlyMap<number, PoolClue>;
  readonly inspectedRanks: readonly number[];
  /** Ranks that the administrator has given up. Any other rank that was not inspected has yet to join the system. */
  readonly excludedRanks: readonly number[];
  /** Ranks that were absent when the service was last restored; see `PoolRecord.fencedEngines`. */
  readonly fencedRanks: readonly number[];
  /** Labels of the other pools. */
  readonly takenLabels: readonly string[];
}

/** A pool service as its most recent replica describes it, which is a corrupt one only if no member is intact. */
export interface ServiceView {
  /** Rank of that replica. */
  readonly rank: number;
  readonly metadata: ServiceMetadata;
  /** The newest map that any replica or rank has. */
  readonly map: PoolMap;
  /** Ranks that should have a replica. */
  readonly members: readonly number[];
  /** Those of them that do. */
  readonly voters: readonly number[];
  /** Fenced ranks whose replica and pool map were disregarded. */
  readonly obsoleteRanks: readonly number[];
  /** The highest term that any rank has seen a leader in. */
  readonly knownTerm: number;
  /** It may lack committed changes: ranks have seen a newer map or leader, or it is of a minority and trails a corrupt replica. */
  readonly isOutdated: boolean;
}

/** Undefined when no replica has the pool's metadata. Fenced ranks count only when no other rank has it. */
export function serviceView({ clues, fencedRanks }: Pick<PoolEvidence, 'clues' | 'fencedRanks'>): ServiceView | undefined {
  return viewWithout(fencedRanks, clues) ?? viewWithout([], clues);
}

function viewWithout(obsoleteRanks: readonly number[], all: PoolEvidence['clues']): ServiceView | undefined {
  const clues = new Map([...all].filter(([rank]) => !obsoleteRanks.includes(rank)));
  const replicas = [...clues].flatMap(([rank, { replica }]) =>
    replica?.metadata ? [{ ...replica, rank, metadata: replica.metadata }] : [],
  );
  const isCorrupt = (rank: number): boolean => clues.get(rank)?.replicaDamage !== undefined;
  const [latest] = replicas.sort((a, b) => compareLogs(b, a) || Number(isCorrupt(a.rank)) - Number(isCorrupt(b.rank)) || a.rank - b.rank);
  if (!latest) return undefined;
  // The files of a replica that has left the service can be of any age.
  const isCandidate = (one: typeof latest): boolean =>
    one === latest || latest.members.some(({ rank, generation }) => rank === one.rank && generation === one.generation);
  const best = replicas.find((one) => isCandidate(one) && !isCorrupt(one.rank)) ?? latest;
  const known = [...clues.values()].flatMap((clue) => clue.known ?? []);
  const newest = known.reduce((map, other) => (other.map.version > map.version ? other.map : map), best.metadata.map);
  const knownTerm = Math.max(0, ...known.map(({ term }) => term));
  // An engine opens a corrupt replica only if the service has no other.
  const opens = (rank: number): boolean => !isCorrupt(rank) || best.members.length === 1;
  const present = best.members.filter(({ rank, generation }) => clues.get(rank)?.replica?.generation === generation && opens(rank));
  const trailsCorrupt = !isMajority(present, best.members) && compareLogs(latest, best) > 0;
  return {
    rank: best.rank,
    metadata: best.metadata,
    map: PoolMap.decode(newest.bytes, newest.version),
    members: best.members.map(({ rank }) => rank).sort((a, b) => a - b),
    voters: present.map(({ rank }) => rank),
    obsoleteRanks,
    knownTerm,
    isOutdated: newest.version > best.metadata.map.version || knownTerm > best.term || trailsCorrupt,
  };
}

/** Raft's order of logs (section 5.4.1 of the paper). */
function compareLogs(a: ReplicaClue, b: ReplicaClue): number {
  return a.lastTerm - b.lastTerm || a.lastIndex - b.lastIndex;
}

/** Whether the service can elect a leader that has every committed change. */
export function hasQuorum({ voters, members, isOutdated }: ServiceView): boolean {
  return isMajority(voters, members) && !isOutdated;
}

function isMajority(voters: readonly unknown[], members: readonly unknown[]): boolean {
  return 2 * voters.length > members.length;
}

/** Ranks with the files of a replica, readable or not. */
export function replicaRanks({ clues }: PoolEvidence): number[] {
  return [...clues].filter(([, clue]) => clue.replica !== undefined || clue.replicaDamage !== undefined).map(([rank]) => rank);
}

/** The size of the pool's shards; undefined when none can be opened. */
export function shardSize({ clues }: PoolEvidence): PoolClue['shards'][number]['size'] {
  return [...clues.values()].flatMap(({ shards }) => shards).find(({ size }) => size)?.size;
}
