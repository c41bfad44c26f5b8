import { DaosError, isDaosError, type Uuid } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { errorMessage } from '@daos/gurt';
import { dsDeviceReplace, dsPoolSvcExclude, dsPoolSvcReint, type PoolSvcTarget } from '@daos/pool/ds';

import { findPoolByUuid } from './upcall.js';

/**
 * Replaces a faulty device of this engine, or returns it to service when both UUIDs are the same, and reintegrates its targets into
 * their pools. If a pool cannot do without the targets whose data is gone, nothing is replaced. Runs in the system xstream.
 */
export async function mgmtDeviceReplace(xs: Xstream, oldDevice: Uuid, newDevice: Uuid): Promise<void> {
  const { rank } = xs.engine;
  const failures: string[] = [];
  const { pools, targets } = await dsDeviceReplace(xs, {
    oldDevice,
    newDevice,
    exclude: (pool, lost) => exclude(xs, pool, lost),
  });
  for (const pool of pools) {
    try {
      await dsPoolSvcReint(xs, await serviceOf(xs, pool), [{ rank, targets }]);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      failures.push(`run "dmg pool reintegrate ${pool} --ranks ${rank}", which failed with ${errorMessage(error)}`);
    }
  }
  if (failures.length === 0) return;
  throw new DaosError('AGAIN', `device ${newDevice} is in service, but its targets are not back in every pool: ${failures.join('; ')}`);
}

/** Asks the pool's leader rather than the local map, which is stale on an excluded rank. Targets that are excluded already stay so. */
async function exclude(xs: Xstream, pool: Uuid, targets: readonly number[]): Promise<void> {
  const { rank } = xs.engine;
  try {
    const service = await serviceOf(xs, pool);
    await dsPoolSvcExclude(xs, service, [{ rank, targets }]);
  } catch (cause) {
    if (!isDaosError(cause)) throw cause;
    const remedy = isDaosError(cause, 'RF', 'INVAL')
      ? `. Restore the old device and pass its UUID as --new-uuid, or run "dmg pool exclude ${pool} --ranks ${rank} ` +
        `--target-idx ${targets.join(',')} --force", which loses the data that has no copy on a working target. A pool without other ` +
        'targets has to be destroyed, with all its data'
      : '';
    throw new DaosError(cause.der, `nothing was replaced: pool ${pool} cannot refill the device's targets: ${cause.detail}${remedy}`, {
      cause,
    });
  }
}

async function serviceOf(xs: Xstream, poolUuid: Uuid): Promise<PoolSvcTarget> {
  return { poolUuid, svcRanks: (await findPoolByUuid(xs, poolUuid)).svcRanks };
}
