import { createHash } from 'node:crypto';

import { ContProp, DaosError, EPOCH_MAX, IodType, ObjectType, PoolProp, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjFetch, dcObjOpen, dcObjUpdate } from '@daos/object/dc';
import { dsPoolSvcDrain, dsPoolSvcExclude, dsPoolSvcExtend, dsPoolSvcReint } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import { Engines, TARGETS } from './engines.js';

const KEY = Buffer.from('key');
const VALUE = Buffer.alloc(100_000, 'value');
const IOD = { akey: KEY, type: IodType.SINGLE, size: VALUE.length, recxs: [] };
const REPAIR_FAULTS = [
  [0, 'time out'],
  [8, 'time out'],
  [8, 'are damaged'],
] as const;

/** Aggregation would remove the corrupt versions that have been overwritten. */
function withoutAggregation(): Engines {
  const engines = new Engines();
  engines.poolProps = [{ number: PoolProp.RECLAIM, value: 0n }];
  return engines;
}

function objectsOf(cont: Awaited<ReturnType<typeof dcContOpen>>, className: string, count: number) {
  const { redundancy, groupCount } = objectClassByName(className)!;
  const oidOf = (i: number) => objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, redundancy, groupCount);
  return Array.from({ length: count }, (_, i) => dcObjOpen(cont, oidOf(i), { writable: true }));
}

describe.each(['with', 'without'])('an only copy %s checksums that is damaged on its way to another rank', (kind) => {
  let engines: Engines;
  beforeEach(() => (engines = new Engines()).start(2));
  afterEach(() => engines.stop());

  /** Drains rank 1, while so many of the replies to rank 0 have a flipped bit. */
  async function drain(damaged: number): Promise<{ outcome: string; areIntact: boolean[] }> {
    const pool = await engines.connect();
    const props = [{ number: ContProp.REDUN_LVL, value: 1n }, ...(kind === 'with' ? [] : [{ number: ContProp.CSUM, value: 0n }])];
    const cont = await dcContOpen(pool, await dcContCreate(pool, { props }), { flags: ContOpenFlag.RW });
    const objects = objectsOf(cont, 'S1', 6);
    for (const obj of objects) await dcObjUpdate(obj, KEY, [IOD], [VALUE]);
    const { xs } = engines.engine(0);
    await xs.onTarget(0, 'probe.damageReads', damaged);
    const { mapVersion } = await dsPoolSvcDrain(xs, engines.svc, [{ rank: 1 }]);
    const finish = () => engines.finish().then(() => 'drained');
    const outcome = await engines.run(RebuildOp.REBUILD, mapVersion).then(finish, String);
    expect(await xs.onTarget(0, 'probe.damageReads', 0)).toBeLessThan(damaged);
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    const found = await Promise.all(objects.map((obj) => dcObjFetch(obj, KEY, [IOD])));
    return { outcome, areIntact: found.map(([value]) => VALUE.equals(value!.data)) };
  }

  it('is copied again before the old rank leaves', async () => {
    expect(await drain(1)).toEqual({ outcome: 'drained', areIntact: Array(6).fill(true) });
  });

  it('is repaired, or stays on the old rank, if every copy is wrong', async () => {
    const outcome = kind === 'with' ? 'drained' : `Error: the run failed with ${new DaosError('MISMATCH').status}`;
    expect(await drain(1000)).toEqual({ outcome, areIntact: Array(6).fill(true) });
  });
});

