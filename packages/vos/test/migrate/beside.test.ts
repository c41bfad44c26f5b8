import { seededRandom } from '@daos/gurt';
import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';

import { Rig } from '../aggregate/rig.js';
import { TestPool } from '../fixture.js';
import { VOS_VARIABLES } from '../seed_variables.js';
import { Copies } from './copies.js';

const SEEDS = seedsOf('migrate/beside', byTier({ quick: 2, long: 12 }), VOS_VARIABLES);
const STEPS_MAX = 40;

async function fill(test: TestPool, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const copies = new Copies(await Rig.in(test), await Rig.in(test), random);
  await copies.steps(1 + random.below(STEPS_MAX));
  copies.hasJoined = true;
  await copies.steps(random.below(STEPS_MAX / 2));
  if (random.below(3) === 0) await copies.aggregate(copies.old);
  if (random.below(3) === 0) await copies.aggregate(copies.young);
  await copies.copy();
  await copies.steps(random.below(STEPS_MAX / 2));
  await copies.decideAll();
  await copies.compare();
  await copies.compareAggregated();
}

describe('a copy that is filled while clients modify the object', () => {
  it(
    `is at last like the other one at all epochs, ${SEEDS.length} times`,
    async () => {
      const test = await TestPool.create();
      try {
        await forSeeds(SEEDS, (seed) => fill(test, seed));
      } finally {
        await test.destroy();
      }
    },
    180_000 + SEEDS.length * 1000,
  );
});
