import { POOL_SYSTEM } from '@daos/pool/ds';

import { Cluster } from '../cluster.js';

describe('the pool map that leaders hand to an engine', () => {
  const cluster = new Cluster();
  beforeAll(() => cluster.start(1));
  afterAll(() => cluster.stop());

  it('is the newest one, in memory and on disk, when several come at the same time', async () => {
    const { poolUuid } = await cluster.createPool([0]);
    const system = cluster.engine(0).xs.tls(POOL_SYSTEM);
    const known = () => system.lookup(poolUuid).record;
    while (!known()) await new Promise(setImmediate);
    for (let round = 1; round <= 10; round++) {
      // records of different lengths: the replicas are others each time
      const records = [3, 1, 5, 2, 4].map((step) => ({
        ...known()!,
        mapVersion: 10 * round + step,
        svcRanks: Array<number>(50 - 10 * step + 1).fill(0),
      }));
      await Promise.all(records.map((record) => system.updateMap(poolUuid, record)));
      expect(known()).toEqual(records[2]);
      expect(await system.storage.readMap(poolUuid)).toEqual(records[2]);
    }
  });
});
