import { UUID_NIL, isDaosError, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { getLogger } from '@daos/gurt';

import type { DcOptions } from '../../dc/system.js';
import { dcRsvcCall } from '../../dc/service_call.js';
import { POOL_DRAIN, POOL_EXCLUDE } from '../../membership_rpc.js';
import type { PoolSystem } from '../system.js';

/** An operation of the system xstream, for targets. */
const DRAIN_SELF = 'pool.drainTarget';
/** The leader of a pool may be away, or there is none for a while. */
const TIMEOUT_MS = 600_000;
const log = getLogger('pool');

interface OwnTarget {
  readonly pool: Uuid;
  readonly target: number;
}

/** Has a pool's data copied off this target, which serves until that is done: its storage damages data. Throws what the pool's service says. */
export function dsPoolDrainSelf(xs: TargetXstream, pool: Uuid): Promise<void> {
  return xs.onSystem<OwnTarget, void>(DRAIN_SELF, { pool, target: xs.target });
}

export function serveOwnTargets(system: PoolSystem): void {
  system.xs.operation(DRAIN_SELF, async ({ pool, target }: OwnTarget) => {
    await dcRsvcCall(system.peer(pool), POOL_DRAIN, UUID_NIL, { targets: ownTargets(system, [target]) }, optionsOf(system));
  });
}

/**
 * Takes targets whose storage serves nothing more out of all pools, so that others get their data from replicas. Where a pool would lose data by
 * that, it keeps them: the administrator decides.
 */
export async function excludeOwnTargets(system: PoolSystem, targets: readonly number[], pools = system.poolIds()): Promise<void> {
  const leave = async (pool: Uuid): Promise<void> => {
    try {
      const body = { targets: ownTargets(system, targets), force: false };
      await dcRsvcCall(system.peer(pool), POOL_EXCLUDE, UUID_NIL, body, optionsOf(system));
    } catch (error) {
      if (!isDaosError(error)) throw error;
      if (system.stopping.signal.aborted) return;
      log.error(`pool ${pool} cannot exclude targets ${targets.join(',')} of this engine, whose storage has failed: ${error.message}`);
    }
  };
  await Promise.all(pools.map(leave));
}

/** The engine does not wait for pools when it stops. */
function optionsOf({ stopping }: PoolSystem): DcOptions {
  return { timeoutMs: TIMEOUT_MS, signal: stopping.signal };
}

function ownTargets({ xs }: PoolSystem, targets: readonly number[]) {
  return [{ rank: xs.engine.rank, targets }];
}
