import type { Epoch } from '@daos/common';

import type { LeaseGrant } from '../../lease_rpc.js';
import { configurationOf } from './grantor.js';

export interface Tally {
  /** A majority has replied, whatever it said. */
  readonly isAnswered: boolean;
  readonly isGranted: boolean;
  /** Writes may be accepted under this map version and older ones. */
  readonly writable: number;
  readonly horizon: Epoch;
}

/**
 * What the replies to one renewal amount to, by rank. A majority counts only among replicas with the same Raft configuration: those that
 * were replaced can then form none. `serviceRanks` is the configuration that the requester knows.
 */
export function tally(replies: ReadonlyMap<number, LeaseGrant>, serviceRanks: readonly number[], mapVersion: number): Tally {
  const grants = [...replies.values()];
  const configurations = new Map(grants.map(({ replicas }) => [configurationOf(replicas), replicas.map(({ rank }) => rank)]));
  configurations.delete('');
  if (configurations.size === 0) configurations.set('unknown', [...serviceRanks]);
  let isAnswered = false;
  let isGranted = false;
  let writable = Math.max(0, ...grants.map((grant) => grant.writable));
  for (const [configuration, ranks] of configurations) {
    const majority = Math.floor(ranks.length / 2) + 1;
    const answers = ranks.flatMap((rank) => replies.get(rank) ?? []);
    const agreeing = answers.filter((reply) => configurationOf(reply.replicas) === configuration);
    const settled = agreeing.map((reply) => reply.settled).sort((a, b) => b - a);
    isAnswered ||= answers.length >= majority;
    isGranted ||= agreeing.filter((reply) => reply.isGranted).length >= majority;
    writable = Math.max(writable, settled[majority - 1] ?? 0);
  }
  const horizons = grants.filter((grant) => grant.isGranted && grant.mapVersion === mapVersion).map(({ horizon }) => horizon);
  return { isAnswered, isGranted, writable, horizon: horizons.reduce((a, b) => (a > b ? a : b), 0n) };
}
