// Whether a pool may still need the shards of excluded targets.
import { ComponentStatus, UUID_NIL, isDaosError, type Uuid } from '@daos/common';
import { isServing, orEarlier } from '@daos/common/internal';

import { dcRsvcCall } from '../../dc/service_call.js';
import { POOL_EXCLUDE_CORRUPT } from '../../membership_rpc.js';
import { DamageState, POOL_SCRUB, ScrubAction } from '../../scrub_rpc.js';
import { deviceUnder, faultyDevicesOf } from '../faults/faulty_devices.js';
import type { PoolSystem } from '../system.js';

/** A clause that names the objects of which these targets of this rank may have the only intact copy. Undefined if there are none. */
export async function whyNeeded(system: PoolSystem, pool: Uuid, targets: readonly number[]): Promise<string | undefined> {
  return (await unreplicated(system, pool, targets)) ?? (await notRebuilt(system, pool, targets)) ?? (await lost(system, pool));
}

async function unreplicated(system: PoolSystem, pool: Uuid, targets: readonly number[]): Promise<string | undefined> {
  const body = { targets: [{ rank: system.xs.engine.rank, targets }], losesNothing: false };
  try {
    await dcRsvcCall(system.peer(pool), POOL_EXCLUDE_CORRUPT, UUID_NIL, body, { signal: system.stopping.signal });
    return undefined;
  } catch (error) {
    if (!isDaosError(error, 'RF')) throw error;
    return error.detail;
  }
}

/** The rebuild of the targets cannot read from a faulty device that the pool has kept. */
async function notRebuilt(system: PoolSystem, pool: Uuid, targets: readonly number[]): Promise<string | undefined> {
  const { rank } = system.xs.engine;
  const { map } = system.lookup(pool);
  if (!map || targets.every((target) => map.targetOf(rank, target)?.status === ComponentStatus.DOWNOUT)) return undefined;
  const sources = map.targets.filter((target) => isServing(target) && !(target.rank === rank && targets.includes(target.index)));
  const faulty = await faultyDevicesOf(system, map.servingRanks());
  const device = sources.map((target) => deviceUnder(faulty, target)).find((found) => found !== undefined);
  return device && `the faulty device ${device.uuid} of rank ${device.rank} may have the only other copy of its objects`;
}

async function lost(system: PoolSystem, pool: Uuid): Promise<string | undefined> {
  const query = dcRsvcCall(system.peer(pool), POOL_SCRUB, UUID_NIL, { action: ScrubAction.QUERY }, { signal: system.stopping.signal });
  const status = (await orEarlier(query, () => undefined))?.body;
  const object = status?.objects.find(({ state }) => state === DamageState.LOST);
  return (
    object &&
    `it may have an intact copy of the lost objects that "daos container list-damage" names, until those are removed, for container ${object.label || object.container}`
  );
}
