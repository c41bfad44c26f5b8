import {
  ComponentStatus,
  ContProp,
  IodType,
  ObjectType,
  isDaosError,
  objectClassByName,
  objectIdEncode,
  type Iod,
  type ObjectId,
  type Uuid,
} from '@daos/common';
import { dcContCreate, dcContCreateSnapshot, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import { dcObjOpen, dcObjPunchAkeys, dcObjUpdate, type DcObject } from '@daos/object/dc';
import { Placement, type ShardPlace } from '@daos/placement';
import { POOL_SYSTEM, dsDeviceList, dsDeviceSetFaulty, dsPoolSvcExclude } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';

const OBJECTS = 30;
const NEWEST = 0xffff_ffff_ffff_fffen;

function oidOf(className: string, lo: number): ObjectId {
  const found = objectClassByName(className);
  if (!found) throw new Error(`no class ${className}`);
  return objectIdEncode({ hi: 0n, lo: BigInt(lo) }, ObjectType.MULTI_HASHED, found.redundancy, found.groupCount);
}

const single = (akey: string, size: number): Iod => ({ akey: Buffer.from(akey), type: IodType.SINGLE, size, recxs: [] });
/** Records of one byte; none when `size` is 0. */
const array = (idx: bigint, nr: number, size = 1): Iod => ({
  akey: Buffer.from('array'),
  type: IodType.ARRAY,
  size,
  recxs: [{ idx, nr: BigInt(nr) }],
});
const LONG_KEY = Buffer.alloc(3000, 'key');
/** Of all arrays. */
const END = 1n << 63n;
const DAMAGED = 8;

async function put(obj: DcObject, dkey: string, akey: string, value: Buffer): Promise<void> {
  await dcObjUpdate(obj, Buffer.from(dkey), [single(akey, value.length)], [value]);
}

describe('four engines', () => {
  const engines = new Engines();
  let cont: DcCont;
  let container: Uuid;
  /** Objects with three copies, of which one is damaged, and what a sound one has. */
  const damaged: { readonly obj: DcObject; readonly sound: readonly string[] }[] = [];

  beforeAll(async () => {
    await engines.start(4);
    const pool = await engines.connect();
    const props = [
      { number: ContProp.REDUN_LVL, value: 1n },
      { number: ContProp.CSUM, value: 2n },
    ];
    container = await dcContCreate(pool, { props });
    cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
  }, 180_000);
  afterAll(() => engines.stop(), 180_000);

  it('copy what an excluded one had, as it was at every snapshot', async () => {
    const objects = Array.from({ length: OBJECTS }, (_, i) => dcObjOpen(cont, oidOf('RP_2G1', i + 1), { writable: true }));
    for (const [i, obj] of objects.entries()) {
      await put(obj, 'd', 'a', Buffer.from(`first of ${i}`));
      await put(obj, 'd', 'large', Buffer.alloc(i % 10 === 0 ? 1 << 20 : 5000, i));
    }
    const [extreme] = objects as [DcObject];
    await dcObjUpdate(extreme, LONG_KEY, [array(END - 100n, 100)], [Buffer.alloc(100, 'x')]);
    const snapshot = await dcContCreateSnapshot(cont);
    await dcObjUpdate(extreme, LONG_KEY, [array(END - 60n, 20, 0)], [Buffer.alloc(0)]);
    for (let lo = 1000; damaged.length < DAMAGED; lo++) await damageOneCopy(dcObjOpen(cont, oidOf('RP_3G1', lo), { writable: true }));
    for (const [i, obj] of objects.entries()) {
      await put(obj, 'd', 'a', Buffer.from(`second of ${i}`));
      if (i % 3 === 0) await dcObjPunchAkeys(obj, Buffer.from('d'), [Buffer.from('large')]);
    }
    await engines.stopRank(3);
    const { mapVersion } = await dsPoolSvcExclude(engines.engine(0).xs, engines.svc, [{ rank: 3 }]);
    const progress = await engines.run(RebuildOp.REBUILD, mapVersion);
    expect(progress.objects).toBe(progress.found);
    expect(progress.objects).toBeGreaterThan(0n);
    await engines.finish();
    await expectCopies(objects, [snapshot, NEWEST]);
  }, 180_000);

  it('copy another one where a copy is damaged, and repair that', async () => {
    for (const { obj, sound } of damaged) {
      const copies = await copiesOf(obj, [NEWEST]);
      expect(copies.filter((copy) => `${copy}` === `${sound}`)).toHaveLength(3);
    }
  }, 180_000);

  it('lose the targets of a device that has failed, and only those', async () => {
    const { xs } = engines.engine(2);
    const [device] = await dsDeviceList(xs);
    await dsDeviceSetFaulty(xs, device?.uuid ?? '');
    const statesOf = (rank: number) =>
      engines
        .engine(0)
        .xs.tls(POOL_SYSTEM)
        .services.lookup(engines.pool)
        .leader.map.targets.filter((target) => target.rank === rank)
        .map(({ status }) => status);
    await until(() => statesOf(2).includes(ComponentStatus.DOWN), 50);
    expect([0, 1].flatMap(statesOf)).toEqual([ComponentStatus.UPIN, ComponentStatus.UPIN]);
  }, 180_000);

  function placesOf({ oid }: DcObject) {
    const { map } = engines.engine(0).xs.tls(POOL_SYSTEM).lookup(engines.pool);
    if (!map) throw new Error('no map');
    return new Placement(map).placeObject(oid, { faultLevel: cont.redundancyLevel, layoutVersion: cont.objectVersion }).shards;
  }

  function copiesOf(obj: DcObject, epochs: readonly bigint[]): Promise<string[][]> {
    const { oid } = obj;
    const layoutVersion = cont.objectVersion;
    return Promise.all(
      placesOf(obj).map(({ rank, target, shard }) => engines.content(rank, target, container, { oid, shard, layoutVersion }, epochs)),
    );
  }

  /** A client hears of a commit before the followers do. */
  async function isDecidedEverywhere(obj: DcObject): Promise<boolean> {
    try {
      await copiesOf(obj, [NEWEST]);
      return true;
    } catch (error) {
      if (isDaosError(error, 'INPROGRESS')) return false;
      throw error;
    }
  }

  /** Of an object that loses a copy with rank 3, and is read first from this or that of the others. */
  async function damageOneCopy(obj: DcObject): Promise<void> {
    const left = placesOf(obj).filter(({ rank }) => rank !== 3);
    if (left.length !== 2) return;
    await put(obj, 'd', 'a', Buffer.alloc(5000, 'sound'));
    await until(() => isDecidedEverywhere(obj));
    const [sound = []] = await copiesOf(obj, [NEWEST]);
    const { rank, target, shard } = left[damaged.length % 2] as ShardPlace;
    await engines.damage(rank, target, container, { oid: obj.oid, shard, layoutVersion: cont.objectVersion });
    damaged.push({ obj, sound });
  }

  /** All copies of all objects are equal, and on engines that are there. */
  async function expectCopies(objects: readonly DcObject[], epochs: readonly bigint[]): Promise<void> {
    for (const obj of objects) {
      const copies = await copiesOf(obj, epochs);
      expect(copies[0]?.length).toBeGreaterThan(0);
      for (const copy of copies) expect(copy).toEqual(copies[0]);
    }
  }
});
