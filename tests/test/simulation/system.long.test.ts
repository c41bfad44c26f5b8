import { seedsOf } from '@daos/gurt/testing';

import { SEED_MS_MAX, expectToPass } from './simulate.js';

const SEEDS = seedsOf('simulation/system', 40);
/** A file that finishes no test for 16 minutes counts as hung. */
const SEEDS_PER_TEST = 10;
const batches = Array.from({ length: Math.ceil(SEEDS.length / SEEDS_PER_TEST) }, (_, i) => ({
  seeds: SEEDS.slice(i * SEEDS_PER_TEST, (i + 1) * SEEDS_PER_TEST),
}));

it.each(batches)(
  'the guarantees hold under the faults of the seeds $seeds, and the first replays exactly after the others',
  async ({ seeds }) => {
    const traces = await expectToPass([...seeds, seeds[0]!]);
    expect(traces.at(-1)).toBe(traces[0]);
  },
  SEED_MS_MAX * (SEEDS_PER_TEST + 2),
);
