import { ComponentStatus, DaosError, UUID_NIL, isDaosError, pause, type Uuid } from '@daos/common';
import { isInService, isReturning } from '@daos/common/internal';
import type { TargetXstream } from '@daos/engine';
import { getLogger } from '@daos/gurt';

import type { DcOptions } from '../../dc/system.js';
import { dcRsvcCall } from '../../dc/service_call.js';
import { POOL_DRAIN, POOL_EXCLUDE } from '../../membership_rpc.js';
import { OnlyCopyMark } from '../devices/only_copy.js';
import { ChildOp, type ChildDetachArgs } from '../shard/child.js';
import type { PoolSystem } from '../system.js';

/** An operation of the system xstream, for targets. */
const DRAIN_SELF = 'pool.drainTarget';
/** The leader of a pool may be away, or there is none for a while. */
const TIMEOUT_MS = 600_000;
const MAP_POLL_MS = 500;
/** A refused exclusion is repeated with each new map, and after this long: the container that it protected may be gone. */
const REFUSED_RETRY_MS = 30_000;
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
 * that, it keeps them until the other replicas are back, the device works again, or the administrator forces them out.
 */
export async function excludeOwnTargets(system: PoolSystem, targets: readonly number[], pools = system.poolIds()): Promise<void> {
  await Promise.all(pools.map((pool) => leavePool(system, pool, targets)));
}

async function leavePool(system: PoolSystem, pool: Uuid, targets: readonly number[]): Promise<void> {
  const { signal } = system.stopping;
  const isDue = (): boolean => !signal.aborted && system.poolIds().includes(pool) && targets.some((target) => isFaulty(system, target));
  const mapVersion = (): number | undefined => system.serviceRecord(pool)?.mapVersion;
  for (let refusal = ''; isDue();) {
    const tried = mapVersion();
    try {
      const body = { targets: ownTargets(system, targets), force: false };
      await dcRsvcCall(system.peer(pool), POOL_EXCLUDE, UUID_NIL, body, optionsOf(system));
      return await closeDetached(system, pool, targets);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      if (isDue() && refusal !== error.der)
        log.error(
          `pool ${pool} cannot exclude targets ${targets.join(',')} of this engine yet, whose storage has failed: ${error.message}`,
        );
      refusal = error.der;
    }
    for (let ms = 0; ms < REFUSED_RETRY_MS && isDue() && mapVersion() === tried; ms += MAP_POLL_MS) await pause(MAP_POLL_MS, signal);
  }
}

/**
 * Prepares the faulty targets that are still in service for a rebuild: their detached indexes are sources for returning targets.
 * DER_BUSY while another rank is away, because a failed run would delete the writes that it has missed from its stand-ins.
 */
export async function prepareFaultyTargets(system: PoolSystem, pool: Uuid): Promise<void> {
  const { xs, storage } = system;
  const { rank } = xs.engine;
  const { map } = system.lookup(pool);
  const faulty = storage.targets.filter((target) => isFaulty(system, target));
  const needed = faulty.filter((target) => isInService(map?.targetOf(rank, target)));
  await closeDetached(
    system,
    pool,
    faulty.filter((target) => !needed.includes(target)),
  );
  const working = storage.targets.filter((target) => !faulty.includes(target) && isInService(map?.targetOf(rank, target)));
  for (const target of working) await new OnlyCopyMark(storage, pool, target).clear();
  if (!map || needed.length === 0) return;
  const away = map.targetsByStatus(ComponentStatus.DOWN).find((target) => target.rank !== rank);
  if (away)
    throw new DaosError('BUSY', `the device of target ${needed} is faulty, and the other copies of its data may be on rank ${away.rank}`);
  if (!map.targets.some(isReturning)) return;
  const detach = (target: number): Promise<void> =>
    xs.onTarget<ChildDetachArgs, void>(target, ChildOp.DETACH, { pool, dir: storage.shard(pool, target).dir });
  await system.alone(pool, async () => void (await Promise.all(needed.map(detach))));
}

async function closeDetached({ xs }: PoolSystem, pool: Uuid, targets: readonly number[]): Promise<void> {
  await xs.onTargets<ChildDetachArgs, void>(ChildOp.DETACH, { pool, dir: undefined }, targets);
}

function isFaulty({ storage: { devices } }: PoolSystem, target: number): boolean {
  return devices.isFaulty(devices.deviceOf(target));
}

/** The engine does not wait for pools when it stops. */
function optionsOf({ stopping }: PoolSystem): DcOptions {
  return { timeoutMs: TIMEOUT_MS, signal: stopping.signal };
}

function ownTargets({ xs }: PoolSystem, targets: readonly number[]) {
  return [{ rank: xs.engine.rank, targets }];
}
