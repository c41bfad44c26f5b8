import { DaosError, MapOp, STATUS_MOVING } from '@daos/common';
import { POOL_SYSTEM, dsPoolSvcExclude, dsPoolSvcExtend } from '@daos/pool/ds';

import { startRebuildLeader } from '../../src/ds/leader/extension.js';
import { rebuildPoolOf } from '../../src/ds/leader/pool_metadata.js';
import { REBUILD_RECORD_NEW } from '../../src/ds/leader/types.js';
import { Engines, TARGETS } from './engines.js';

const engines = new Engines();
beforeAll(async () => {
  // the extension waits, however slow the test is
  process.env['DAOS_REBUILD'] = 'no';
  await engines.start(2, 1);
  const { xs } = engines.engine(0);
  const { services } = xs.tls(POOL_SYSTEM);
  startRebuildLeader(xs);
  await services.stop(engines.pool);
  await services.start(engines.pool);
  await engines.createTargets(1);
});
afterAll(() => {
  delete process.env['DAOS_REBUILD'];
  return engines.stop();
});

async function extend() {
  const { xs } = engines.engine(0);
  await dsPoolSvcExtend(xs, engines.svc, { ranks: [1], targetsPerRank: TARGETS });
  const service = xs.tls(POOL_SYSTEM).services.lookup(engines.pool).leader;
  return { xs, service, pool: rebuildPoolOf(service) };
}

it('an exclusion that takes an extension back stores the duty to clean up with the map', async () => {
  const { xs, service, pool } = await extend();
  await pool.store(() => REBUILD_RECORD_NEW);

  // From here on, the leader of rebuild can store nothing by itself, as if it died right after each change of the map.
  service.change = () => Promise.reject(new DaosError('NOTLEADER'));
  await dsPoolSvcExclude(xs, engines.svc, [{ rank: 1 }]);
  expect(pool.map.targetsByStatus(STATUS_MOVING)).toEqual([]);
  expect(await pool.load()).toMatchObject({ isUnclean: true });
});

it('a revert stores its outcome with the map', async () => {
  const { pool } = await extend();
  const { version } = pool.map;
  const last = { version, errorStatus: -1007, seconds: 1, found: 2, objects: 3, records: 4, bytes: 5 };
  const record = { isUnclean: true, stoppedVersion: 0, last };
  const targets = pool.map.targetsByStatus(STATUS_MOVING).map(({ id }) => id);
  await pool.changeMap({ op: MapOp.REVERT_REBUILD, version, targets }, () => record);
  expect(await pool.load()).toEqual(record);
});
