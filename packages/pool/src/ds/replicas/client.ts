import type { Xstream } from '@daos/engine';

import { POOL_REPLICAS_ADD, POOL_REPLICAS_REMOVE, POOL_SVC_STOP } from '../../replica_rpc.js';
import type { PoolSvcTarget } from '../api.js';
import { svcCall } from '../svc_call.js';

/*
 * Changes of a pool service's replicas by hand. The leader keeps them as many as `svc_rf` wants: what is more, or less, lasts
 * until it looks again.
 */

/**
 * Returns the ranks on which none could be made. DER_BUSY while replicas are being changed.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export async function dsPoolSvcAddReplicas(xs: Xstream, pool: PoolSvcTarget, ranks: readonly number[]): Promise<number[]> {
  return [...(await svcCall(xs, pool, POOL_REPLICAS_ADD, { ranks })).failed];
}

/**
 * Returns the ranks whose replicas could not be removed. DER_NONEXIST for a rank without one.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export async function dsPoolSvcRemoveReplicas(xs: Xstream, pool: PoolSvcTarget, ranks: readonly number[]): Promise<number[]> {
  return [...(await svcCall(xs, pool, POOL_REPLICAS_REMOVE, { ranks })).failed];
}

/**
 * For tests: stops the replica that leads, until its engine starts again.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export async function dsPoolSvcStop(xs: Xstream, pool: PoolSvcTarget): Promise<void> {
  await svcCall(xs, pool, POOL_SVC_STOP, {});
}
