import { setTimeout as sleep } from 'node:timers/promises';

import { TAG_SYSTEM, type RpcDef } from '@daos/cart';
import { IodType, ObjectType, objectClassByName, objectIdEncode, pause, type ObjectClass } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjOpen, dcObjUpdate } from '@daos/object/dc';
import { POOL_SYSTEM } from '@daos/pool/ds';

import { REBUILD_PREPARE, REBUILD_START, RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';

/** Half of the time for which a target asks the pool's service before it gives up. */
const HALF_OF_RETRIES_MS = 10_000;
/** Time for the scan to ask. Where that is too short, the run ends before it asks, and the test passes without meeting the case. */
const ASKED_AFTER_MS = 200;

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
    // its scan asks how the container's objects are placed
    await callOwn(REBUILD_START, { ...input, epoch });
    await pause(ASKED_AFTER_MS);
    const retries = new AbortController();
    const stillAsking = sleep(HALF_OF_RETRIES_MS, 'still asking', { signal: retries.signal });
    const stopped = engines.engine(1).stop();
    expect(await Promise.race([stopped.then(() => 'stopped'), stillAsking])).toBe('stopped');
    retries.abort();
  });
});
