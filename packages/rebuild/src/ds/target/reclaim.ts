import { dsContShard } from '@daos/container/ds';
import { isDaosError, type UnitOid, type Uuid } from '@daos/common';

import { RebuildOp } from '../../rpc.js';
import { isNeeded } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { scanObjects } from './scan.js';

/** Deletes the shards that the pool does not count on here: their versions up to the run's epoch. */
export async function reclaim(context: RunContext): Promise<void> {
  const { counts, placement, self, settings } = context;
  const { op } = settings;
  await scanObjects(context, async (container, { oid }, rules) => {
    if (isNeeded(placement, oid, self, rules, op === RebuildOp.FAIL_RECLAIM)) return;
    counts.found++;
    if (await discardShard(context, container, oid)) counts.objects++;
  });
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
