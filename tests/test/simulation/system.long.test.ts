import { seedsOf } from '@daos/gurt/testing';

import { SEED_MS_MAX, expectToPass } from './simulate.js';

const SEEDS = seedsOf('simulation/system', 40);

it(
  'the guarantees hold under the faults of each seed, and a seed replays exactly after others have run',
  async () => {
    const traces = await expectToPass([...SEEDS, SEEDS[0]!]);
    expect(traces.at(-1)).toBe(traces[0]);
  },
  SEED_MS_MAX * (SEEDS.length + 2),
);
