import { existsSync } from 'node:fs';
import { dirname } from 'node:path';

import { smdDevReplace } from '@daos/bio';
import { DaosError, isDaosError, type Uuid } from '@daos/common';
import { RdbReplica } from '@daos/rdb';
import { vosHoldsShard, vosPoolDestroy, vosPoolOpen } from '@daos/vos';

import { SYSTEM_TARGET, type VosPath } from '../path/vos_path.js';
import type { DdbPool } from './ddb_pool.js';
import type { DdbDevice, DdbStore, OpenMode } from './ddb_store.js';
import { devicesOf, restoreDeviceTable, withDeviceTable } from './device_table.js';
import { checkFree } from './open_elsewhere.js';
import { RdbDdbPool } from './rdb_ddb_pool.js';
import { VosDdbPool } from './vos_ddb_pool.js';

/** The shards on this host. */
export class VosDdbStore implements DdbStore {
  async openPool(path: VosPath, { write, acceptsStaleData = false }: OpenMode): Promise<DdbPool> {
    await checkShard(path);
    if (isReplica(path)) {
      if (write)
        throw new DaosError('NOTSUPPORTED', `${path.path} is a pool service (RDB) replica, which is read-only; open it without -w`);
      return RdbDdbPool.open(path.path, path.poolUuid);
    }
    try {
      return new VosDdbPool(await vosPoolOpen({ dir: path.path, uuid: path.poolUuid, readOnly: !write, acceptsStaleData }));
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) throw new DaosError('INVAL', `${path.path} is not a pool shard`, { cause: error });
      throw error;
    }
  }

  async removePool(path: VosPath): Promise<void> {
    await checkShard(path);
    if (isReplica(path)) {
      // so that nothing else of that name is removed
      await RdbReplica.glance({ path: path.path, uuid: path.poolUuid });
      await RdbReplica.destroy(path.path);
      return;
    }
    if (!vosHoldsShard(path.path)) throw new DaosError('INVAL', `${path.path} is not a pool shard; nothing was removed`);
    await vosPoolDestroy(path.path);
  }

  smdSync(nvmeConf: string, dbPath: string): Promise<DdbDevice[]> {
    return restoreDeviceTable(nvmeConf, dbPath);
  }

  devices(dbPath: string): Promise<DdbDevice[]> {
    return withDeviceTable(dbPath, devicesOf);
  }

  deviceReplace(dbPath: string, from: Uuid, to: Uuid): Promise<void> {
    return withDeviceTable(dbPath, (db) => smdDevReplace(db, from, to, { offline: true }));
  }
}

function isReplica({ target }: VosPath): boolean {
  return target === SYSTEM_TARGET;
}

async function checkShard(path: VosPath): Promise<void> {
  if (!existsSync(path.path)) throw new DaosError('INVAL', `${path.path} does not exist`);
  // a shard is a folder, a replica some files beside the shards
  await checkFree(isReplica(path) ? dirname(path.path) : path.path, path.path);
}
