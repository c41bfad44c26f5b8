import { dsContReportTolerance, dsContShard } from '@daos/container/ds';
import { Retry, isDaosError, objectIdClass, type Uuid } from '@daos/common';

import { RebuildOp } from '../../rpc.js';
import { groupTolerance, isNeeded, isUnreplicated } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { scanObjects } from './scan.js';

/**
 * Deletes the shards that the pool does not count on here: their versions up to the run's epoch. In a pool that has shrunk, the scan also
 * finds the containers whose objects tolerate fewer failures than their class promises.
 */
export async function reclaim(context: RunContext): Promise<void> {
  const { xs, counts, placement, self, settings } = context;
  const { pool, epoch, op } = settings;
  const hasShrunk = op === RebuildOp.RECLAIM && settings.map.activeTargetCount() < settings.map.targets.length;
  const weakened = new Map<Uuid, number>();
  await scanObjects(context, async (container, { oid }, rules) => {
    if (isNeeded(placement, oid, self, rules, op === RebuildOp.FAIL_RECLAIM)) {
      if (!hasShrunk || isUnreplicated(oid)) return;
      const failures = groupTolerance(placement, oid, rules);
      if (failures < Math.min(objectIdClass(oid.oid).allowedFailures, weakened.get(container) ?? Infinity))
        weakened.set(container, failures);
      return;
    }
    counts.found++;
    const retry = context.patience();
    for (;;) {
      context.checkRunning();
      try {
        await dsContShard(xs, pool, container, (vos) => vos.discard({ lo: 0n, hi: epoch }, oid, { signal: context.signal }));
        counts.objects++;
        return;
      } catch (error) {
        if (isDaosError(error, 'NONEXIST')) return;
        await retry(error);
      }
    }
  });
  for (const [container, failures] of weakened) await reportTolerance(context, container, failures);
}

async function reportTolerance(context: RunContext, container: Uuid, failures: number): Promise<void> {
  const { pool, map } = context.settings;
  const retry = context.patience(Retry.isLeaderless);
  for (;;) {
    try {
      return await dsContReportTolerance(context.xs, { pool, container, mapVersion: map.version, failures });
    } catch (error) {
      if (isDaosError(error, 'NONEXIST', 'UNREG')) return;
      await retry(error);
    }
  }
}
