import { ChecksumType, PoolProp } from '@daos/common';
import { dcContCreateSnapshot, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { seededRandom } from '@daos/gurt';
import { dcObjFetch, dcObjOpen, dcObjPunchDkey, dcObjRepair, dcObjUpdate, dcObjVerify } from '@daos/object/dc';
import { OBJ_REPAIR } from '@daos/object/internal';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcSetProp } from '@daos/pool/ds';

import { Engines } from './engines.js';
import { CELL_BYTES, DKEY, Images, Tracked, array, single } from './images.js';

const { CRC32, OFF } = ChecksumType;
const RECLAIM_TIME = 4n;

describe('the repair of an object', () => {
  const engines = new Engines();
  let pool: DcPool;

  beforeAll(async () => {
    await engines.start(4);
    await dsPoolSvcSetProp(engines.engine(0).xs, engines.svc, [{ number: PoolProp.RECLAIM, value: RECLAIM_TIME }]);
    pool = await engines.connect();
  });
  afterAll(() => engines.stop());

  it('keeps the newest version of each value when a shard has missed some modifications and received later ones', async () => {
    const images = await Images.create(engines, pool);
    const random = seededRandom(1);
    const all = ['RP_2G1', 'RP_3G1', 'EC_2P1G1', 'EC_2P2G1'].flatMap((name) =>
      Array.from({ length: 12 }, () => new Tracked(images.object(name), random)),
    );
    const modify = async (rounds: number): Promise<void> => {
      for (let round = 0; round < rounds; round++) await Promise.all(all.map((one) => one.modify()));
    };
    await modify(3);
    await images.take(1);
    await modify(2);
    const epoch = await dcContCreateSnapshot(images.cont);
    await images.restore();
    await modify(1);
    const ranks = new Set<number>();
    for (const one of all) {
      const result = await dcObjRepair(one.obj, { force: true });
      for (const rank of result.ranks) ranks.add(rank);
      expect([one.log, result.lost, await one.read(epoch), await one.read()]).toEqual([one.log, 0, ...one.states.slice(-2)]);
      await dcObjVerify(one.obj);
      await dcObjVerify(one.obj, { epoch });
    }
    expect([...ranks]).toEqual([1]);
  });

  it.each(['RP_2G1', 'EC_2P1G1'])('loses no concurrent write to keys whose punch a shard has missed (%s)', async (name) => {
    const images = await Images.create(engines, pool);
    const obj = images.object(name);
    const keys = Array.from({ length: 40 }, (_, i) => Buffer.from(`key ${i}`));
    const put = (key: Buffer, text: string) => dcObjUpdate(obj, key, [single(3)], [Buffer.from(text)]);
    await Promise.all(keys.map((key) => put(key, 'old')));
    await images.take(obj.placesOf(0)[0]?.rank ?? 0);
    await Promise.all(keys.map((key) => dcObjPunchDkey(obj, key)));
    await images.restore();
    const repair = dcObjRepair(obj);
    for (const key of keys) await put(key, 'new');
    expect(await repair).toMatchObject({ lost: 0 });
    await dcObjVerify(obj);
    for (const key of keys) expect(Buffer.from((await dcObjFetch(obj, key, [single(3)], []))[0]?.data ?? []).toString()).toBe('new');
  });

  it.each([
    ['RP_2G1', CRC32, [0], { repaired: 1, lost: 0 }],
    ['RP_2G1', CRC32, [0, 1], { repaired: 0, lost: 1 }],
    ['RP_2G1', OFF, [0], { repaired: 0, lost: 1 }],
    ['RP_3G1', OFF, [0], { repaired: 1, lost: 0 }],
    ['EC_2P1G1', CRC32, [0], { repaired: 1, unverified: 0, lost: 0 }],
    ['EC_2P1G1', OFF, [2], { repaired: 1, unverified: 1, lost: 0 }],
    ['EC_2P2G1', OFF, [1], { repaired: 1, unverified: 0, lost: 0 }],
  ])('of class %s with checksum type %i and corrupt cells %j gives %j', async (name, checksum, cells, expected) => {
    const images = await Images.create(engines, pool, checksum);
    const obj = images.object(name);
    const value = seededRandom(2).bytes(16 * CELL_BYTES);
    const iods = [array(0, value.length), single(value.length)];
    await dcObjUpdate(obj, DKEY, iods, [value, value]);
    await images.settle();
    const shards = cells.map((cell) => obj.erasure?.memberOf(DKEY, cell) ?? cell);
    for (const { rank, shard } of obj.placesOf(0).filter((place) => shards.includes(place.shard))) {
      await engines.damage(rank, 0, images.cont.uuid, { oid: obj.oid, shard, layoutVersion: images.cont.objectVersion });
    }
    expect(await dcObjRepair(obj)).toMatchObject(expected);
    if (expected.lost > 0) return;
    await dcObjVerify(obj);
    expect((await dcObjFetch(obj, DKEY, iods, [])).map(({ data }) => value.equals(data))).toEqual([true, true]);
  });

  it('brings a key that one of two replicas has deleted and aggregated back only if forced', async () => {
    const images = await Images.create(engines, pool);
    const obj = images.object('RP_2G1');
    await dcObjUpdate(obj, DKEY, [single(3)], [Buffer.from('old')]);
    await images.take(obj.placesOf(0)[0]?.rank ?? 0);
    await dcObjPunchDkey(obj, DKEY);
    await images.aggregate();
    await images.restore();
    expect(await dcObjRepair(obj)).toMatchObject({ repaired: 0, ambiguous: 1 });
    expect(await dcObjRepair(obj, { force: true })).toMatchObject({ repaired: 1, ambiguous: 0 });
    await dcObjVerify(obj);
  });

  it('is refused by the server for a read-only handle', async () => {
    const { cont, oid } = (await Images.create(engines, pool)).object('RP_2G1');
    const obj = dcObjOpen(await dcContOpen(pool, cont.uuid, { flags: ContOpenFlag.RO }), oid, { writable: false });
    const { shard, endpoint } = obj.address(0);
    const head = obj.head({ shard, flags: 0, apiFlags: 0, dtiHlc: 0n });
    await expect(engines.client.call(endpoint, OBJ_REPAIR, { head, force: false })).rejects.toThrow(/NO_PERM/);
  });
});
