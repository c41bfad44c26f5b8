// The feature levels that a pool's engines support.
import { TAG_SYSTEM, type RpcCaller } from '@daos/cart';
import { isDaosError } from '@daos/common';
import { FEATURE_LEVEL, FeatureLevel, olderServerError, orEarlier } from '@daos/common/internal';

import { POOL_TGT_LEVEL } from '../../level_rpc.js';
import { POOL_TGT_BOUNDS } from '../../rpc.js';
import { BoundsState } from '../service/layout.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';
import { boundsState, storeBoundsState } from './record.js';

const TIMEOUT_MS = 10_000;
/** A client's first file waits for this, and is created without a bound if a rank is silent. */
const FIRST_FILE_TIMEOUT_MS = 2000;

/** A lower bound for an engine before 0.7.0, which shows only whether it has bounded arrays. */
export async function engineLevel(caller: RpcCaller, rank: number, timeoutMs: number = TIMEOUT_MS): Promise<number> {
  const to = { rank, tag: TAG_SYSTEM };
  const reported = await orEarlier(caller.call(to, POOL_TGT_LEVEL, {}, { timeoutMs }), () => undefined);
  if (reported) return reported.output.level;
  return (await orEarlier(caller.call(to, POOL_TGT_BOUNDS, {}, { timeoutMs }), () => undefined)) ? FeatureLevel.BOUNDS : FeatureLevel.BASE;
}

/** The highest level that the ranks and this engine support. */
export async function commonLevel(caller: RpcCaller, ranks: readonly number[], timeoutMs?: number): Promise<number> {
  return Math.min(FEATURE_LEVEL, ...(await Promise.all(ranks.map((rank) => engineLevel(caller, rank, timeoutMs)))));
}

/** DER_NOTSUPPORTED names the ranks below the level. */
export async function checkEngines({ host }: PoolService, ranks: readonly number[], level: FeatureLevel, action: string): Promise<void> {
  const levels = await Promise.all(ranks.map(async (rank) => host.engineLevel?.(rank)));
  const older = ranks.filter((_, i) => (levels[i] ?? level) < level);
  if (older.length > 0) throw olderServerError(level, action, `rank ${older.join(',')}`);
}

/** For ranks that join or return. An engine that does not know bounded arrays would let older clients write beyond their bounds. */
export async function checkJoining(service: PoolService, ranks: readonly number[]): Promise<void> {
  if ((await service.read(boundsState)) !== BoundsState.ON) return;
  await checkEngines(service, ranks, FeatureLevel.BOUNDS, `add targets to pool ${service.uuid}, which has bounded files`);
}

/**
 * Whether new files are bounded, for clients that know no level. If the pool was created without one, the first call checks its engines.
 * With one that is too old, the feature stays off until the pool is upgraded.
 */
export async function poolHasBounds({ caller }: PoolSystem, service: PoolService): Promise<boolean> {
  const state = await service.readCommitted(boundsState);
  if (state !== BoundsState.UNCHECKED) return state === BoundsState.ON;
  try {
    const hasBounds = (await commonLevel(caller, service.map.servingRanks(), FIRST_FILE_TIMEOUT_MS)) >= FeatureLevel.BOUNDS;
    await service.change(async (tx) => storeBoundsState(tx, hasBounds ? BoundsState.ON : BoundsState.OFF));
    return hasBounds;
  } catch (error) {
    if (!isDaosError(error)) throw error;
    return false;
  }
}
