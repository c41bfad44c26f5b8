import { isDaosError } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { dsPoolAcceptRollback } from '@daos/pool/internal';
import { PoolRollbackReq, PoolRollbackResp } from '@daos/proto/mgmt/rollback';

import { drpcMethod, type DrpcMethod } from './dispatch.js';

/** POOL_ROLLBACK. Callers poll it while ranks start, so a rank that is not ready yet is a state rather than a failure. */
export function poolRollbackMethod(xs: Xstream): DrpcMethod {
  return drpcMethod('POOL_ROLLBACK', PoolRollbackReq, PoolRollbackResp, async ({ id, dryRun, force, absentRanks }) => {
    try {
      const { problem = '', ...report } = await dsPoolAcceptRollback(xs, id, { dryRun, force, absentRanks });
      return { ...report, problem };
    } catch (error) {
      if (!isDaosError(error, 'AGAIN', 'UNREACH')) throw error;
      return { state: 'unverified', problem: error.detail };
    }
  });
}
