import { DaosError, isDaosError } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { ListContReq, ListContResp, PoolEvictReq, PoolEvictResp, type PoolDestroyReq, type PoolDestroyResp } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../context.js';
import { faultPoolHasContainers } from '../../faults.js';
import type { PoolRecord } from '../../system/pool_record.js';
import { isEngineAnswer } from '../engine_answer.js';
import { removePool } from './destroyed.js';

/**
 * Destroys a pool.
 *
 * 1. Without `recursive`, containers refuse it (fault 618).
 * 2. Handles are evicted and the pool closed for good; open handles refuse it (DER_BUSY) without `force`.
 * 3. The record becomes Destroying; a crash from here on is finished later.
 * 4. Storage goes on all running ranks, whether the pool's service lives or not; then the record. Other ranks delete it when they return.
 */
export async function destroyPool(context: ServerContext, request: PoolDestroyReq): Promise<PoolDestroyResp> {
  const db = context.ms.requireLeader();
  const pool = db.findPool(request.id);
  if (pool.state === 'Creating' && !(request.force && request.recursive)) {
    throw new DaosError('AGAIN', `pool ${request.id} is Creating`);
  }
  await context.harness.waitReadyClient();
  if (pool.state === 'Ready') {
    if (!request.recursive) await refuseContainers(context, pool);
    const refused = await evict(context, pool, request.force);
    // Without an answer nobody knows whether the pool has open handles: the next try has to ask again.
    const keepsReady = !request.force && refused !== undefined && (!isEngineAnswer(refused) || isDaosError(refused, 'BUSY', 'NO_SERVICE'));
    if (!keepsReady) await db.updatePool(pool.uuid, () => ({ state: 'Destroying' }));
    if (refused && !request.force) throw refused;
  } else {
    await db.updatePool(pool.uuid, (now) => (now.state === 'Destroying' ? undefined : { state: 'Destroying' }));
  }
  await removePool(context, pool);
  context.log.info(`pool ${pool.uuid} (${pool.label}) destroyed`);
  return { status: 0 };
}

async function refuseContainers(context: ServerContext, pool: PoolRecord): Promise<void> {
  const request = { sys: context.config.systemName, id: pool.uuid, svcRanks: [...pool.replicas] };
  const engine = await context.harness.readyClient();
  const { containers } = await engine.call(MgmtMethod.LIST_CONTAINERS, ListContReq, request, ListContResp);
  if (containers.length > 0) throw faultPoolHasContainers();
}

/** The failure, if any: with `force` it does not stop the destruction. */
async function evict(context: ServerContext, pool: PoolRecord, force: boolean): Promise<Error | undefined> {
  const request = {
    sys: context.config.systemName,
    id: pool.uuid,
    svcRanks: [...pool.replicas],
    destroy: true,
    forceDestroy: force,
  };
  try {
    const engine = await context.harness.readyClient();
    await engine.call(MgmtMethod.POOL_EVICT, PoolEvictReq, request, PoolEvictResp);
    return undefined;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    if (force) context.log.notice(`pool ${pool.uuid}: eviction failed, destroyed by force: ${error.message}`);
    return error;
  }
}
