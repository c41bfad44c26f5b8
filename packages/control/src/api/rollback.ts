import { unaryMethod } from '@daos/proto';
import { DatabaseRollbackReq, DatabaseRollbackResp, PoolRollbackReq, PoolRollbackResp } from '@daos/proto/mgmt/rollback';

import type { ControlClient, ControlOptions } from './control_client.js';

/** The code of the faults of a system database or a pool that is unavailable until its rollback has been accepted. */
export const FAULT_ROLLED_BACK = 690;

const DATABASE_ROLLBACK = unaryMethod('/ctl.CtlSvc/DatabaseRollback', DatabaseRollbackReq, DatabaseRollbackResp);
const POOL_ROLLBACK = unaryMethod('/mgmt.MgmtSvc/PoolRollback', PoolRollbackReq, PoolRollbackResp);

export interface AcceptRollbackOptions extends ControlOptions {
  /** Only reports the state. */
  readonly dryRun: boolean;
}

/** If restored replicas leave the system database without a quorum, makes the most recent copy its state. Idempotent. */
export function databaseAcceptRollback(
  client: ControlClient,
  { dryRun, ...options }: AcceptRollbackOptions,
): Promise<DatabaseRollbackResp> {
  return client.callMs('DatabaseRollbackReq', DATABASE_ROLLBACK, { sys: client.sys, dryRun }, options);
}

/** Begins to reconcile the ranks of a pool, if any was restored or with `force`. It is complete when a dry run reports `current`. Idempotent. */
export function poolAcceptRollback(
  client: ControlClient,
  pool: string,
  { dryRun, force = false, ...options }: AcceptRollbackOptions & { readonly force?: boolean },
): Promise<PoolRollbackResp> {
  return client.callMs(
    'PoolRollbackReq',
    POOL_ROLLBACK,
    PoolRollbackReq.fromPartial({ sys: client.sys, id: pool, dryRun, force }),
    options,
  );
}
