import { seedsOf } from '@daos/gurt/testing';

import { SEED_MS_MAX, expectToPass } from './simulate.js';

const SEEDS = seedsOf('simulation/restore', 20);

it(
  'servers that were restored from different moments get one state',
  async () => {
    await expectToPass(SEEDS, '--restore');
  },
  SEED_MS_MAX * SEEDS.length,
);

it.each([
  ['images that are too close to be detected get one state if forced', 9],
  ['the newest image is kept if it starts after the others have served', 1],
  ['the newest image is reported and not refilled if it starts after its exclusion', 2],
])(
  '%s',
  async (_name, seed) => {
    await expectToPass([seed], '--restore', '--undetected');
  },
  SEED_MS_MAX,
);
