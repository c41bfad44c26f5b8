import { ContProp, IodType, ObjectType, objectClassByName, objectIdEncode, type Epoch, type Iod, type Uuid } from '@daos/common';
import { dcContCreate, dcContCreateSnapshot, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjOpen, dcObjPunch, dcObjPunchAkeys, dcObjPunchDkey, dcObjUpdate, type DcObject } from '@daos/object/dc';
import { Placement } from '@daos/placement';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcExclude } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';

const SNAPSHOTS = 20;
const NEWEST: Epoch = 0xffff_ffff_ffff_fffen;
const LOST = 3;
const LIMIT_MS = 240_000;
const COMMON = Buffer.from('common');

const single = (akey: string): Iod => ({ akey: Buffer.from(akey), type: IodType.SINGLE, size: 1, recxs: [] });

async function put(obj: DcObject, dkey: string, akey: string): Promise<void> {
  await dcObjUpdate(obj, Buffer.from(dkey), [single(akey)], [Buffer.from('v')]);
}

/** Dkeys, and akeys of the common one. */
interface Keys {
  readonly dkeys: number;
  readonly akeys: number;
}

describe('objects that change from snapshot to snapshot, and lose a copy', () => {
  const engines = new Engines();
  let pool: DcPool;
  let cont: DcCont;
  let container: Uuid;

  beforeAll(async () => {
    await engines.start(4);
    pool = await engines.connect();
    container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
    cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
  }, LIMIT_MS);
  afterAll(() => engines.stop(), LIMIT_MS);

  function placesOf({ oid }: DcObject) {
    const placement = new Placement(pool.map);
    return placement.placeObject(oid, { faultLevel: cont.redundancyLevel, layoutVersion: cont.objectVersion }).shards;
  }

  /** Objects of which the engine has a copy that is going to be lost. */
  function objectsOnLost(count: number): DcObject[] {
    const redundancy = objectClassByName('RP_2G1')?.redundancy ?? 0;
    const found: DcObject[] = [];
    for (let lo = 1n; found.length < count; lo++) {
      const obj = dcObjOpen(cont, objectIdEncode({ hi: 0n, lo }, ObjectType.MULTI_HASHED, redundancy, 1), { writable: true });
      if (placesOf(obj).some(({ rank }) => rank === LOST)) found.push(obj);
    }
    return found;
  }

  /** What each copy lists at an epoch. */
  function keysAt(obj: DcObject, epoch: Epoch): Promise<Keys[]> {
    return Promise.all(
      placesOf(obj).map(async ({ rank, target, shard }) => {
        const unit = { oid: obj.oid, shard, layoutVersion: cont.objectVersion };
        const dkeys = (await engines.content(rank, target, container, unit, [epoch])).map((line) => line.split(' ')[1]);
        return { dkeys: new Set(dkeys).size, akeys: dkeys.filter((dkey) => dkey === COMMON.toString('hex')).length };
      }),
    );
  }

  it(
    'list the same keys in all copies at every snapshot, and now',
    async () => {
      const [growing, shrinking, gone] = objectsOnLost(3) as [DcObject, DcObject, DcObject];
      await put(shrinking, 'common', 'last');
      for (let i = 0; i < SNAPSHOTS; i++) {
        await put(shrinking, `d${i}`, 'a');
        await put(shrinking, 'common', `a${i}`);
      }
      await put(gone, 'common', 'a');
      const snapshots: Epoch[] = [];
      for (let i = 0; i < SNAPSHOTS; i++) {
        snapshots.push(await dcContCreateSnapshot(cont));
        await put(growing, `d${i}`, 'a');
        await put(growing, 'common', `a${i}`);
        await dcObjPunchDkey(shrinking, Buffer.from(`d${i}`));
        await dcObjPunchAkeys(shrinking, COMMON, [Buffer.from(`a${i}`)]);
        if (i === 0) await dcObjPunch(gone);
      }
      await engines.stopRank(LOST);
      const { mapVersion } = await dsPoolSvcExclude(engines.engine(0).xs, engines.svc, [{ rank: LOST }]);
      await engines.run(RebuildOp.REBUILD, mapVersion);
      await engines.finish();
      // any engine is asked for the map, also one that has not heard of the latest
      pool.noteMapVersion(mapVersion);
      await pool.refreshMap({ timeoutMs: 60_000 });
      const both = (keys: Keys): Keys[] => [keys, keys];
      for (const [j, epoch] of [...snapshots, NEWEST].entries()) {
        expect(await keysAt(growing, epoch)).toEqual(both({ dkeys: j > 0 ? j + 1 : 0, akeys: j }));
        expect(await keysAt(shrinking, epoch)).toEqual(both({ dkeys: SNAPSHOTS + 1 - j, akeys: SNAPSHOTS + 1 - j }));
        expect(await keysAt(gone, epoch)).toEqual(both(j === 0 ? { dkeys: 1, akeys: 1 } : { dkeys: 0, akeys: 0 }));
      }
    },
    LIMIT_MS,
  );

  it(
    'are given up where all their copies are lost, and others stay as they are',
    async () => {
      const on = (rank: number) => engines.objects(rank, 0, container);
      const kept = await on(0);
      expect(kept.length).toBeGreaterThan(0);
      await engines.stopRank(1);
      await engines.stopRank(2);
      const { mapVersion } = await dsPoolSvcExclude(engines.engine(0).xs, engines.svc, [{ rank: 1 }, { rank: 2 }], { force: true });
      const progress = await engines.run(RebuildOp.REBUILD, mapVersion);
      expect(progress.objects).toBe(progress.found);
      const version = await engines.finish();
      await engines.run(RebuildOp.RECLAIM, version);
      // the last engine has both copies now
      expect(await on(0)).toEqual(expect.arrayContaining(kept));
    },
    LIMIT_MS,
  );
});
