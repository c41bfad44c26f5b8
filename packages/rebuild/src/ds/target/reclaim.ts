import { dsContShard } from '@daos/container/ds';
import { isDaosError } from '@daos/common';

import { RebuildOp } from '../../rpc.js';
import { isNeeded } from './placement_plan.js';
import type { RunContext } from './run_context.js';
import { scanObjects } from './scan.js';

/** Deletes the shards that the pool does not count on here: their versions up to the run's epoch. */
export async function reclaim(context: RunContext): Promise<void> {
  const { xs, counts, placement, self, settings } = context;
  const { pool, epoch, op } = settings;
  await scanObjects(context, async (container, { oid }, rules) => {
    if (isNeeded(placement, oid, self, rules, op === RebuildOp.FAIL_RECLAIM)) return;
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
}
