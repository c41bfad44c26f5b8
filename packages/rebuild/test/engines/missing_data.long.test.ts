import {
  Cond,
  ContProp,
  IodType,
  ObjectType,
  PoolProp,
  contStatusPack,
  objectClassByName,
  objectIdEncode,
  type Epoch,
  type Iod,
} from '@daos/common';
import { dcContCreate, dcContCreateSnapshot, dcContDestroySnapshot, dcContOpen, dcContSetProps, type DcCont } from '@daos/container/dc';
import { ContOpenFlag, ContStatusFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import {
  dcObjFetch,
  dcObjListAll,
  dcObjListDkeys,
  dcObjOpen,
  dcObjPunch,
  dcObjQueryKey,
  dcObjUpdate,
  type DcObject,
} from '@daos/object/dc';
import type { DcPool } from '@daos/pool/dc';
import { POOL_SYSTEM, dsPoolSvcDrain, dsPoolSvcExclude, dsPoolSvcReint, dsPoolSvcSetProp } from '@daos/pool/ds';

import { takingPart } from '../../src/ds/leader/map_facts.js';
import { REBUILD_DISCARD, RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';
import { moveSmallRecords } from './small_records.js';

const { RW, FORCE } = ContOpenFlag;
const LIMIT_MS = 240_000;
const DKEY = Buffer.from('d');
const iodOf = (size: number): Iod => ({ akey: Buffer.from('a'), type: IodType.SINGLE, size, recxs: [] });

let engines: Engines;
let pool: DcPool;

beforeEach(async () => {
  engines = new Engines();
  await engines.start(3);
  pool = await engines.connect();
}, LIMIT_MS);
afterEach(() => engines.stop(), LIMIT_MS);

async function newContainer(redundancyFactor = 0n): Promise<DcCont> {
  const props = [
    { number: ContProp.REDUN_LVL, value: 1n },
    { number: ContProp.REDUN_FAC, value: redundancyFactor },
  ];
  return dcContOpen(pool, await dcContCreate(pool, { props }), { flags: RW });
}

function objectOf(cont: DcCont, className: string, lo: bigint): DcObject {
  const oid = objectIdEncode({ hi: 0n, lo }, ObjectType.MULTI_HASHED, objectClassByName(className)?.redundancy ?? 0, 1);
  return dcObjOpen(cont, oid, { writable: true });
}

/** An object with a shard on the rank. */
function objectOn(cont: DcCont, className: string, rank: number): DcObject {
  for (let lo = 1n; ; lo++) {
    const obj = objectOf(cont, className, lo);
    if (obj.placesOf(0).some((place) => place.rank === rank)) return obj;
  }
}

const reopen = (cont: DcCont, { oid }: DcObject): DcObject => dcObjOpen(cont, oid, { writable: true });
const put = (obj: DcObject, text: string, flags = 0) => dcObjUpdate(obj, DKEY, [iodOf(text.length)], [Buffer.from(text)], { flags });
const outcome = (work: Promise<unknown>): Promise<unknown> => work.catch(({ der }: { der: string }) => der);
const setHealthy = (cont: DcCont, flags = 0) =>
  dcContSetProps(cont, [{ number: ContProp.STATUS, value: contStatusPack({ healthy: true, flags, mapVersion: 0 }) }]);

/** The value, or the name of the error. */
function get(obj: DcObject, options: { epoch?: Epoch; timeoutMs?: number } = {}): Promise<unknown> {
  return outcome(dcObjFetch(obj, DKEY, [iodOf(0)], [], options).then(([found]) => Buffer.from(found?.data ?? []).toString()));
}

/** Waits until the client has the map. */
async function known(change: Promise<{ mapVersion: number } | number>): Promise<number> {
  const result = await change;
  const version = typeof result === 'number' ? result : result.mapVersion;
  await until(async () => {
    await pool.refreshMap({ timeoutMs: 60_000 });
    return pool.map.version >= version;
  });
  return version;
}

const exclude = (rank: number) => known(dsPoolSvcExclude(engines.engine(0).xs, engines.svc, [{ rank }]));
const reintegrate = (rank: number) => known(dsPoolSvcReint(engines.engine(0).xs, engines.svc, [{ rank }]));

async function rebuild(version: number): Promise<void> {
  const outRanks = (): number[] => pool.map.ranks().filter((rank) => !takingPart(pool.map).includes(rank));
  await engines.run(RebuildOp.REBUILD, version, outRanks());
  await engines.run(RebuildOp.RECLAIM, await known(engines.finish()), outRanks());
}

describe('data on a rank that is excluded', () => {
  it(
    'is an error for every handle until the rank serves again, and is intact then',
    async () => {
      const cont = await newContainer();
      const [away, present] = [objectOn(cont, 'S1', 1), objectOn(cont, 'S1', 2)];
      await put(away, 'away');
      await put(present, 'present');
      const forced = await dcContOpen(pool, cont.uuid, { flags: RW | FORCE });
      const expectErrors = async (): Promise<void> => {
        const lost = reopen(forced, away);
        expect(await get(away)).toBe('RF');
        expect(await get(lost)).toBe('DATA_LOSS');
        expect(await outcome(dcObjListDkeys(lost))).toBe('DATA_LOSS');
        expect(await outcome(dcObjQueryKey(lost, 0))).toBe('DATA_LOSS');
        expect(await outcome(put(lost, 'new', Cond.DKEY_INSERT))).toBe('DATA_LOSS');
        expect(await outcome(dcObjListAll(forced)[Symbol.asyncIterator]().next())).toBe('DATA_LOSS');
        expect(await get(reopen(forced, present))).toBe('present');
      };

      const excluded = await exclude(1);
      await expectErrors();
      await rebuild(excluded);
      await expectErrors();
      await expect(setHealthy(cont)).rejects.toThrow(/DER_RF.*excluded rank 1.*--force/);
      const returning = await reintegrate(1);
      await expectErrors();
      await expect(setHealthy(cont, ContStatusFlag.ACCEPT_LOSS)).rejects.toThrow(/DER_BUSY.*rank 1 is being reintegrated/);
      await rebuild(returning);
      expect(await get(reopen(forced, away))).toBe('away');
      await setHealthy(cont);
      expect(await get(away)).toBe('away');
    },
    LIMIT_MS,
  );

  it(
    'is an error also on targets that were not notified',
    async () => {
      const cont = await newContainer();
      const away = objectOn(cont, 'S1', 1);
      await put(away, 'away');
      const { caller } = engines.engine(0).xs.tls(POOL_SYSTEM);
      const call = caller.call.bind(caller);
      caller.call = (to, rpc, ...rest) =>
        rpc.name === 'CONT_TGT_STATUS' ? Promise.reject(new Error('dropped by the test')) : call(to, rpc, ...rest);
      await exclude(1);
      expect(await get(away)).toBe('RF');
    },
    LIMIT_MS,
  );

  it(
    'is an error when an erasure-coded object has lost too many shards, although the ranks failed one at a time',
    async () => {
      const cont = await newContainer(1n);
      const objects = Array.from({ length: 8 }, (_, i) => objectOf(cont, 'EC_2P1G1', BigInt(i + 1)));
      for (const obj of objects) await put(obj, 'coded');
      await rebuild(await exclude(1));
      const lost = objects.find((obj) => obj.placesOf(0).filter(({ rank }) => rank === 2).length === 2)!;
      expect(await get(lost)).toBe('coded');
      await rebuild(await exclude(2));
      expect(await get(lost)).toBe('RF');
    },
    LIMIT_MS,
  );
});

describe('an unreplicated object that was written while its target was down', () => {
  it(
    'is not absent while that target is reintegrated, and moves there',
    async () => {
      const model = objectOn(await newContainer(), 'S1', 1);
      await exclude(1);
      const obj = reopen(await newContainer(), model);
      await put(obj, 'meanwhile');
      const returning = await reintegrate(1);
      expect(await get(obj, { timeoutMs: 1000 })).toMatch(/^(STALE|TIMEDOUT)$/);
      await rebuild(returning);
      expect(obj.placeOf(0).rank).toBe(1);
      expect(await get(obj)).toBe('meanwhile');
    },
    LIMIT_MS,
  );
});

describe('a target without its shard of the pool', () => {
  it(
    'does not report keys as missing',
    async () => {
      const cont = await newContainer();
      const [single, replicated] = [objectOn(cont, 'S1', 1), objectOn(cont, 'RP_2G1', 1)];
      await put(single, 'single');
      await put(replicated, 'replicated');
      await engines.engine(1).xs.tls(POOL_SYSTEM).destroyTargets(engines.pool);
      const fetch = (obj: DcObject) => outcome(dcObjFetch(obj, DKEY, [iodOf(0)], [], { flags: Cond.DKEY_FETCH }).then(() => 'found'));
      expect(await fetch(single)).toBe('DATA_LOSS');
      for (let i = 0; i < 16; i++) expect(await fetch(reopen(cont, replicated))).toBe('found');
    },
    LIMIT_MS,
  );
});

describe('a listing of all objects', () => {
  it(
    'is complete when objects move meanwhile',
    async () => {
      const cont = await newContainer();
      const objects = [0, 1, 2].map((rank) => objectOn(cont, 'S1', rank));
      for (const obj of objects) await put(obj, 'listed');
      const listed: bigint[] = [];
      for await (const { lo } of dcObjListAll(cont)) {
        if (listed.push(lo) > 1) continue;
        await rebuild(await known(dsPoolSvcDrain(engines.engine(0).xs, engines.svc, [{ rank: 1 }, { rank: 2 }])));
      }
      expect(listed.sort()).toEqual(objects.map(({ oid }) => oid.lo).sort());
    },
    LIMIT_MS,
  );
});

describe('a read at an epoch whose history may be gone', () => {
  it(
    'fails, also after a restart and a rebuild, while live snapshots and recent epochs stay readable',
    async () => {
      const cont = await newContainer(1n);
      const objects = [objectOn(cont, 'RP_2G1', 1), objectOf(cont, 'EC_2P1G1', 1n)];
      const putAll = (text: string) => Promise.all(objects.map((obj) => put(obj, text)));
      await putAll('destroyed');
      const destroyed = await dcContCreateSnapshot(cont);
      await putAll('live');
      const live = await dcContCreateSnapshot(cont);
      await putAll('never');
      const never = engines.engine(0).xs.hlc.get();
      await putAll('now');
      const expectReads = async (): Promise<void> => {
        for (const obj of objects) {
          for (const epoch of [destroyed, never]) {
            expect(await get(obj, { epoch })).toBe('EP_OLD');
            expect(await outcome(dcObjListDkeys(obj, { epoch }))).toBe('EP_OLD');
            expect(await outcome(dcObjQueryKey(obj, 0, {}, { epoch }))).toBe('EP_OLD');
          }
          expect(await get(obj, { epoch: live })).toBe('live');
          expect(await get(obj, { epoch: engines.engine(0).xs.hlc.get() })).toBe('now');
        }
      };

      // aggregation does not wait for the readers to pause
      await dsPoolSvcSetProp(engines.engine(0).xs, engines.svc, [{ number: PoolProp.RECLAIM, value: 4n }]);
      await dcContDestroySnapshot(cont, destroyed);
      const seen = new Set<unknown>();
      await until(async () => {
        const reads = await Promise.all(objects.flatMap((obj) => Array.from({ length: 16 }, () => get(obj, { epoch: destroyed }))));
        for (const read of reads) seen.add(read);
        return reads.every((read) => read !== 'destroyed');
      });
      expect([...seen].filter((read) => read !== 'destroyed')).toEqual(['EP_OLD']);
      for (const rank of [0, 1, 2]) {
        await engines.stopRank(rank);
        await engines.restartRank(rank);
      }
      await expectReads();
      await rebuild(await exclude(1));
      await expectReads();
    },
    LIMIT_MS,
  );
});

it(
  'a returning replica forgets an object that was deleted while it was away, and is created again during its return',
  async () => {
    const cont = await newContainer(1n);
    const obj = objectOn(cont, 'RP_2G1', 1);
    const write = (dkey: string) => dcObjUpdate(obj, Buffer.from(dkey), [iodOf(1)], [Buffer.from('x')]);
    await write('deleted');
    await rebuild(await exclude(1));
    await dcObjPunch(obj);
    const shardsOn = (rank: number) => engines.objects(rank, 0, cont.uuid);
    await until(async () => (await shardsOn(0)).length + (await shardsOn(2)).length === 0, 100);
    await engines.call(1, REBUILD_DISCARD, { pool: engines.pool, targets: [0], spared: [], keepsReplicas: true });
    const [kept] = await shardsOn(1);

    await engines.run(RebuildOp.REBUILD, await reintegrate(1), [], { beforeStart: () => write('new') });
    const found = await engines.content(1, 0, cont.uuid, kept!, [0xffff_ffff_ffff_fffen]);
    expect(found.map((line) => Buffer.from(line.split(' ')[1]!, 'hex').toString())).toEqual(['new']);
  },
  LIMIT_MS,
);

it(
  'small records move in batches',
  async () => {
    const { records, rpcs, summaries, flushes } = await moveSmallRecords(engines, 10_000, 0);
    expect(records).toBe(10_000);
    expect((1000 * rpcs) / records).toBeLessThan(3);
    // A page has 512 dkeys with their akeys, and both sources are asked for it.
    expect(summaries).toBe(2 * Math.ceil(records / 512));
    expect((1000 * flushes) / records).toBeLessThan(30);
  },
  LIMIT_MS,
);
