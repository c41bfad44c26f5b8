import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { MapOp, poolMapBuild, poolMapExclude, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import { failureMaps, revertedFailures } from '@daos/pool/internal';
import { RdbReplica } from '@daos/rdb';

import { queueEdit } from '../src/ds/check/replicas.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-edit-'));
afterAll(() => rmSync(dir, { recursive: true }));

const returning = [MapOp.EXCLUDE, MapOp.FINISH_REBUILD, MapOp.REINT].reduce(
  (map, op) => poolMapUpdate(map, op, [1]).map,
  poolMapBuild({ ranks: [0, 1, 2], targetsPerRank: 1 }),
);
const next = poolMapExclude(returning, [1, 2]).map;

it.each([
  ['an exclusion by the checker records its failures as the pool service does', false, [2], [next.version]],
  ['a restored service records no failures, because it has not seen the maps in between', true, [], []],
])('%s', async (_name, skipsObjectIds, reverted, failures) => {
  const uuid = uuidGenerate();
  const replica = RdbReplica.create({ path: join(dir, `rdb-${uuid}`), uuid, self: { rank: 0, generation: 1 } });
  await new Promise<void>((resolve, stop) => replica.start({ stepUp: async () => resolve(), stepDown: async () => undefined, stop }));
  const store = async (map: PoolMap) => {
    const tx = await replica.begin();
    queueEdit(tx, { map: { version: map.version, bytes: map.encode() }, skipsObjectIds });
    await tx.commit();
  };
  try {
    const tx = await replica.begin();
    tx.createRoot();
    await tx.commit();
    await store(returning);
    await store(next);
    const state = await replica.begin();
    expect([...revertedFailures(state)]).toEqual(reverted);
    expect(failureMaps(state).maps.map(({ version }) => version)).toEqual(failures);
  } finally {
    await replica.stop();
  }
});
