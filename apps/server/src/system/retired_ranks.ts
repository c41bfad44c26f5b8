import type { MetricSource } from '@daos/gurt';
import type { JoinReq } from '@daos/proto/mgmt/svc';

import type { Member } from './member.js';
import { SystemOp, type SystemChange, type SystemState } from './system_state.js';

/** A retired rank is no member. An attribute with this prefix and its number holds the UUID of its storage and its server's address. */
const PREFIX = 'mgmt.retired_rank.';
/** Identifies the refusal in the reason for an engine's exit. */
export const RETIRED_REFUSAL = 'is retired, and its storage cannot join the system again';

export type RetiredRank = Pick<Member, 'rank' | 'uuid' | 'address'>;

export function retiredRanks({ attributes }: SystemState): RetiredRank[] {
  return [...attributes].flatMap(([key, value]) => {
    if (!key.startsWith(PREFIX)) return [];
    const [uuid = '', address = ''] = value.split(' ');
    return { rank: Number(key.slice(PREFIX.length)), uuid, address };
  });
}

export function isRetired({ attributes }: SystemState, rank: number): boolean {
  return attributes.has(PREFIX + rank);
}

export function noteRetired(ranks: readonly RetiredRank[]): SystemChange {
  return {
    op: SystemOp.UPDATE_ATTRIBUTES,
    attributes: Object.fromEntries(ranks.map(({ rank, uuid, address }) => [PREFIX + rank, `${uuid} ${address}`])),
  };
}

export function refuseRetiredStorage(state: SystemState, request: JoinReq): void {
  const retired = retiredRanks(state).find(({ rank, uuid }) => rank === request.rank || uuid === request.uuid.toLowerCase());
  if (!retired) return;
  throw new Error(
    `rank ${retired.rank} ${RETIRED_REFUSAL}: to add this engine as a new rank, give it empty storage, restart its server and run \`dmg storage format\``,
  );
}

/** Lets alerts tell a retired rank from one that is down. */
export function retiredMetrics(state: SystemState | undefined): MetricSource[] {
  return (state ? retiredRanks(state) : []).map(({ rank }) => ({
    labels: { rank },
    metrics: [{ path: 'retired', type: 'gauge', description: 'Always 1; the rank is retired', unit: '', value: 1 }],
  }));
}
