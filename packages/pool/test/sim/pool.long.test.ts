import { runSeeds, seedsTimeoutMs } from '@daos/simulation';

import { poolScenario } from './pool_scenario.js';

/** The seeds take a few seconds of processor time, but the machine may be busy. */
const TIMEOUT_MS = Math.max(seedsTimeoutMs(), 300_000);

describe('pool service on 3 to 7 ranks, simulated', () => {
  it(
    'is linearizable, does every operation once, loses nothing and goes on, whatever fails',
    async () => {
      await runSeeds({ scenario: poolScenario, seeds: 80 });
    },
    TIMEOUT_MS,
  );
});
