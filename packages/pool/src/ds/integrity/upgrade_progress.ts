import { TAG_SYSTEM } from '@daos/cart';
import { isDaosError, type Uuid } from '@daos/common';
import { isServing } from '@daos/common/internal';
import type { Xstream } from '@daos/engine';

import { POOL_TGT_UPGRADE_PROGRESS, POOL_UPGRADE_PROGRESS } from '../../membership_rpc.js';
import type { PoolSvcTarget } from '../api.js';
import type { PoolService } from '../service/pool_service.js';
import { svcCall } from '../svc_call.js';
import type { PoolSystem } from '../system.js';

export const SHARD_PROGRESS = 'pool.shardUpgradeProgress';
/** No longer than the query of the space, beside which it runs. */
const CALL_TIMEOUT_MS = 10_000;

/** See POOL_UPGRADE_PROGRESS. */
export interface UpgradeProgress {
  readonly outdated: number;
  readonly upgrading: number;
}

/** Whether the shards of a pool need `dmg pool upgrade`, or are still working on it. Empty if neither is known to be the case. */
export async function dsPoolSvcUpgradeState(xs: Xstream, pool: PoolSvcTarget): Promise<'needed' | 'running' | ''> {
  try {
    const { outdated, upgrading } = await svcCall(xs, pool, POOL_UPGRADE_PROGRESS, {});
    if (outdated > 0) return 'needed';
    return upgrading > 0 ? 'running' : '';
  } catch (error) {
    if (isDaosError(error, 'UNREG')) return '';
    throw error;
  }
}

export function poolUpgradeProgress({ caller }: PoolSystem, { uuid: pool, map, host }: PoolService): Promise<UpgradeProgress> {
  const ofRank = async (rank: number): Promise<UpgradeProgress> => {
    const targets = map.targetsOfRank(rank).flatMap((target) => (isServing(target) ? [target.index] : []));
    return (await caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_UPGRADE_PROGRESS, { pool, targets }, { timeoutMs: CALL_TIMEOUT_MS }))
      .output;
  };
  const ranks = map.servingRanks().filter((rank) => host.isMember(rank));
  return sumOf(ranks.map(ofRank));
}

export function serveUpgradeProgress({ caller, xs }: PoolSystem): void {
  caller.handle(POOL_TGT_UPGRADE_PROGRESS, async ({ input: { pool, targets } }) => ({
    output: await sumOf(targets.map((target) => xs.onTarget<Uuid, UpgradeProgress>(target, SHARD_PROGRESS, pool))),
  }));
}

/** Of those that reply: a failed target, or an engine before 0.7.0, must not fail a query of the pool. */
async function sumOf(replies: readonly Promise<UpgradeProgress>[]): Promise<UpgradeProgress> {
  const sum = { outdated: 0, upgrading: 0 };
  for (const reply of await Promise.allSettled(replies)) {
    if (reply.status === 'rejected') continue;
    sum.outdated += reply.value.outdated;
    sum.upgrading += reply.value.upgrading;
  }
  return sum;
}
