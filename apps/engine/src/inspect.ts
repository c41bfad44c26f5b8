import { isDaosError } from '@daos/common';
import { readStoredPool } from '@daos/mgmt/ds';
import { STORED_POOL } from '@daos/mgmt/rpc';

/** Reads pools for `dmg system recover` without starting an engine; see `INSPECT_FLAG`. */
export async function inspectPools([storageDir = '', rank, ...pools]: readonly string[]): Promise<void> {
  for (const pool of pools) {
    const stored = await readStoredPool(storageDir, Number(rank), pool).catch((error: unknown) => {
      if (!isDaosError(error, 'AGAIN')) throw error;
    });
    const line = stored ? Buffer.from(STORED_POOL.encode(stored)).toString('base64') : '';
    await new Promise((resolve) => process.stdout.write(`${line}\n`, resolve));
  }
}
