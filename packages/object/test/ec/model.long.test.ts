import { forSeeds, seedsOf } from '@daos/gurt/testing';

import { EcSystem } from './ec_system.js';
import { runProgram } from './program.js';

/** The widest class in use has six members: two engines may fail and be replaced. */
const ENGINES = 8;
/** Programs that run beside each other: much of their time is pauses before something is tried again. */
const LANES = 3;
/** The seeds are split into tests that each stay far below the time limit on a busy machine. */
const PARTS = [0, 1, 2, 3, 4];

describe('an object with erasure code', () => {
  const all = seedsOf('ec/model', 105);

  it.each(PARTS.slice(0, all.length))('shows what a flat one would, whatever is written and whoever fails (part %i)', async (part) => {
    const seeds = all.filter((_seed, i) => i % PARTS.length === part);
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
