import { SEED_MS_MAX, expectToPass } from './simulate.js';

const SEEDS = [1, 2, 3, 4];
/** The first use of the previous release builds it. */
const BUILD_MS_MAX = 600_000;

it.each(['rawAggregation', 'rawRebuild', 'twoParities', 'rollingUpgrade', 'previousClient', 'replacement'])(
  'raw objects read like their model in the case %s',
  (name) => expectToPass(SEEDS, '--case', name),
  BUILD_MS_MAX + SEED_MS_MAX * SEEDS.length,
);
