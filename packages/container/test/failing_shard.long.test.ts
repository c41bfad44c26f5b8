import { setTimeout } from 'node:timers/promises';

import { dcContClose, dcContCreate, dcContDestroy, dcContOpen } from '../src/dc/index.js';
import { SystemFixture } from './system_fixture.js';

const system = new SystemFixture();
afterAll(() => system.stop());

it('a container opens, and its destruction waits for the exclusion, while the shards of a rank are closed for a faulty device', async () => {
  await system.start(2);
  await system.createPool();
  const pool = await system.connect();
  await dcContCreate(pool, { label: 'data' });
  await system.engine(1).xs.onTargets('pool.childSuspend', system.pool);
  const cont = await dcContOpen(pool, 'data');
  expect(cont.label).toBe('data');
  await dcContClose(cont);

  const outcome = dcContDestroy(pool, 'data').catch((error: unknown) => error);
  await setTimeout(500);
  await system.leave(1);
  expect(await outcome).toBeUndefined();
}, 60_000);
