import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, isDaosError, pause, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { errorMessage, getLogger } from '@daos/gurt';
import { LAYOUT_VERSION, LayoutVersion, vosPoolUpgradeLayout } from '@daos/vos';

import { POOL_TGT_UPGRADE } from '../../rpc.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolChildren } from '../shard/child.js';
import type { PoolSystem } from '../system.js';
import { SHARD_PROGRESS, serveUpgradeProgress, type UpgradeProgress } from './upgrade_progress.js';

const UPGRADE_SHARD = 'pool.upgradeShard';
/** Both are shorter than one attempt of the call to the pool's leader. */
const WAIT_MS = 10_000;
const CALL_TIMEOUT_MS = 15_000;
const log = getLogger('pool');

/**
 * Has the serving ranks of a pool upgrade their shards' layout. Each shard is upgraded atomically, and a repeated call continues with the
 * others. DER_AGAIN while some are still being rewritten, DER_NOTSUPPORTED for a rank of an older release.
 */
export async function upgradeShards({ caller }: PoolSystem, { uuid: pool, map }: PoolService): Promise<void> {
  const upgradeRank = async (rank: number): Promise<void> => {
    try {
      await caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_UPGRADE, { pool }, { timeoutMs: CALL_TIMEOUT_MS });
    } catch (error) {
      if (!isDaosError(error, 'AGAIN')) log.error(`pool ${pool}: cannot upgrade the shards of rank ${rank}: ${errorMessage(error)}`);
      throw isDaosError(error, 'UNREG') ? new DaosError('NOTSUPPORTED', `rank ${rank} runs an older release: upgrade its server`) : error;
    }
  };
  const outcomes = await Promise.allSettled(map.servingRanks().map(upgradeRank));
  const errors = outcomes.flatMap((outcome): unknown[] => (outcome.status === 'rejected' ? [outcome.reason] : []));
  if (errors.length > 0) throw errors.find((error) => !isDaosError(error, 'AGAIN')) ?? errors[0];
}

/** The upgrade outlives the request that has started it. Its outcome is kept for the next request. */
export function serveShardUpgrade(system: PoolSystem): void {
  const { caller, xs } = system;
  const running = new Map<Uuid, Promise<unknown>>();
  serveUpgradeProgress(system);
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
  const rewriting = new Set<Uuid>();
  xs.operation(SHARD_PROGRESS, (pool: Uuid): UpgradeProgress => {
    const isUpgrading = rewriting.has(pool) || children.lookup(pool).vos.containersToBackfill().length > 0;
    return { outdated: Number(!isUpgrading && layoutOf(pool) < LAYOUT_VERSION), upgrading: Number(isUpgrading) };
  });
  xs.operation(UPGRADE_SHARD, async (pool: Uuid) => {
    if (layoutOf(pool) === LAYOUT_VERSION) return;
    rewriting.add(pool);
    await children.rewrite(pool, ({ dir }, signal) => vosPoolUpgradeLayout(dir, signal)).finally(() => rewriting.delete(pool));
    log.info(`pool ${pool}: the shard of target ${xs.target} has layout ${LAYOUT_VERSION} now`);
  });
}
