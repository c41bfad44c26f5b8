import { DaosError, STATUS_MOVING } from '@daos/common';
import { POOL_SYSTEM, dsPoolSvcExclude, dsPoolSvcExtend } from '@daos/pool/ds';

import { startRebuildLeader } from '../../src/ds/leader/extension.js';
import { rebuildPoolOf } from '../../src/ds/leader/pool_metadata.js';
import { REBUILD_RECORD_NEW } from '../../src/ds/leader/types.js';
import { Engines, TARGETS } from './engines.js';

const engines = new Engines();
beforeAll(() => {
  // the extension waits, however slow the test is
  process.env['DAOS_REBUILD'] = 'no';
  return engines.start(2, 1);
});
afterAll(() => {
  delete process.env['DAOS_REBUILD'];
  return engines.stop();
});

it('an exclusion that takes an extension back stores the duty to clean up with the map', async () => {
  const { xs } = engines.engine(0);
  const { services } = xs.tls(POOL_SYSTEM);
  startRebuildLeader(xs);
  await services.stop(engines.pool);
  await services.start(engines.pool);
  await engines.createTargets(1);
  await dsPoolSvcExtend(xs, engines.svc, { ranks: [1], targetsPerRank: TARGETS });
  const service = services.lookup(engines.pool).leader;
  const pool = rebuildPoolOf(service);
  await pool.store(() => REBUILD_RECORD_NEW);

  // From here on, the leader of rebuild can store nothing by itself, as if it died right after the exclusion.
  service.change = () => Promise.reject(new DaosError('NOTLEADER'));
  await dsPoolSvcExclude(xs, engines.svc, [{ rank: 1 }]);
  expect(pool.map.targetsByStatus(STATUS_MOVING)).toEqual([]);
  expect(await pool.load()).toMatchObject({ isUnclean: true });
});
