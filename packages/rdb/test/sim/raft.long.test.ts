import { byTier } from '@daos/gurt/testing';
import { runSeeds, seedsTimeoutMs } from '@daos/simulation';

import { changingRaftScenario, raftScenario } from './raft_scenario.js';

/** The seeds take a few seconds of processor time, but the machine may be busy. */
const TIMEOUT_MS = Math.max(seedsTimeoutMs(), 300_000);

describe('RDB on Raft, simulated', () => {
  it(
    'is linearizable, loses nothing and goes on, whatever fails',
    async () => {
      await runSeeds({ scenario: raftScenario, seeds: byTier({ quick: 20, long: 80 }) });
    },
    TIMEOUT_MS,
  );

  it.each([4505, 6883, 9322])('goes on when a slow link between its only two members has emptied (seed %i)', async (firstSeed) => {
    await runSeeds({ scenario: changingRaftScenario, firstSeed, seeds: 1 });
  });

  it(
    'is so too while replicas come and go',
    async () => {
      await runSeeds({ scenario: changingRaftScenario, seeds: byTier({ quick: 20, long: 80 }) });
    },
    TIMEOUT_MS,
  );
});
