import { seedsOf } from '@daos/gurt/testing';

import { SAVED_SEEDS, SEED_MS_MAX, expectToPass } from './simulate.js';

/** The saved seeds have files of their own, which the gate runs. */
const SEEDS = seedsOf('simulation/system', 40).filter((seed) => process.env['DAOS_SEED'] || !SAVED_SEEDS.includes(seed));

it(
  'the guarantees hold under the faults of each seed, and a seed replays exactly after others have run',
  async () => {
    const traces = await expectToPass([...SEEDS, SEEDS[0]!]);
    expect(traces.at(-1)).toBe(traces[0]);
  },
  SEED_MS_MAX * (SEEDS.length + 2),
);
