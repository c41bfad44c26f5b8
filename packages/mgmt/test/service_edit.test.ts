import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { MapOp, poolMapBuild, poolMapExclude, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import { POOL_PATH_ROOT, PoolKey } from '@daos/pool/ds';
import { RdbReplica } from '@daos/rdb';

import { queueEdit } from '../src/ds/check/replicas.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-edit-'));
afterAll(() => rmSync(dir, { recursive: true }));

it('a repair that takes a movement back invalidates the record that says that nothing is left to clean up', async () => {
  const replica = RdbReplica.create({ path: join(dir, 'rdb-pool'), uuid: uuidGenerate(), self: { rank: 0, generation: 1 } });
  await new Promise<void>((resolve, stop) => replica.start({ stepUp: async () => resolve(), stepDown: async () => undefined, stop }));
  const hasRecordAfter = async (map: PoolMap) => {
    const tx = await replica.begin();
    queueEdit(tx, { map: { version: map.version, bytes: map.encode() } });
    await tx.commit();
    return (await replica.begin()).lookup(POOL_PATH_ROOT, PoolKey.REBUILD) !== undefined;
  };
  try {
    const tx = await replica.begin();
    tx.createRoot();
    tx.update(POOL_PATH_ROOT, PoolKey.REBUILD, Buffer.of(1, 0, 0, 0, 0, 0));
    await tx.commit();
    const ops = [MapOp.EXCLUDE, MapOp.FINISH_REBUILD, MapOp.REINT];
    const returning = ops.reduce((map, op) => poolMapUpdate(map, op, [1]).map, poolMapBuild({ ranks: [0, 1], targetsPerRank: 1 }));
    expect(await hasRecordAfter(returning)).toBe(true);
    expect(await hasRecordAfter(poolMapExclude(returning, [1]).map)).toBe(false);
  } finally {
    await replica.stop();
  }
});
