// Shows in the gate that the simulation still runs. These seeds are cheap, and stand for no particular bug.
import { SEED_MS_MAX, expectToPass } from './simulate.js';

const SEEDS = [892_879, 892_946, 892_955];

it(`the seeds ${SEEDS.join(', ')} pass`, () => expectToPass(SEEDS), SEED_MS_MAX * (SEEDS.length + 1));
