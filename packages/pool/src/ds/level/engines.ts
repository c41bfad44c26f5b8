// The feature levels that a pool's engines support.
import { TAG_SYSTEM, type RpcCaller } from '@daos/cart';
import { isDaosError } from '@daos/common';
import {
  FEATURE_LEVEL,
  RECORDED_LEVEL_MIN,
  type FeatureLevel,
  engineTooOldError,
  olderServerError,
  orEarlier,
} from '@daos/common/internal';

import { POOL_TGT_LEVEL } from '../../level_rpc.js';
import { POOL_TGT_SUCCESSION } from '../../membership_rpc.js';
import { BoundsState } from '../service/layout.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';
import { formatLevel } from './formats.js';
import { boundsState, storeBoundsState } from './record.js';

const TIMEOUT_MS = 10_000;

/** DER_NOTSUPPORTED for an engine that is older than the previous release. */
export async function engineLevel(caller: RpcCaller, rank: number, timeoutMs: number = TIMEOUT_MS): Promise<number> {
  const asking = caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_LEVEL, {}, { timeoutMs });
  return (await orEarlier(asking, () => Promise.reject(engineTooOldError(`rank ${rank}`)))).output.level;
}

/** The highest level that the ranks and this engine support. */
export async function commonLevel(caller: RpcCaller, ranks: readonly number[]): Promise<number> {
  return Math.min(FEATURE_LEVEL, ...(await Promise.all(ranks.map((rank) => engineLevel(caller, rank)))));
}

/** The serving ranks that are not known to be dead. */
export function runningRanks({ map, host }: PoolService): number[] {
  return map.servingRanks().filter((rank) => host.isMember(rank));
}

/** DER_NOTSUPPORTED names the ranks below the level. */
export async function checkEngines({ host }: PoolService, ranks: readonly number[], level: FeatureLevel, action: string): Promise<void> {
  const levels = await Promise.all(ranks.map(async (rank) => host.engineLevel?.(rank)));
  const older = ranks.filter((_, i) => (levels[i] ?? level) < level);
  if (older.length > 0) throw olderServerError(level, action, `rank ${older.join(',')}`);
}

/** For ranks that join or return, before any data is copied to them. */
export async function checkJoining(service: PoolService, ranks: readonly number[]): Promise<void> {
  const level = Math.max(RECORDED_LEVEL_MIN, await service.read((tx) => formatLevel(service, tx)));
  await checkEngines(service, ranks, level as FeatureLevel, `add targets to pool ${service.uuid}`);
}

/** Undefined for an engine before 0.8.0. */
export function engineTargetCount(caller: RpcCaller, rank: number): Promise<number | undefined> {
  const asking = caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_SUCCESSION, {}, { timeoutMs: TIMEOUT_MS });
  return orEarlier(
    asking.then(({ output }) => output.targetCount),
    () => undefined,
  );
}

/** Why these engines cannot take part in a replacement. The successor needs `targetCount` targets. */
export async function successionRefusal(
  { host }: PoolService,
  ranks: readonly number[],
  targetCount: number,
  successor: number,
): Promise<string | undefined> {
  if (!host.targetCountOf) return undefined;
  const counts = await Promise.all(ranks.map(async (rank) => host.targetCountOf?.(rank)));
  const older = ranks.filter((_, i) => counts[i] === undefined);
  if (older.length > 0) return `rank ${older.join(',')} runs a release before 0.8.0, which cannot take part in a replacement: upgrade it`;
  const actual = counts[ranks.indexOf(successor)];
  return actual === targetCount
    ? undefined
    : `rank ${successor} has ${actual} targets, and needs ${targetCount}: change "targets" and format it again`;
}

/** Whether new files are bounded, for clients that know no level. A pool that an earlier release has left undecided gets them now. */
export async function poolHasBounds(_system: PoolSystem, service: PoolService): Promise<boolean> {
  const state = await service.readCommitted(boundsState);
  if (state !== BoundsState.UNCHECKED) return state === BoundsState.ON;
  try {
    await service.change(async (tx) => storeBoundsState(tx, BoundsState.ON));
    return true;
  } catch (error) {
    if (!isDaosError(error)) throw error;
    return false;
  }
}
