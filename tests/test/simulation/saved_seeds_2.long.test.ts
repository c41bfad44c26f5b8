// The saved seeds are divided between two files, so that they run on two cores.
import { SAVED_SEEDS, SEED_MS_MAX, expectToPass } from './simulate.js';

const SEEDS = SAVED_SEEDS.filter((_, index) => index % 2 === 1);

it(`the seeds ${SEEDS.join(', ')} pass`, () => expectToPass(SEEDS), SEED_MS_MAX * (SEEDS.length + 1));
