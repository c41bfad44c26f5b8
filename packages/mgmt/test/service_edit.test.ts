import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { MapOp, poolMapBuild, poolMapExclude, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import { POOL_PATH_ROOT, PoolKey } from '@daos/pool/ds';
import { failureMaps, revertedFailures } from '@daos/pool/internal';
import { RdbReplica, type RdbTx } from '@daos/rdb';

import { queueEdit } from '../src/ds/check/replicas.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-edit-'));
afterAll(() => rmSync(dir, { recursive: true }));

const returning = [MapOp.EXCLUDE, MapOp.FINISH_REBUILD, MapOp.REINT].reduce(
  (map, op) => poolMapUpdate(map, op, [1]).map,
  poolMapBuild({ ranks: [0, 1, 2], targetsPerRank: 1 }),
);
const next = poolMapExclude(returning, [1, 2]).map;

/** Stores the maps in a service whose record of rebuild says that nothing is left to clean up. */
async function edited<T>(maps: PoolMap[], skipsObjectIds: boolean, read: (tx: RdbTx) => T): Promise<T> {
  const uuid = uuidGenerate();
  const replica = RdbReplica.create({ path: join(dir, `rdb-${uuid}`), uuid, self: { rank: 0, generation: 1 } });
  await new Promise<void>((resolve, stop) => replica.start({ stepUp: async () => resolve(), stepDown: async () => undefined, stop }));
  try {
    const first = await replica.begin();
    first.createRoot();
    first.update(POOL_PATH_ROOT, PoolKey.REBUILD, Buffer.of(1, 0, 0, 0, 0, 0));
    await first.commit();
    for (const map of maps) {
      const tx = await replica.begin();
      queueEdit(tx, { map: { version: map.version, bytes: map.encode() }, skipsObjectIds });
      await tx.commit();
    }
    return read(await replica.begin());
  } finally {
    await replica.stop();
  }
}

it.each([
  ['an exclusion by the checker records its failures as the pool service does', false, [2], [next.version]],
  ['a restored service records no failures, because it has not seen the maps in between', true, [], []],
])('%s', async (_name, isRestored, reverted, failures) => {
  const read = (tx: RdbTx) => [[...revertedFailures(tx)], failureMaps(tx).maps.map(({ version }) => version)];
  expect(await edited([returning, next], isRestored, read)).toEqual([reverted, failures]);
});

it('a repair that takes a movement back invalidates the record that says that nothing is left to clean up', async () => {
  const hasRecord = (tx: RdbTx) => tx.lookup(POOL_PATH_ROOT, PoolKey.REBUILD) !== undefined;
  expect(await edited([returning], false, hasRecord)).toBe(true);
  expect(await edited([returning, poolMapExclude(returning, [1]).map], false, hasRecord)).toBe(false);
});
