import { seededRandom } from '@daos/gurt';
import { forSeeds, itLong, seedsOf } from '@daos/gurt/testing';

import { vosHistoryRows, vosShardCopy, vosShardDigests, vosShardExport, type VosShardCopy } from '../../src/index.js';
import { Rig } from '../aggregate/rig.js';
import { HASHED, TestPool, array, bytes, single, unitOid } from '../fixture.js';
import { VOS_VARIABLES } from '../seed_variables.js';
import { Copies } from './copies.js';

const SEEDS = seedsOf('migrate/returns', 12, VOS_VARIABLES);
const STEPS_MAX = 30;

async function leaveAndReturn(test: TestPool, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const copies = new Copies(await Rig.in(test), await Rig.in(test), random);
  copies.hasJoined = true;
  await copies.steps(1 + random.below(STEPS_MAX));
  if (random.below(3) === 0) await copies.aggregate(copies.young);
  copies.trace.push('the young one leaves');
  copies.hasJoined = false;
  await copies.steps(random.below(STEPS_MAX));
  if (random.below(2) === 0) await copies.aggregate(copies.old);
  await copies.steps(random.below(STEPS_MAX / 2));
  copies.trace.push('it returns');
  copies.hasJoined = true;
  await copies.steps(random.below(STEPS_MAX / 2));
  await copies.copy({ isReturning: true });
  while (await copies.hear());
  await copies.steps(random.below(STEPS_MAX / 2));
  await copies.decideAll();
  await copies.compare();
  await copies.compareAggregated();
}

describe('a copy that was away for a while', () => {
  let test: TestPool;

  beforeAll(async () => {
    test = await TestPool.create();
  });
  afterAll(() => test.destroy());

  itLong(
    `is at last like the other one at all epochs, ${SEEDS.length} times`,
    () => forSeeds(SEEDS, (seed) => leaveAndReturn(test, seed)),
    180_000 + SEEDS.length * 1000,
  );

  it.each([true, false])('keeps its values while the source fails, and drops them afterwards (digests: %s)', async (hasDigests) => {
    const [old, young] = [await Rig.in(test), await Rig.in(test)];
    const object = { oid: unitOid(1), flavours: HASHED };
    const write = ({ container }: Rig, epoch: bigint, iod = array(bytes('a'), 1, [0, 5000])): Promise<void> =>
      container.update({ ...object, epoch, flags: 0, dkey: bytes('d'), iods: [iod], values: [Buffer.alloc(5000, Number(epoch))] });
    const epochs = async (): Promise<bigint[]> =>
      vosHistoryRows(await vosShardExport(young.container, { ...object, epr: { lo: 0n, hi: 9n } }))
        .flatMap((row) => (row.kind === 'value' ? row.version.epoch : []))
        .sort();
    const copy = (read: VosShardCopy['read']) =>
      vosShardCopy(young.container, {
        ...object,
        epoch: 9n,
        settled: 9n,
        read,
        ...(hasDigests && { digests: (request) => vosShardDigests(old.container, request) }),
        retry: (error) => Promise.reject(error as Error),
      });
    await write(young, 1n);
    await write(young, 2n, single(bytes('retyped'), 5000));
    await write(old, 3n);
    await write(old, 4n, array(bytes('retyped'), 1, [0, 5000]));
    await expect(copy(() => Promise.reject(new Error('the disk has failed')))).rejects.toThrow('the disk has failed');
    expect(await epochs()).toEqual([1n, 2n]);
    await copy((request) => vosShardExport(old.container, request));
    expect(await epochs()).toEqual([3n, 4n]);
    expect(await young.see(9)).toBe(await old.see(9));
  });

  it('is sent the dkeys that have changed, and no others', async () => {
    const [old, young] = [await Rig.in(test), await Rig.in(test)];
    const oid = unitOid(1);
    const write = ({ container }: Rig, dkey: number, epoch: bigint, size: number): Promise<void> =>
      container.update({
        oid,
        flavours: HASHED,
        epoch,
        flags: 0,
        dkey: bytes(`dkey ${dkey}`),
        iods: [array(bytes('a'), 1, [0, size])],
        values: [Buffer.alloc(size, dkey)],
      });
    for (let dkey = 0; dkey < 600; dkey++) for (const rig of [old, young]) await write(rig, dkey, BigInt(dkey + 1), 10);
    await write(young, 1000, 700n, 10);
    await write(old, 7, 800n, 11);
    await write(old, 2000, 801n, 5000);
    const { bytes: copied } = await vosShardCopy(young.container, {
      oid,
      flavours: HASHED,
      epoch: 900n,
      settled: 0n,
      read: (request) => vosShardExport(old.container, request),
      digests: (request) => vosShardDigests(old.container, request),
      retry: (error) => Promise.reject(error as Error),
    });
    expect(copied).toBe(10 + 11 + 5000);
    expect(await young.see(900)).toBe(await old.see(900));
  });
});
