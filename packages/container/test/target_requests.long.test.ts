import { DaosError } from '@daos/common';
import { until } from '@daos/gurt/testing';
import { POOL_SYSTEM } from '@daos/pool/ds';
import { jest } from '@jest/globals';

import { dcContCreate, dcContOpen, type DcCont } from '../src/dc/index.js';
import { SystemFixture } from './system_fixture.js';

const system = new SystemFixture();
let cont: DcCont;

const lookUpHandle = () => system.engine(1).xs.onTarget(0, 'probe.lookup', { pool: system.pool, handle: cont.handle });
const ask = (operation: string) =>
  system.engine(1).xs.onSystem(operation, { pool: system.pool, container: cont.uuid, handle: cont.handle });

beforeAll(async () => {
  await system.start(2);
  await system.createPool();
  const pool = await system.connect();
  cont = await dcContOpen(pool, await dcContCreate(pool, { label: 'data' }));
  // The pool map, which names the service, may reach this rank after the handle.
  await until(() => ask('cont.fetchHandle').then(Boolean, () => false));
});
afterAll(() => system.stop());

it('a target admits a handle that it has seen revoked if the service has it, as after an open that was repeated without it', async () => {
  await system.engine(1).xs.onTargets('cont.revoke', { pool: system.pool, handles: [cont.handle] });
  expect(await lookUpHandle()).toMatchObject({ wasCached: false, containerUuid: cont.uuid });
});

describe('a pool whose start meets disk errors', () => {
  beforeAll(async () => {
    const { storage } = system.engine(1).xs.tls(POOL_SYSTEM);
    jest.spyOn(Object.getPrototypeOf(storage) as typeof storage, 'readMap').mockRejectedValue(new DaosError('NVME_IO'));
    await system.restart(1);
  });

  it('is unreachable for clients, not lost, also through a target whose own shard has opened', async () => {
    await expect(lookUpHandle()).rejects.toMatchObject({ der: 'UNREACH' });
    await expect(ask('cont.fetchHandle')).rejects.toMatchObject({ der: 'UNREACH' });
  });

  it('has aggregation ask again soon, instead of taking its containers for destroyed', async () => {
    await expect(ask('cont.fetchHistory')).rejects.toMatchObject({ der: 'BUSY' });
  });

  it('starts when they have ended', async () => {
    jest.restoreAllMocks();
    await until(() => system.engine(1).xs.tls(POOL_SYSTEM).poolIds().length > 0);
    expect(await lookUpHandle()).toMatchObject({ containerUuid: cont.uuid });
  });
});
