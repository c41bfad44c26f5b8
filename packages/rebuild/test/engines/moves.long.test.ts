import { seededRandom, type Random } from '@daos/gurt';
import {
  Cond,
  ContProp,
  IodType,
  ObjectType,
  objectClassByName,
  objectIdEncode,
  type Epoch,
  type Iod,
  type PoolMap,
  type UnitOid,
  type Uuid,
} from '@daos/common';
import { dcContClose, dcContCreate, dcContCreateSnapshot, dcContDestroy, dcContList, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import { dcObjFetch, dcObjOpen, dcObjPunch, dcObjPunchAkeys, dcObjPunchDkey, dcObjUpdate, type DcObject } from '@daos/object/dc';
import { Placement } from '@daos/placement';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcDrain, dsPoolSvcExtend, dsPoolSvcReint } from '@daos/pool/ds';

import { REBUILD_DISCARD, RebuildOp } from '../../src/rpc.js';
import { Engines, TARGETS } from './engines.js';

const CLASSES = ['S1', 'SX', 'EC_2P1G1', 'RP_2G1', 'RP_3G1'];
const OBJECTS_PER_CLASS = 6;
const WRITERS = 4;
const NEWEST: Epoch = 0xffff_ffff_ffff_fffen;
const HOOK_MS = 240_000;
/** Nobody changes it. */
const LASTING = Buffer.alloc(100_000, 'lasting');

const single = (akey: string, size: number): Iod => ({ akey: Buffer.from(akey), type: IodType.SINGLE, size, recxs: [] });

/** Changes keys that are its own, and knows what was acknowledged last. */
class Writer {
  readonly known = new Map<string, string>();
  private count = 0;

  constructor(
    private readonly objects: readonly DcObject[],
    private readonly no: number,
    private readonly random: Random,
  ) {}

  async write(isStopped: () => boolean): Promise<void> {
    while (!isStopped()) await this.step();
  }

  async step(): Promise<void> {
    const { random, no, known } = this;
    const at = random.below(this.objects.length);
    const obj = this.objects[at] as DcObject;
    const dkey = `w${no}.${random.below(2)}`;
    const akey = `a${random.below(2)}`;
    const roll = random.below(8);
    const ifItExists = (flags: number) => ({ flags: known.get(`${at} ${dkey} ${akey}`) && random.below(2) === 0 ? flags : 0 });
    if (roll === 0) {
      await dcObjPunchDkey(obj, Buffer.from(dkey), ifItExists(Cond.PUNCH));
      for (const other of ['a0', 'a1']) known.set(`${at} ${dkey} ${other}`, '');
    } else if (roll < 3) {
      await dcObjPunchAkeys(obj, Buffer.from(dkey), [Buffer.from(akey)], ifItExists(Cond.PUNCH));
      known.set(`${at} ${dkey} ${akey}`, '');
    } else {
      const value = `${no}: ${++this.count}`;
      await dcObjUpdate(obj, Buffer.from(dkey), [single(akey, value.length)], [Buffer.from(value)], ifItExists(Cond.AKEY_UPDATE));
      known.set(`${at} ${dkey} ${akey}`, value);
    }
  }

  /** What readers find that is not what was acknowledged last. */
  async lost(): Promise<string[]> {
    const lost: string[] = [];
    for (const [key, wanted] of this.known) {
      const [at, dkey = '', akey = ''] = key.split(' ');
      const [found] = await dcObjFetch(this.objects[Number(at)] as DcObject, Buffer.from(dkey), [single(akey, 0)]);
      const value = Buffer.from(found?.data ?? []).toString();
      if (value !== wanted) lost.push(`${key}: got "${value}", want "${wanted}"`);
    }
    return lost;
  }
}

