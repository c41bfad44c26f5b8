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
