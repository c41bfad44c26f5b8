import { DaosError, PoolProp, uuidGenerate } from '@daos/common';
import { FEATURE_LEVEL, FeatureLevel, RECORDED_LEVEL_MIN } from '@daos/common/internal';
import type { RdbTx } from '@daos/rdb';

import { evictAll } from '../ops/handles.js';
import { encodeU32, encodeUuid } from '../service/codec.js';
import { PATH_ROOT, POOL_GLOBAL_VERSION, PoolKey } from '../service/layout.js';
import { poolPropsComplete } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import type { OpId } from '../service/svc_ops.js';
import type { PoolSystem } from '../system.js';
import { checkEngines, runningRanks } from './engines.js';
import { migrateMetadata, recordLevel, recordedLevel } from './record.js';
import { upgradeShards } from './shard_upgrade.js';

const UPGRADE_COMPLETED = 2n;

/**
 * `dmg pool upgrade`. Each step is idempotent, so a repeated call continues an interrupted one.
 *
 * 1. All serving engines must support this release's level; otherwise nothing changes (DER_NOTSUPPORTED).
 * 2. The metadata is migrated, and then the shards (DER_AGAIN while that lasts).
 * 3. The level is recorded and sent to the engines. Clients learn it when they connect.
 */
export async function poolRaiseLevel(system: PoolSystem, service: PoolService, op: OpId): Promise<void> {
  // The replacement of a dead rank needs this upgrade, so only a migration of shards waits for such a rank.
  const level = await service.readCommitted(recordedLevel);
  const migratesShards = level < RECORDED_LEVEL_MIN;
  const ranks = (): number[] => (migratesShards ? service.map.servingRanks() : runningRanks(service));
  await checkEngines(service, ranks(), FEATURE_LEVEL, `upgrade pool ${service.uuid}`);
  await poolUpgrade(service, op);
  await service.duties?.spreadProps();
  await upgradeShards(system, service, ranks());
  // Up to 0.7.0, a reverted movement left writes on its destinations, from which a later one could restore deleted keys.
  if (level < FeatureLevel.SUCCESSION && service.map.version > 1) await service.rebuild?.reclaim?.();
  await service.change(async (tx) => recordLevel(tx));
  await service.duties?.spreadProps();
}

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
      migrateMetadata(tx);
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
