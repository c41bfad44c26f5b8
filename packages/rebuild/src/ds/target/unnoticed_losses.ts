import { isDaosError, type PoolTarget, type UnitOid, type Uuid } from '@daos/common';
import { dsContPlacement, dsContReportLoss } from '@daos/container/ds';
import { dsContHealth } from '@daos/container/internal';
import type { TargetXstream } from '@daos/engine';
import { isOutAfterFailure } from '@daos/pool/ds';
import { dsPoolFailureMaps } from '@daos/pool/internal';

import { hasObject } from './audit.js';
import { FailureHistory } from './failure_history.js';
import { hasFailed, isUnreplicated } from './placement_plan.js';

/**
 * Marks the containers unclean in which this failed target has a shard of a lost group, and returns them. A rebuild notices such a loss only
 * at a surviving shard, and a small object may have been entirely on two erasure-coded shards that shared a fault domain. Its return would
 * then take the object for deleted.
 */
export async function reportUnnoticedLosses(xs: TargetXstream, pool: Uuid, own: PoolTarget, containers: readonly Uuid[]): Promise<Uuid[]> {
  if (!hasFailed(own) || containers.length === 0) return [];
  const history = new FailureHistory(await dsPoolFailureMaps(xs, pool));
  if (!history.knows(own)) return [];
  const reported: Uuid[] = [];
  for (const container of containers) {
    try {
      const { healthyVersion: since } = await dsContHealth(xs, pool, container);
      // Its loss was accepted.
      if (!isOutAfterFailure(own, since)) continue;
      const faultLevel = (await dsContPlacement(xs, pool, container)).redundancyLevel;
      if (!(await hasObject(xs, pool, container, (unit) => isLostWith(history, own, unit, faultLevel, since)))) continue;
      await dsContReportLoss(xs, pool, container);
      reported.push(container);
    } catch (error) {
      // The container is being destroyed.
      if (!isDaosError(error, 'NONEXIST')) throw error;
    }
  }
  return reported;
}

function isLostWith(history: FailureHistory, own: PoolTarget, unit: UnitOid, faultLevel: number, since: number): boolean {
  if (isUnreplicated(unit)) return false;
  try {
    return history.wasLostWith(own, unit, { faultLevel }, since);
  } catch (error) {
    // The object cannot be placed.
    if (isDaosError(error, 'INVAL')) return false;
    throw error;
  }
}
