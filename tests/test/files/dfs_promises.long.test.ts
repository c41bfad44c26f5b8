import { daosInit, type Daos } from '@daos/client';
import { dfsContCreate, dfsMount, dfsPromises, type Dfs } from '@daos/dfs';
import { compareWithNode } from '@daos/dfs/testing';
import { seedsOf } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

describe('random calls of dfsPromises on a real system', () => {
  let temp: TempSystem;
  let daos: Daos;
  let dfs: Dfs;

  beforeAll(async () => {
    temp = await TempSystem.shared();
    daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    await dfsContCreate(pool, { label: 'promises' });
    dfs = await dfsMount(await pool.contOpen('promises', { mode: 'rw' }));
  }, 180_000);
  afterAll(async () => {
    await dfs.umount();
    await daos.close();
    await temp.remove();
  }, 180_000);

  it.each(seedsOf('files/dfs_promises', 2, { first: 1001 }))(
    'with seed %i give the results, errors and trees of node:fs/promises',
    async (seed) => {
      const { succeeded, failed } = await compareWithNode(dfsPromises(dfs), seed, 300);
      expect(Math.min(succeeded, failed)).toBeGreaterThan(30);
    },
    600_000,
  );
});
