import { PoolProp, objectIdClass, pause, uuidGenerate, type Epoch } from '@daos/common';
import { dcContCreateSnapshot, dcContDestroy } from '@daos/container/dc';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';
import { dcObjFetch, dcObjPunch, dcObjPunchDkey, dcObjUpdate, dcObjVerify, type DcObject } from '@daos/object/dc';
import type { ShardPlace } from '@daos/placement';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcDrain, dsPoolSvcSetProp } from '@daos/pool/ds';
import { jest } from '@jest/globals';

import { SessionCalls } from '../../src/ds/reconcile/calls.js';
import { RECONCILE_SURVEY } from '../../src/reconcile_rpc.js';
import { RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';
import { CELL_BYTES, DKEY, Images, Tracked, array, dkeysOf, single } from './images.js';

const CLASSES = ['RP_2G1', 'RP_3G1', 'EC_2P1G1', 'EC_2P1G1', 'EC_2P1G1', 'EC_2P2G1'];
const RECLAIM_TIME = 4n;
const BEYOND_GAP_MS = 1100;
const STRIPE = array(0, 2 * CELL_BYTES);

const put = (obj: DcObject, dkey: string, text = dkey) => dcObjUpdate(obj, Buffer.from(dkey), [single(text.length)], [Buffer.from(text)]);
const putStripe = (obj: DcObject, text: string) => dcObjUpdate(obj, DKEY, [STRIPE], [Buffer.alloc(2 * CELL_BYTES, text)]);
const getStripe = async (obj: DcObject) => Buffer.from((await dcObjFetch(obj, DKEY, [STRIPE], []))[0]?.data ?? []);
const ranksOf = (obj: DcObject) => obj.placesOf(0).map(({ rank }) => rank) as [number, number, number];

/**
 * A target cannot prove that it has not aggregated what is older than the gap, which is one second here. Whether a write can be rolled
 * back would thus depend on the speed of a test that has held aggregation.
 */
function reportNoAggregation(): void {
  const { call } = SessionCalls.prototype;
  jest.spyOn(SessionCalls.prototype, 'call').mockImplementation(async function (this: SessionCalls, at, rpc, input, data) {
    const result = await call.call(this, at, rpc, input, data);
    if (rpc.name === RECONCILE_SURVEY.name) Object.assign(result.output as object, { aggregatedTo: 0n });
    return result as never;
  });
}

describe('reconciling ranks that were restored from different moments', () => {
  const engines = new Engines();
  let pool: DcPool;
  let images: Images;

  beforeAll(async () => {
    await engines.start(4);
    await dsPoolSvcSetProp(engines.engine(0).xs, engines.svc, [{ number: PoolProp.RECLAIM, value: RECLAIM_TIME }]);
    pool = await engines.connect();
  });
  beforeEach(async () => void (images = await Images.create(engines, pool)));
  afterEach(() => dcContDestroy(pool, images.cont.uuid, { force: true }));
  afterEach(() => void jest.restoreAllMocks());
  afterAll(() => engines.stop());

  it.each(seedsOf('engines/reconcile', 4))(
    'leaves whole versions, no older than redundancy allows, despite interruptions (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      const aggregates = seed % 2 === 0;
      if (!aggregates) reportNoAggregation();
      const all = Array.from({ length: 60 }, (_, i) => new Tracked(images.object(CLASSES[i % CLASSES.length] as string), random));
      const phaseOf = [0, 1, 2, 3].map((rank) => (seed % 4 === 0 ? 3 * Math.min(rank, 1) : rank));
      const ends: number[][] = [];
      let snapshot: Epoch | undefined;
      for (let phase = 0; phase < 4; phase++) {
        for (let round = 0; round < 4; round++)
          await Promise.all(all.filter(() => random.below(2 + phase) === 0).map((one) => one.modify()));
        ends.push(all.map(({ states }) => states.length - 1));
        for (const { log } of all) log.push('|');
        if (phase === 1 && seed % 3 === 0) snapshot = await dcContCreateSnapshot(images.cont);
        if (aggregates && random.below(3) > 0) await images.aggregate();
        if (phase < 3) await images.take(...[0, 1, 2, 3].filter((rank) => phaseOf[rank] === phase));
      }
      await images.restore();
      for (const ms of [100, 200, 300]) await images.reconcile(AbortSignal.timeout(ms)).catch(() => undefined);
      const result = await images.reconcile();
      expect(await images.reconcile()).toEqual(result);

      const wrong: string[] = [];
      let lost = 0;
      for (const [i, one] of all.entries()) {
        const { kind, allowedFailures } = objectIdClass(one.obj.oid);
        const phases = ranksOf(one.obj)
          .map((rank) => phaseOf[rank] as number)
          .sort();
        const endOf = (member: number, upTo = 3) => ends[Math.min(phases.at(member) as number, upTo)]?.[i] as number;
        const isCovered = endOf(allowedFailures) === endOf(-1);
        const cells = [0, 1, 2].map((cell) => ranksOf(one.obj)[one.obj.erasure?.memberOf(DKEY, cell) ?? cell]);
        const report = (what: string) => wrong.push(`${kind}+${allowedFailures} on ${cells.join()}: ${what} after ${one.log.join(' ')}`);
        let isLost = false;
        for (const [epoch, upTo] of [[undefined, 3], ...(snapshot ? [[snapshot, 1] as const] : [])] as const) {
          const allowed = one.states.slice(endOf(isCovered ? -1 : 0, upTo), endOf(-1, upTo) + 1);
          const state = await one.read(epoch);
          if (state?.some((digest, akey) => !allowed.some((other) => other[akey] === digest))) report(`wrong data at ${epoch}`);
          await dcObjVerify(one.obj, epoch ? { epoch } : {}).catch((error: unknown) => {
            isLost = true;
            if (isCovered || !aggregates || !/CSUM|DATA_LOSS/.test(String(error))) report(String(error));
          });
        }
        lost += Number(isLost);
      }
      expect(wrong).toEqual([]);
      expect(result.lostObjects).toBe(lost);
    },
  );

  it.each(['RP_2G1', 'EC_2P1G1'])('brings a large object of class %s up to date, and removes what was aggregated away', async (name) => {
    const [large, deleted] = [images.object(name), images.object('RP_4G1')];
    const keys = Array.from({ length: 700 }, (_, i) => `key ${i}`);
    await Promise.all([put(deleted, 'key'), ...keys.slice(0, 600).map((key) => put(large, key))]);
    const [rank] = ranksOf(large);
    await images.take(rank);
    await Promise.all(keys.slice(500).map((key) => put(large, key, 'new')));
    await Promise.all([dcObjPunch(deleted), ...keys.slice(0, 50).map((key) => dcObjPunchDkey(large, Buffer.from(key)))]);
    await dcObjUpdate(large, DKEY, [array(0, 3 << 20)], [Buffer.alloc(3 << 20, 'large')]);
    await images.aggregate();
    await images.restore();
    expect(await images.reconcile()).toMatchObject({ lostObjects: 0 });
    await dcObjVerify(large);
    expect(await dkeysOf(large)).toEqual([...keys.slice(50), 'dkey'].sort());
    expect((await engines.objects(rank, 0, images.cont.uuid)).map(({ oid }) => oid)).not.toContainEqual(deleted.oid);
  });

  it.each([false, true])('handles a stripe of which each shard has another version (aggregated: %s)', async (aggregates) => {
    const obj = images.object('EC_2P1G1');
    for (const [i, rank] of ranksOf(obj).entries()) {
      await putStripe(obj, `version ${i}`);
      if (aggregates) await images.aggregate();
      if (i < 2) await images.take(rank);
    }
    await images.restore();
    for (let i = 0; i < 2; i++) expect(await images.reconcile()).toMatchObject({ lostObjects: Number(aggregates) });
    if (aggregates) {
      await expect(getStripe(obj)).rejects.toThrow(/CSUM|DATA_LOSS/);
      await putStripe(obj, 'version 1');
      // The lost write may have reached into the next stripe.
      await dcObjUpdate(obj, DKEY, [array(2 * CELL_BYTES, 2 * CELL_BYTES)], [Buffer.alloc(2 * CELL_BYTES)]);
    }
    expect(await getStripe(obj)).toEqual(Buffer.alloc(2 * CELL_BYTES, 'version 1'));
    await dcObjVerify(obj);
  });

  it.each([
    ['rolls a stripe back that only its parity shard has', false],
    ['gives such a stripe up if aggregation may have removed its earlier version', true],
  ])('%s', async (_, mayBeAggregated) => {
    if (!mayBeAggregated) reportNoAggregation();
    const obj = images.object('EC_2P1G1');
    for (const cell of [0, 1, 2]) {
      await dcObjUpdate(obj, DKEY, [array(2 * cell * CELL_BYTES, 2 * CELL_BYTES)], [Buffer.alloc(2 * CELL_BYTES, 'data')]);
      await pause(BEYOND_GAP_MS);
      if (cell < 2) await images.take(ranksOf(obj)[obj.erasure!.memberOf(DKEY, cell)]!);
    }
    await images.restore();
    expect(await images.reconcile()).toMatchObject({ lostObjects: Number(mayBeAggregated) });
  });

  it.each(['S1', 'RP_2G1'])('reports the time of the last modification, here a punch in class %s', async (name) => {
    expect(await images.reconcile()).toMatchObject({ lastModified: 0n });
    const obj = images.object(name);
    await put(obj, 'key');
    await images.settle();
    const before = images.now();
    await dcObjPunch(obj);
    await images.settle();
    const after = images.now();
    await images.onAll('release');
    for (const rank of ranksOf(obj)) while ((await engines.objects(rank, 0, images.cont.uuid)).length > 0) await images.settle();
    const { lastModified } = await images.reconcile();
    expect([before <= lastModified, lastModified <= after]).toEqual([true, true]);
  });

  it('decides prepared transactions without the votes of older images', async () => {
    const obj = images.object('RP_3G1');
    const participants = obj.placesOf(0);
    // From the oldest image to the newest: prepared, committed or unknown.
    for (const standings of ['ppp', '-pp', '--p', 'pp-', 'p--', 'pcp']) {
      const attempt = { id: { uuid: uuidGenerate(), hlc: images.now() }, epoch: images.now(), dkey: Buffer.from(standings), participants };
      for (const [i, { rank, shard }] of participants.entries()) {
        const oid = { oid: obj.oid, shard, layoutVersion: obj.cont.objectVersion };
        if (standings[i] !== '-') await images.on(rank, 'prepare', { ...attempt, oid, commits: standings[i] === 'c' });
        images.moments.set(rank, images.now());
      }
      await images.reconcile();
      expect(await images.onAll('undecided')).toEqual([0, 0, 0, 0]);
    }
    await dcObjVerify(obj);
    expect(await dkeysOf(obj)).toEqual(['--p', '-pp', 'pcp', 'ppp']);
  });

  it('keeps the intact bytes of an older image where those of the newer one are corrupt', async () => {
    const obj = images.object('RP_2G1');
    const bytes = Buffer.from(seededRandom(1).bytes(2 * CELL_BYTES));
    await dcObjUpdate(obj, DKEY, [STRIPE], [bytes]);
    const [older, newer] = obj.placesOf(0) as [ShardPlace, ShardPlace];
    await images.take(older.rank);
    await dcObjUpdate(obj, DKEY, [single(1)], [Buffer.from('x')]);
    await images.restore();
    await engines.damage(newer.rank, newer.target, images.cont.uuid, {
      oid: obj.oid,
      shard: newer.shard,
      layoutVersion: images.cont.objectVersion,
    });
    await images.reconcile();
    await dcObjVerify(obj);
    expect(bytes.equals(await getStripe(obj))).toBe(true);
  });

  it('does not take a shard for deleted that an image lacks because it predates a rebuild', async () => {
    const objects = Array.from({ length: 24 }, (_, i) => images.object(i % 2 ? 'RP_2G1' : 'EC_2P1G1'));
    await Promise.all(objects.map((obj) => putStripe(obj, 'kept')));
    for (const rank of [1, 2]) await images.take(rank);
    const { mapVersion } = await dsPoolSvcDrain(engines.engine(0).xs, engines.svc, [{ rank: 3 }]);
    await engines.run(RebuildOp.REBUILD, mapVersion);
    await engines.finish();
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    await images.restore();
    expect(await images.reconcile()).toMatchObject({ lostObjects: 0 });
    for (const obj of objects) {
      await dcObjVerify(obj);
      expect(await getStripe(obj)).toEqual(Buffer.alloc(2 * CELL_BYTES, 'kept'));
    }
  });
});
