import { forSeeds, seedsOf } from '@daos/gurt/testing';

import { EcSystem } from './ec_system.js';
import { runProgram } from './program.js';

/** The widest class in use has six members: two engines may fail and be replaced. */
const ENGINES = 8;
/** Programs that run beside each other: much of their time is pauses before something is tried again. */
const LANES = 3;

describe('an object with erasure code', () => {
  it('shows what a flat one would, whatever is written and whoever fails', async () => {
    const seeds = seedsOf('ec/model', 105);
    const encoded = await Promise.all(
      Array.from({ length: LANES }, async (_, lane) => {
        const system = await EcSystem.start(ENGINES);
        try {
          await forSeeds(
            seeds.filter((_seed, i) => i % LANES === lane),
            (seed) => runProgram(system, seed),
          );
          return system.encoded.stripes;
        } finally {
          await system.stop();
        }
      }),
    );
    if (seeds.length > LANES) expect(Math.max(...encoded)).toBeGreaterThan(0);
  });
});
