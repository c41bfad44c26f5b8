import { dsContReportLoss, dsContShard } from '@daos/container/ds';
import { isDaosError, type UnitOid, type Uuid } from '@daos/common';
import { isReturning } from '@daos/common/internal';
import { checkAttached } from '@daos/pool/internal';

import { RebuildOp } from '../../rpc.js';
import { isDestination, isNeeded, lacksSources } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { scanObjects } from './scan.js';

/**
 * Deletes the shards that the pool does not count on here: their versions up to the run's epoch.
 * A detached index cannot delete them from its original, and throws DER_NVME_IO. So that a salvage can go on, FAIL_RECLAIM leaves those
 * that the movement does not fill to the RECLAIM after it.
 */
export async function reclaim(context: RunContext): Promise<void> {
  const { child, counts, lostGroups, placement, self, settings } = context;
  const own = placement.map.targetOf(self.rank, self.target);
  const isFailed = settings.op === RebuildOp.FAIL_RECLAIM;
  const damaged = new Set<Uuid>();
  await scanObjects(context, async (container, { oid }, rules) => {
    // What cannot be compared must not return to service, unless it is the data itself.
    if (own && isReturning(own) && lacksSources(placement, oid, rules)) {
      if (await lostGroups.dependsOn(own, container, oid)) return void damaged.add(container);
    } else if (isNeeded(placement, oid, self, rules, isFailed)) return;
    if (child.isDetached && isFailed && !isDestination(placement, oid, self, rules)) return;
    checkAttached(child, self.target);
    counts.found++;
    if (await discardShard(context, container, oid)) counts.objects++;
  });
  // The next run hands such shards over only in an unclean container.
  for (const container of damaged) await context.askService(() => dsContReportLoss(context.xs, settings.pool, container));
}

/** Deletes a shard's versions up to the run's epoch. False if its container is gone. */
export async function discardShard(context: RunContext, container: Uuid, unit: UnitOid): Promise<boolean> {
  const { xs, settings, signal } = context;
  for (const retry = context.patience(); ;) {
    context.checkRunning();
    try {
      await dsContShard(xs, settings.pool, container, (vos) => vos.discard({ lo: 0n, hi: settings.epoch }, unit, { signal }));
      return true;
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return false;
      await retry(error);
    }
  }
}
