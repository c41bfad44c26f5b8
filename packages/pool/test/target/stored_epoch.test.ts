import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { unixMsToHlc, type Epoch } from '@daos/common';

import { Cluster } from '../cluster.js';
import { clusterOptions } from '../cluster_options.js';
import type { ProbeWrite } from '../probe_module.js';

const HOUR_MS = 3_600_000;

describe('a pool written by an engine that kept no record of its clock', () => {
  it('has the engine go on above the highest epoch in it', async () => {
    const cluster = new Cluster();
    try {
      await cluster.start(1);
      const { poolUuid: pool } = await cluster.createPool([0]);
      const epoch = unixMsToHlc(Date.now() + HOUR_MS);
      await cluster.engine(0).xs.onTarget<ProbeWrite, void>(0, 'probe.write', { pool, epoch });
      await cluster.stopRank(0);
      rmSync(join(clusterOptions(cluster.dir, 0).storageDir, 'clock'));
      await cluster.restartRank(0);
      const { xs } = cluster.engine(0);
      const now = await xs.onTarget<undefined, Epoch>(0, 'probe.now', undefined);
      for (const value of [now, xs.hlc.get()]) {
        expect(value).toBeGreaterThan(epoch);
        expect(value).toBeLessThan(unixMsToHlc(Date.now() + HOUR_MS + 5000));
      }
    } finally {
      await cluster.stop();
    }
  });
});
