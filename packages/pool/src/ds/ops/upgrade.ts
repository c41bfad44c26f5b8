import { DaosError, PoolProp, uuidGenerate } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { encodeU32, encodeUuid } from '../service/codec.js';
import { PATH_ROOT, POOL_GLOBAL_VERSION, PoolKey } from '../service/layout.js';
import { poolPropsComplete, poolPropsShareTiers } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import type { OpId } from '../service/svc_ops.js';
import { evictAll } from './handles.js';

const UPGRADE_COMPLETED = 2n;

/**
 * Brings the metadata of a pool of the layout before this one up to date, in one transaction: it is done, or nothing of
 * it is. All handles are closed, since their clients know the old layout. DER_NOTSUPPORTED for older pools.
 */
export function poolUpgrade(service: PoolService, op: OpId): Promise<void> {
  return service.write(
    op,
    async (tx) => {
      const version = service.number(tx, PoolKey.GLOBAL_VERSION);
      if (version !== POOL_GLOBAL_VERSION) await upgrade(service, tx, version);
      poolPropsShareTiers(tx);
      return { result: undefined };
    },
    () => undefined,
  );
}

async function upgrade(service: PoolService, tx: RdbTx, version: number): Promise<void> {
  if (version !== POOL_GLOBAL_VERSION - 1) {
    throw new DaosError(
      'NOTSUPPORTED',
      `pool ${service.uuid} has layout version ${version}; only version ${POOL_GLOBAL_VERSION - 1} can be upgraded to ` +
        `${POOL_GLOBAL_VERSION}`,
    );
  }
  await evictAll(service, tx);
  poolPropsComplete(tx, [
    { number: PoolProp.GLOBAL_VERSION, value: BigInt(POOL_GLOBAL_VERSION) },
    { number: PoolProp.UPGRADE_STATUS, value: UPGRADE_COMPLETED },
  ]);
  for (const key of [PoolKey.SRV_HANDLE, PoolKey.SRV_CONT_HANDLE])
    if (!tx.lookup(PATH_ROOT, key)) tx.update(PATH_ROOT, key, encodeUuid(uuidGenerate()));
  tx.update(PATH_ROOT, PoolKey.CONNECTABLE, encodeU32(1));
  service.upgradeExtensions(tx);
}
