import { seededRandom } from '@daos/gurt';
import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';

import { VOS_VARIABLES } from '../seed_variables.js';
import { ExtentProgram } from './extent_program.js';

const SEEDS = seedsOf('extent/extent_model', byTier({ quick: 20, long: 150 }), VOS_VARIABLES);
const STEPS = 25;

function run(seed: number, isSpilled: boolean): void {
  const program = new ExtentProgram(seededRandom(seed), isSpilled);
  try {
    for (let step = 0; step < STEPS; step++) program.step();
    program.end();
  } catch (error) {
    throw new Error(`${String(error)}\n${program.story.join('\n')}`, { cause: error });
  }
}

describe('random programs on one array, against a model that looks at every index', () => {
  it('agree in the head of the akey, and when it spills', () =>
    forSeeds(SEEDS, (seed) => {
      run(seed, false);
    }));

  it('agree in the LIVE and HISTORY spaces from the first record on', () =>
    forSeeds(SEEDS, (seed) => {
      run(seed, true);
    }));
});
