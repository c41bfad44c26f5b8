import { copyFile, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

import { isDaosError, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import { RdbReplica } from '@daos/rdb';

import type { PoolSystem } from '../system.js';

const log = getLogger('pool');

/**
 * Starts this engine's replica of a pool service, if it has one. A corrupt replica is set aside if the service has others:
 * their leader then finds it missing, and adds a new one.
 */
export async function startReplica(system: PoolSystem, pool: Uuid): Promise<void> {
  const { services, storage } = system;
  const path = storage.rdbPath(pool);
  if (!RdbReplica.exists(path)) return;
  try {
    await services.start(pool).catch(async () => {
      // LMDB reports a corrupt page in many ways; only a verification tells.
      await RdbReplica.distrust(path);
      await services.start(pool);
    });
  } catch (error) {
    const hasOthers = (system.serviceRecord(pool)?.svcRanks.length ?? 0) > 1;
    // An I/O error without a cause is about the content, such as a gap in the log.
    if (!isDaosError(error, 'CSUM', 'DF_INVAL', 'IO') || (error.der === 'IO' && error.cause !== undefined) || !hasOthers) throw error;
    const [directory, prefix] = [dirname(path), `corrupt-${Date.now()}.`];
    for (const name of await readdir(directory)) {
      if (name.startsWith(basename(path)) && !name.endsWith('-lock')) await copyFile(join(directory, name), join(directory, prefix + name));
    }
    await services.stop(pool, { destroy: true });
    log.error(`pool ${pool}: its service replica is being replaced, and was kept as ${join(directory, prefix)}*: ${error.message}`);
  }
}
