import { uuidGenerate } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { until } from '@daos/gurt/testing';
import { StorageScanResp } from '@daos/proto/ctl/storage';
import { PoolCreateReq, PoolCreateResp } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../src/context.js';
import { PoolCreator } from '../../src/mgmt/pools/create.js';
import { SystemDb } from '../../src/system/system_db.js';
import { makeMember, makePool } from './records.js';

const OWN = '10.0.0.1:10001';
const FORMER = '10.0.0.2:10001';
const BEFORE = new Date(Date.now() - 60_000).toISOString();
const BEGUN = new Date(Date.now() - 30_000).toISOString();

/** A leader that has just stepped up, and finds a pool in state Creating that the former one left. */
async function afterStepUp(failures = 0): Promise<{ db: SystemDb; creator: PoolCreator; calls: number[] }> {
  const db: SystemDb = new SystemDb((entry) => Promise.resolve(db.apply(entry)));
  await db.addMember(makeMember(0, { address: OWN, lastUpdate: BEFORE }));
  await db.addMember(makeMember(1, { address: FORMER, lastUpdate: BEFORE }));
  await db.addPool({ ...makePool('left'), creator: FORMER, lastUpdate: BEGUN });
  const calls: number[] = [];
  const engine = {
    call: (method: number) => (calls.push(method) <= failures ? Promise.reject(new Error('a rank does not answer')) : Promise.resolve({})),
  };
  const context = {
    ms: { leads: true, ownAddress: OWN, requireLeader: () => db },
    harness: { readyClient: () => engine },
    config: { systemName: 'daos_server' },
    log: { notice: () => undefined, error: () => undefined },
  };
  return { db, calls, creator: new PoolCreator(context as unknown as ServerContext, 20) };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe('a pool that the former leader was creating', () => {
  it('is left alone while an engine runs there that may be at work on it', async () => {
    const { db, creator, calls } = await afterStepUp();
    creator.cleanUpAll();
    await settled();
    expect([calls, db.state.pools.length]).toEqual([[], 1]);
  });

  it.each(['Excluded', 'Errored', 'Joined'] as const)('is cleaned up when that engine is gone, or has started anew (%s)', async (state) => {
    const { db, creator, calls } = await afterStepUp();
    await db.updateMember(1, () => ({ state }));
    creator.cleanUpAll();
    await settled();
    expect([calls, db.state.pools.length]).toEqual([[MgmtMethod.POOL_DESTROY], 0]);
  });
});

it('a pool that could not be cleaned up is tried again: its label and space are taken as long as it is there', async () => {
  const { db, creator, calls } = await afterStepUp(2);
  await db.updateMember(1, () => ({ state: 'Errored' }));
  creator.cleanUpAll();
  await until(() => db.state.pools.length === 0);
  expect([calls.length, db.state.pools.length]).toEqual([3, 0]);
});

it('a pool that engines have made is not taken for abandoned while its record is written', async () => {
  const calls: number[] = [];
  const engine = {
    call: (method: number) => {
      calls.push(method);
      return Promise.resolve(PoolCreateResp.fromPartial({ svcReps: [0] }));
    },
  };
  const usage = { rank: 0, totalBytes: 2n ** 40n, usableBytes: 2n ** 40n };
  const scan = StorageScanResp.fromPartial({ scm: { namespaces: [{ mount: usage }] } });
  const db: SystemDb = new SystemDb((entry) => {
    // as when another engine of the server becomes ready just now
    creator.cleanUpAll();
    return Promise.resolve(db.apply(entry));
  });
  const context = {
    ms: { leads: true, ownAddress: OWN, requireLeader: () => db },
    harness: { instances: [], requireStarted: () => undefined, readyClient: () => engine, waitReadyClient: () => Promise.resolve(engine) },
    transport: { call: () => Promise.resolve(scan) },
    config: { systemName: 'daos_server', engines: [] },
    log: { info: () => undefined, notice: () => undefined, error: () => undefined },
  };
  const creator = new PoolCreator(context as unknown as ServerContext);
  await db.addMember(makeMember(0, { address: OWN }));
  const label = { number: 1, value: { $case: 'strval' as const, value: 'tank' } };
  await creator.create(PoolCreateReq.fromPartial({ uuid: uuidGenerate(), properties: [label], tierBytes: [2n ** 30n] }));
  await settled();
  expect([calls, db.state.pools.map(({ state }) => state)]).toEqual([[MgmtMethod.POOL_CREATE], ['Ready']]);
});
