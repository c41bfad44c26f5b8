import type { Endpoint } from '@daos/cart';
import { PoolMap, poolMapBuild, uuidGenerate } from '@daos/common';

import { PoolHandle, type ConnectedPool } from '../src/dc/pool_handle.js';

it('a refresh of the pool map asks further ranks while the first ones hang', async () => {
  const map = poolMapBuild({ ranks: [0, 1, 2, 3], targetsPerRank: 1 });
  const newer = PoolMap.fromComponents(map.components(), map.version + 1);
  const asked = new Set<number>();
  const call = ({ rank }: Endpoint) =>
    asked.add(rank).size < 3 ? new Promise(() => undefined) : Promise.resolve({ output: { version: newer.version }, data: newer.encode() });
  const pool = new PoolHandle({ system: { cart: { call } }, peer: { pool: uuidGenerate() }, map } as unknown as ConnectedPool);
  expect([(await pool.refreshMap()).version, asked.size]).toEqual([newer.version, 3]);
});
