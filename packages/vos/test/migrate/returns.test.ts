import { seededRandom } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';

import { vosShardCopy, vosShardDigests, vosShardExport } from '../../src/index.js';
import { Rig } from '../aggregate/rig.js';
import { HASHED, TestPool, array, bytes, unitOid } from '../fixture.js';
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

  it(
    `is at last like the other one at all epochs, ${SEEDS.length} times`,
    () => forSeeds(SEEDS, (seed) => leaveAndReturn(test, seed)),
    180_000 + SEEDS.length * 1000,
  );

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