describe.each(['S1', 'RP_2G1'])('the last copies of %s objects, which returning ranks hand over to a new one,', (className) => {
  let engines: Engines;
  beforeEach(() => (engines = withoutAggregation()).start(4, 3));
  afterEach(() => engines.stop());

  async function move(change: Promise<{ mapVersion: number }>, without: number[] = []): Promise<number> {
    await engines.run(RebuildOp.REBUILD, (await change).mapVersion, without);
    return engines.finish();
  }

  /** Begins the return. With `hasCorruptPast`, the sources fail their own checksums, so a damaged reply is stored. */
  async function strand(hasCorruptPast: boolean) {
    const pool = await engines.connect();
    const uuid = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
    const objects = objectsOf(await dcContOpen(pool, uuid, { flags: ContOpenFlag.RW }), className, 24);
    const [{ xs }, ranks] = [engines.engine(0), [{ rank: 1 }, { rank: 2 }]];
    if (hasCorruptPast) {
      for (const obj of objects) await dcObjUpdate(obj, KEY, [{ ...IOD, size: 10_000 }], [VALUE.subarray(0, 10_000)]);
      for (const { rank } of ranks) for (const unit of await engines.objects(rank, 0, uuid)) await engines.damage(rank, 0, uuid, unit);
    }
    for (const obj of objects) await dcObjUpdate(obj, KEY, [IOD], [VALUE]);
    await move(dsPoolSvcExclude(xs, engines.svc, ranks, { force: true }), [3]);
    await engines.createTargets(3);
    await move(dsPoolSvcExtend(xs, engines.svc, { ranks: [3], targetsPerRank: TARGETS }));
    await engines.engine(3).xs.onTarget(0, 'probe.damageReads', 1000);
    return { uuid, returning: dsPoolSvcReint(xs, engines.svc, ranks) };
  }

  it('stay where they are if they are damaged on their way', async () => {
    const { uuid, returning } = await strand(false);
    await expect(move(returning)).rejects.toThrow(`the run failed with ${new DaosError('MISMATCH').status}`);
    await engines.engine(3).xs.onTarget(0, 'probe.damageReads', 0);
    await engines.run(RebuildOp.RECLAIM, await move(returning));
    await expectIntact(uuid);
  });

  it.each(REPAIR_FAULTS)('are repaired from the returning ranks if they are stored corrupt, and %i reads %s', async (count, fault) => {
    const { uuid, returning } = await strand(true);
    await engines.engine(3).xs.onTarget(0, 'probe.failRepairReads', Array(count).fill(fault));
    await engines.run(RebuildOp.RECLAIM, await move(returning));
    expect(await engines.engine(3).xs.onTarget(0, 'probe.damageReads', 0)).toBeLessThan(1000);
    await expectIntact(uuid);
  });

  async function expectIntact(uuid: string): Promise<void> {
    const digests = new Set<string>();
    const present = new Set<bigint>();
    for (const rank of [0, 1, 2, 3]) {
      for (const unit of await engines.objects(rank, 0, uuid)) {
        digests.add(String(await engines.content(rank, 0, uuid, unit, [EPOCH_MAX - 1n])).slice(-40));
        present.add(unit.oid.lo);
      }
    }
    expect(present.size).toBe(24);
    expect([...digests]).toEqual([createHash('sha1').update(VALUE).digest('hex')]);
  }
});

it('an only copy that is stored corrupt on a returning rank is repaired before its stand-in gives it up', async () => {
  const engines = withoutAggregation();
  await engines.start(2);
  try {
    const pool = await engines.connect();
    const { xs } = engines.engine(0);
    await engines.run(RebuildOp.REBUILD, (await dsPoolSvcExclude(xs, engines.svc, [{ rank: 1 }], { force: true })).mapVersion);
    await engines.finish();
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    const uuid = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
    const objects = objectsOf(await dcContOpen(pool, uuid, { flags: ContOpenFlag.RW }), 'S1', 12);
    for (const obj of objects) await dcObjUpdate(obj, KEY, [{ ...IOD, size: 10_000 }], [VALUE.subarray(0, 10_000)]);
    for (const unit of await engines.objects(0, 0, uuid)) await engines.damage(0, 0, uuid, unit);
    for (const obj of objects) await dcObjUpdate(obj, KEY, [IOD], [VALUE]);

    const returning = engines.engine(1).xs;
    await returning.onTarget(0, 'probe.damageReads', 1000);
    await returning.onTarget(0, 'probe.failRepairReads', Array(8).fill('time out'));
    await engines.run(RebuildOp.REBUILD, (await dsPoolSvcReint(xs, engines.svc, [{ rank: 1 }])).mapVersion);
    await engines.run(RebuildOp.RECLAIM, await engines.finish());
    expect(await returning.onTarget(0, 'probe.damageReads', 0)).toBeLessThan(1000);
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    const found = await Promise.all(objects.map((obj) => dcObjFetch(obj, KEY, [IOD])));
    expect(found.map(([value]) => VALUE.equals(value!.data))).toEqual(Array(12).fill(true));
  } finally {
    await engines.stop();
  }
});
