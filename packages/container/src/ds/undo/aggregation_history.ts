import { DaosError } from '@daos/common';
import type { TargetXstream } from '@daos/engine';

import type { ContHistory } from '../aggregate/host.js';
import { isAborted, type Rewrite } from '../snapshot/rewrite.js';
import { ContTargetOp, type ContUuids } from '../target_op.js';
import type { ServingCheck } from './serve.js';

/**
 * The history by which a target may aggregate. DER_BUSY while it may hold epochs of an aborted rewrite: it would encode them again, or
 * merge them with the earlier state once the rewrite's snapshot is gone. That applies during the undo, and to every excluded target.
 */
export async function aggregationHistory(xs: TargetXstream, uuids: ContUuids): Promise<ContHistory> {
  const checkServing = (mapVersion = 0): Promise<void> =>
    xs.onSystem<ServingCheck, void>(ContTargetOp.CHECK_SERVING, { pool: uuids.pool, target: xs.target, mapVersion });
  // This first check only spares the leader.
  await checkServing();
  const history = await xs.onSystem<ContUuids, ContHistory>(ContTargetOp.HISTORY, uuids);
  await checkServing(history.mapVersion);
  if (history.snapshots.length === 0) return history;
  const rewrite = await xs.onSystem<ContUuids, Rewrite | undefined>(ContTargetOp.REWRITE, uuids);
  if (rewrite && isAborted(rewrite)) throw new DaosError('BUSY', `a rollback or restore of container ${uuids.container} is being undone`);
  return { ...history, mayBeUndone: rewrite !== undefined };
}
