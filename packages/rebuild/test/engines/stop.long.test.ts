import { TAG_SYSTEM, type RpcDef } from '@daos/cart';
import { IodType, ObjectType, objectClassByName, objectIdEncode, type ObjectClass } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { CONT_PLACEMENT_FETCH, ContOpenFlag } from '@daos/container/rpc';
import { ManualClock, until } from '@daos/gurt/testing';
import { dcObjOpen, dcObjUpdate } from '@daos/object/dc';
import { POOL_SYSTEM } from '@daos/pool/ds';
import { jest } from '@jest/globals';

import { REBUILD_PREPARE, REBUILD_START, RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';

describe('an engine that stops amid a run', () => {
  const engines = new Engines();
  beforeAll(() => engines.start(2));
  afterAll(() => engines.stop());

  async function callOwn<Req, Rep>(rpc: RpcDef<Req, Rep>, input: Req): Promise<Rep> {
    return (await engines.engine(1).xs.tls(POOL_SYSTEM).caller.call({ rank: 1, tag: TAG_SYSTEM }, rpc, input)).output;
  }

  it("does not wait for the pool's service, which has stopped before it", async () => {
    const pool = await engines.connect();
    const cont = await dcContOpen(pool, await dcContCreate(pool, {}), { flags: ContOpenFlag.RW });
    const { redundancy } = objectClassByName('SX') as ObjectClass;
    const object = dcObjOpen(cont, objectIdEncode({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED, redundancy, 2), { writable: true });
    const iod = { akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] };
    for (let i = 0; i < 20; i++) await dcObjUpdate(object, Buffer.from(`${i}`), [iod], [Buffer.from('v')]);
    const input = { pool: engines.pool, run: { version: pool.mapVersion, op: RebuildOp.RECLAIM, term: 1n, generation: 1 } };
    const { epoch } = await engines.patiently(() => callOwn(REBUILD_PREPARE, input));
    await engines.engine(0).stop();
    // On this clock, a call to the service neither retries nor gives up: only the stop can end it.
    const system = engines.engine(1).xs.tls(POOL_SYSTEM);
    const peer = { ...system.peer(engines.pool), clock: new ManualClock() };
    jest.spyOn(system, 'peer').mockReturnValue(peer);
    const { mock } = jest.spyOn(system.caller, 'call');
    // its scan asks how the container's objects are placed
    await callOwn(REBUILD_START, { ...input, epoch });
    await until(() => mock.calls.some(([, { name }]) => name === CONT_PLACEMENT_FETCH.name) && peer.clock.pendingMs.length > 0);
    let isStopped = false;
    const stop = engines.engine(1).stop();
    await Promise.all([stop.then(() => (isStopped = true)), until(() => isStopped)]);
  });
});
