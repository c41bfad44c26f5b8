import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, isDaosError, pause, type Uuid } from '@daos/common';
import { isServing } from '@daos/common/internal';
import type { TargetXstream } from '@daos/engine';
import { errorMessage, getLogger } from '@daos/gurt';
import { LAYOUT_VERSION, LayoutVersion, vosPoolUpgradeLayout } from '@daos/vos';

import { POOL_TGT_LAYOUTS } from '../../level_rpc.js';
import { POOL_TGT_UPGRADE } from '../../rpc.js';
import type { PoolService } from '../service/pool_service.js';
import { checkAttached, type PoolChildren } from '../shard/child.js';
import type { PoolSystem } from '../system.js';

const SHARD_LAYOUT = 'pool.shardLayout';
const UPGRADE_SHARD = 'pool.upgradeShard';
/** Both are shorter than one attempt of the call to the pool's leader. */
const WAIT_MS = 10_000;
const CALL_TIMEOUT_MS = 15_000;
/** No longer than the query of the space, beside which it runs. */
const QUERY_TIMEOUT_MS = 10_000;
const log = getLogger('pool');

/** See `POOL_TGT_LAYOUTS`. */
export interface ShardLayout {
  readonly layout: number;
  readonly isMigrating: boolean;
}

/** Of the serving targets that reply: a failed one must not fail a query of the pool. */
export async function shardLayouts({ caller }: PoolSystem, { uuid: pool, map, host }: PoolService): Promise<ShardLayout[]> {
  const ofRank = async (rank: number): Promise<readonly ShardLayout[]> => {
    const targets = map.targetsOfRank(rank).flatMap((target) => (isServing(target) ? [target.index] : []));
    const { output } = await caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_LAYOUTS, { pool, targets }, { timeoutMs: QUERY_TIMEOUT_MS });
    return output.shards;
  };
  const ranks = map.servingRanks().filter((rank) => host.isMember(rank));
  return (await fulfilled(ranks.map(ofRank))).flat();
}

async function fulfilled<T>(replies: readonly Promise<T>[]): Promise<T[]> {
  return (await Promise.allSettled(replies)).flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value] : []));
}

/**
 * Has ranks of a pool upgrade their shards' layout. Each shard is upgraded atomically, and a repeated call continues with the
 * others. DER_AGAIN while some are still being rewritten.
 */
export async function upgradeShards({ caller }: PoolSystem, { uuid: pool, map }: PoolService, ranks = map.servingRanks()): Promise<void> {
  const upgradeRank = async (rank: number): Promise<void> => {
    try {
      await caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_UPGRADE, { pool }, { timeoutMs: CALL_TIMEOUT_MS });
    } catch (error) {
      if (!isDaosError(error, 'AGAIN')) log.error(`pool ${pool}: cannot upgrade the shards of rank ${rank}: ${errorMessage(error)}`);
      throw error;
    }
  };
  const outcomes = await Promise.allSettled(ranks.map(upgradeRank));
  const errors = outcomes.flatMap((outcome): unknown[] => (outcome.status === 'rejected' ? [outcome.reason] : []));
  if (errors.length > 0) throw errors.find((error) => !isDaosError(error, 'AGAIN')) ?? errors[0];
}

/** The upgrade outlives the request that has started it. Its outcome is kept for the next request. */
export function serveShardUpgrade(system: PoolSystem): void {
  const { caller, xs } = system;
  const running = new Map<Uuid, Promise<unknown>>();
  caller.handle(POOL_TGT_LAYOUTS, async ({ input: { pool, targets } }) => ({
    output: { shards: await fulfilled(targets.map((target) => xs.onTarget<Uuid, ShardLayout>(target, SHARD_LAYOUT, pool))) },
  }));
  caller.handle(POOL_TGT_UPGRADE, async ({ input: { pool } }) => {
    const upgrade = running.get(pool) ?? xs.onTargets(UPGRADE_SHARD, pool, system.targetsOf(pool));
    running.set(pool, upgrade);
    const ended = new AbortController();
    void Promise.allSettled([upgrade]).then(() => ended.abort());
    await pause(WAIT_MS, ended.signal);
    if (!ended.signal.aborted) throw new DaosError('AGAIN', `the shards of pool ${pool} are still being upgraded`);
    running.delete(pool);
    await upgrade;
    return { output: {} };
  });
}

export function startShardUpgrade(xs: TargetXstream, children: PoolChildren): void {
  const layoutOf = (pool: Uuid): number => children.query(pool).layoutVersion;
  children.onStart(({ uuid }) => {
    if (layoutOf(uuid) < LayoutVersion.CHECKSUMS)
      log.info(`pool ${uuid}: the index of target ${xs.target} has no checksums; dmg pool upgrade adds them`);
  });
  /** The earlier layouts of the shards that are closed for their upgrade. */
  const rewriting = new Map<Uuid, number>();
  xs.operation(SHARD_LAYOUT, (pool: Uuid): ShardLayout => {
    const isMigrating = rewriting.has(pool) || children.lookup(pool).vos.containersToBackfill().length > 0;
    return { layout: rewriting.get(pool) ?? layoutOf(pool), isMigrating };
  });
  xs.operation(UPGRADE_SHARD, async (pool: Uuid) => {
    if (layoutOf(pool) === LAYOUT_VERSION) return;
    checkAttached({ isDetached: children.isDetached(pool) }, xs.target);
    rewriting.set(pool, layoutOf(pool));
    await children.rewrite(pool, ({ dir }, signal) => vosPoolUpgradeLayout(dir, signal)).finally(() => rewriting.delete(pool));
    log.info(`pool ${pool}: the shard of target ${xs.target} has layout ${LAYOUT_VERSION} now`);
  });
}
