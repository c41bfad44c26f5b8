import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';
import type { DcPool } from '@daos/pool/dc';
import type { PoolSvcTarget } from '@daos/pool/ds';

import { Cluster } from './cluster.js';

process.env['RDB_ELECTION_TIMEOUT'] = '1000';
process.env['RDB_REQUEST_TIMEOUT'] = '300';
process.env['RDB_LEASE_MAINTENANCE_GRACE'] = '1000';
process.env['CRT_EVENT_DELAY'] = '1';

describe('a pool whose service leader is killed', () => {
  const cluster = new Cluster();
  let pool: PoolSvcTarget;
  let handle: DcPool;
  let killed: number;

  beforeAll(async () => {
    await cluster.start(1, 3);
    pool = await cluster.createPool([0, 1, 2, 3], { svcRanks: [1, 2, 3] });
    handle = await cluster.connect(pool);
  });
  afterAll(() => cluster.stop());

  it('takes all changes that were under way, each once, and answers through a new leader', async () => {
    killed = (await handle.query({ bits: 0 })).leaderRank;
    const names = Array.from({ length: 200 }, (_, i) => `attr${i}`);
    const changes = names.map((name) => handle.setAttrs({ [name]: Buffer.from(name) }));
    await changes[20];
    await cluster.stopRank(killed);
    await Promise.all(changes);
    const { leaderRank } = await handle.query({ bits: 0 });
    expect(leaderRank).not.toBe(killed);
    expect((await handle.listAttrs()).sort()).toEqual([...names].sort());
  });

  it('is connected to through the new leader', async () => {
    const other = await cluster.connect(pool, 'ro');
    await other.disconnect();
  });

  it('gets another replica for that of the dead rank', async () => {
    await cluster.updateGroup();
    await until(async () => {
      const { serviceRanks } = await handle.query({ bits: 0 });
      return serviceRanks.length === 3 && !serviceRanks.includes(killed);
    }, 100);
  });

  it('has the rank remove what it held, when it is back', async () => {
    const database = join(cluster.dir, `rank${killed}`, pool.poolUuid, 'rdb-pool');
    expect(existsSync(database)).toBe(true);
    await cluster.restartRank(killed);
    await until(() => !existsSync(database), 100);
  });
});
