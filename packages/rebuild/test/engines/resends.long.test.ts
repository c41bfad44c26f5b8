import type { CartContext } from '@daos/cart';
import { Cond, ContProp, DaosError, IodType, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjFetch, dcObjOpen, dcObjUpdate, type DcObject } from '@daos/object/dc';
import { dsPoolSvcDrain, dsPoolSvcExtend } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import { Engines, TARGETS } from './engines.js';

const TIMEOUT_MS = 240_000;
const OBJECTS = 24;
const KEY = Buffer.from('key');
const iods = (size: number) => [{ akey: KEY, type: IodType.SINGLE, size, recxs: [] }];
const put = (obj: DcObject, value: string, flags = 0) =>
  dcObjUpdate(obj, KEY, iods(value.length), [Buffer.from(value)], { flags, timeoutMs: TIMEOUT_MS });
const get = async (obj: DcObject) => Buffer.from((await dcObjFetch(obj, KEY, iods(0)))[0]?.data ?? []).toString();

describe('an update that gets no reply until its object has moved', () => {
  let engines: Engines;
  let cont: DcCont;

  beforeEach(async () => {
    engines = new Engines();
    await engines.start(3, 2);
    const pool = await engines.connect();
    const container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
    cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
  }, TIMEOUT_MS);
  afterEach(async () => {
    await engines.stop();
  }, TIMEOUT_MS);

  /** The next `count` updates time out when `released` resolves. Every other one reaches its target. Resolves when they were sent. */
  function loseUpdates(count: number, released: Promise<void>): Promise<void> {
    const { client } = engines;
    const call = client.call.bind(client);
    let [begun, sent] = [0, 0];
    return new Promise((allSent) => {
      const lossy: CartContext['call'] = async (to, rpc, input, options) => {
        if (!rpc.name.includes('UPDATE') || begun === count) return call(to, rpc, input, options);
        if (begun++ % 2 === 0) await call(to, rpc, input, options);
        if (++sent === count) allSent();
        await released;
        throw new DaosError('TIMEDOUT', 'injected');
      };
      client.call = lossy;
    });
  }

  async function drain(): Promise<number> {
    return (await dsPoolSvcDrain(engines.engine(0).xs, engines.svc, [{ rank: 1 }])).mapVersion;
  }

  async function extend(): Promise<number> {
    await engines.createTargets(2);
    return (await dsPoolSvcExtend(engines.engine(0).xs, engines.svc, { ranks: [2], targetsPerRank: TARGETS })).mapVersion;
  }

  it.each([
    ['a drain', drain, [2]],
    ['an extension', extend, []],
  ])(
    'is applied exactly once after %s',
    async (_, change, without) => {
      const { redundancy, groupCount } = objectClassByName('S1') as NonNullable<ReturnType<typeof objectClassByName>>;
      const objects = Array.from({ length: OBJECTS }, (_, i) => {
        const oid = objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, redundancy, groupCount);
        return dcObjOpen(cont, oid, { writable: true });
      });
      const ranks = () => objects.map((obj) => obj.placeOf(0).rank);
      const ranksBefore = ranks();
      let release = (): void => undefined;
      const sent = loseUpdates(OBJECTS, new Promise((resolve) => (release = resolve)));
      // a second insertion would fail with DER_EXIST
      const inserted = Promise.all(objects.map((obj) => put(obj, 'once', Cond.DKEY_INSERT)));
      await sent;
      await engines.run(RebuildOp.REBUILD, await change(), without);
      await engines.finish();
      await cont.pool.query({ bits: 0, timeoutMs: TIMEOUT_MS });
      release();
      await inserted;
      expect(await Promise.all(objects.map(get))).toEqual(objects.map(() => 'once'));
      const movedParities = ranks().flatMap((rank, i) => (rank === ranksBefore[i] ? [] : [i % 2]));
      expect(new Set(movedParities)).toEqual(new Set([0, 1]));
    },
    TIMEOUT_MS,
  );
});
