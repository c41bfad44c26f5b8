import { byTier, forSeeds, seedsOf } from '@daos/gurt/testing';

import { newCoverage, runCrashProgram } from './crash_program.js';

const SEEDS = seedsOf('umem/crash', byTier({ quick: 100, long: 300 }), { alias: { seed: 'UMEM_SEED', seeds: 'UMEM_PROGRAMS' } });
const PROGRAMS = SEEDS.length;
const TIMEOUT_MS = 180_000 + PROGRAMS * 1000;

describe('a crash of the operating system at any step', () => {
  it(
    'loses no acknowledged batch and leaves none half there',
    async () => {
      const coverage = newCoverage();
      await forSeeds(SEEDS, (seed) => runCrashProgram(seed, coverage));
      if (process.env['UMEM_PROGRAMS']) process.stdout.write(`${JSON.stringify(coverage)}\n`);
      if (PROGRAMS < 100) return;
      for (const [name, count] of Object.entries(coverage)) expect(`${name} ${count > PROGRAMS / 100}`).toBe(`${name} true`);
    },
    TIMEOUT_MS,
  );

  it(
    'without durability leaves the state of some earlier moment',
    async () => {
      const coverage = newCoverage();
      await forSeeds(SEEDS.slice(0, Math.ceil(PROGRAMS / 5)), (seed) => runCrashProgram(seed, coverage, 'none'));
      if (PROGRAMS >= 100) expect(coverage.unacknowledgedLost).toBeGreaterThan(PROGRAMS / 10);
    },
    TIMEOUT_MS,
  );
});