describe('data that moves while clients write', () => {
  const engines = new Engines();
  const snapshots: Epoch[] = [];
  let pool: DcPool;
  let cont: DcCont;
  let container: Uuid;
  let objects: DcObject[];
  let writers: Writer[];

  beforeAll(async () => {
    await engines.start(5, 4);
    pool = await engines.connect();
    container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
    cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
    objects = CLASSES.flatMap((name, c) => {
      const found = objectClassByName(name);
      if (!found) throw new Error(`no class ${name}`);
      return Array.from({ length: OBJECTS_PER_CLASS }, (_, i) => {
        const user = { hi: 0n, lo: BigInt(100 * c + i + 1) };
        return dcObjOpen(cont, objectIdEncode(user, ObjectType.MULTI_HASHED, found.redundancy, name === 'SX' ? 4 : found.groupCount), {
          writable: true,
        });
      });
    });
    writers = Array.from({ length: WRITERS }, (_, no) => new Writer(objects, no, seededRandom(no + 1)));
    for (const writer of writers) for (let i = 0; i < 50; i++) await writer.step();
    for (const obj of objects) await dcObjUpdate(obj, Buffer.from('lasting'), [single('a', LASTING.length)], [LASTING]);
    snapshots.push(await dcContCreateSnapshot(cont));
  }, HOOK_MS);
  afterAll(() => engines.stop(), HOOK_MS);

  const xs = () => engines.engine(0).xs;

  /** Runs while all writers write, and ends when they have stopped. */
  async function besideWriters<T>(work: () => Promise<T>): Promise<T> {
    let isStopped = false;
    const writing = [...writers.map((writer) => writer.write(() => isStopped)), churn(() => isStopped)];
    try {
      return await work();
    } finally {
      isStopped = true;
      await Promise.all(writing);
    }
  }

  /** Containers come and go; some stay. */
  async function churn(isStopped: () => boolean): Promise<void> {
    for (let i = 0; !isStopped(); i++) {
      const uuid = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
      const other = await dcContOpen(pool, uuid, { flags: ContOpenFlag.RW });
      for (const { oid } of objects) {
        const obj = dcObjOpen(other, oid, { writable: true });
        await dcObjUpdate(obj, Buffer.from('d'), [single('a', 5)], [Buffer.from('value')]);
      }
      await dcContClose(other);
      if (i % 3 > 0) await dcContDestroy(pool, uuid);
    }
  }

  /** No target keeps anything of a container that was destroyed. */
  async function expectNoDeadContainers(ranks: readonly number[]): Promise<void> {
    const alive = (await dcContList(pool)).map(({ uuid }) => uuid);
    for (const rank of ranks) expect((await engines.containers(rank, 0)).filter((uuid) => !alive.includes(uuid))).toEqual([]);
  }

  async function expectEverything(): Promise<void> {
    // of the service: an engine may not have heard of the latest map
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    for (const writer of writers) expect(await writer.lost()).toEqual([]);
    const placement = new Placement(pool.map);
    for (const { oid, erasure } of objects) {
      // each shard has something else
      if (erasure) continue;
      const { shards, groupSize } = placement.placeObject(oid, { faultLevel: cont.redundancyLevel, layoutVersion: cont.objectVersion });
      for (let first = 0; first < shards.length; first += groupSize) {
        const copies = await Promise.all(
          shards.slice(first, first + groupSize).map(({ rank, target, shard }) => {
            const unit = { oid, shard, layoutVersion: cont.objectVersion };
            return engines.content(rank, target, container, unit, [...snapshots, NEWEST]);
          }),
        );
        for (const copy of copies) expect(copy).toEqual(copies[0]);
      }
    }
  }

  /** Ranks that have anything of an object. */
  async function holdersOf({ oid }: DcObject, ranks: readonly number[]): Promise<number[]> {
    const held = await Promise.all(ranks.map((rank) => engines.objects(rank, 0, container)));
    return ranks.filter((_, i) => held[i]?.some((unit) => unit.oid.lo === oid.lo && unit.oid.hi === oid.hi));
  }

  /** Every shard is where the pool's map puts it, and nowhere else. */
  async function expectNothingLeft(map: PoolMap, ranks: readonly number[]): Promise<void> {
    const placement = new Placement(map);
    for (const rank of ranks) {
      for (let target = 0; target < TARGETS; target++) {
        const isMisplaced = ({ oid, shard }: UnitOid): boolean => {
          const { shards } = placement.placeObject(oid, { faultLevel: cont.redundancyLevel, layoutVersion: cont.objectVersion });
          return !shards.some((place) => place.shard === shard && place.rank === rank && place.target === target);
        };
        expect((await engines.objects(rank, target, container)).filter(isMisplaced)).toEqual([]);
      }
    }
  }

  it(
    'leaves a draining engine, classes without copies too',
    async () => {
      await besideWriters(async () => {
        const { mapVersion } = await dsPoolSvcDrain(xs(), engines.svc, [{ rank: 2 }]);
        const { objects: copied, found } = await engines.run(RebuildOp.REBUILD, mapVersion, [4]);
        expect(copied).toBe(found);
        const version = await engines.finish();
        await engines.run(RebuildOp.RECLAIM, version, [2, 4]);
      });
      await expectEverything();
      await expectNothingLeft(pool.map, [0, 1, 3]);
      await expectNoDeadContainers([0, 1, 3]);
    },
    HOOK_MS,
  );

  it(
    'comes back to an engine that was emptied',
    async () => {
      await engines.call(2, REBUILD_DISCARD, { pool: engines.pool, targets: [0], spared: [], keepsReplicas: false });
      expect(await engines.objects(2, 0, container)).toEqual([]);
      await besideWriters(async () => {
        const { mapVersion } = await dsPoolSvcReint(xs(), engines.svc, [{ rank: 2 }]);
        await engines.run(RebuildOp.REBUILD, mapVersion, [4]);
        const version = await engines.finish();
        await engines.run(RebuildOp.RECLAIM, version, [4]);
      });
      await expectEverything();
      await expectNothingLeft(pool.map, [0, 1, 2, 3]);
      await expectNoDeadContainers([0, 1, 2, 3]);
    },
    HOOK_MS,
  );

  it(
    'comes back to an engine that has kept its copies: only what has changed is sent',
    async () => {
      const gone = dcObjOpen(cont, { ...(objects.at(-1) as DcObject).oid, lo: 999n }, { writable: true });
      await dcObjUpdate(gone, Buffer.from('d'), [single('a', 5)], [Buffer.from('value')]);
      await besideWriters(async () => {
        const { mapVersion } = await dsPoolSvcDrain(xs(), engines.svc, [{ rank: 1 }]);
        await engines.run(RebuildOp.REBUILD, mapVersion, [4]);
        const version = await engines.finish();
        await engines.run(RebuildOp.RECLAIM, version, [1, 4]);
      });
      await dcObjPunch(gone);
      await until(async () => (await holdersOf(gone, [0, 2, 3])).length === 0, 100);
      expect(await holdersOf(gone, [1])).toEqual([1]);
      await engines.call(1, REBUILD_DISCARD, { pool: engines.pool, targets: [0], spared: [], keepsReplicas: true });
      const kept = await engines.objects(1, 0, container);
      expect(kept.length).toBeGreaterThan(0);
      await besideWriters(async () => {
        const { mapVersion } = await dsPoolSvcReint(xs(), engines.svc, [{ rank: 1 }]);
        const { bytes } = await engines.run(RebuildOp.REBUILD, mapVersion, [4]);
        // objects without copies have moved
        expect(bytes).toBeLessThan(BigInt(kept.length * LASTING.length));
        const version = await engines.finish();
        await engines.run(RebuildOp.RECLAIM, version, [4]);
      });
      await expectEverything();
      await expectNothingLeft(pool.map, [0, 1, 2, 3]);
      expect(await holdersOf(gone, [0, 1, 2, 3])).toEqual([]);
    },
    HOOK_MS,
  );

  it(
    'spreads over an engine that is new',
    async () => {
      await engines.createTargets(4);
      await besideWriters(async () => {
        const { mapVersion } = await dsPoolSvcExtend(xs(), engines.svc, { ranks: [4], targetsPerRank: TARGETS });
        await engines.run(RebuildOp.REBUILD, mapVersion);
        const version = await engines.finish();
        await engines.run(RebuildOp.RECLAIM, version);
      });
      await expectEverything();
      await expectNothingLeft(pool.map, [0, 1, 2, 3, 4]);
      await expectNoDeadContainers([0, 1, 2, 3, 4]);
      expect((await engines.objects(4, 0, container)).length).toBeGreaterThan(0);
    },
    HOOK_MS,
  );
});
