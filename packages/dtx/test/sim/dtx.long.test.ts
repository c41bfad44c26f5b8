import { runSeeds, seedsTimeoutMs } from '@daos/simulation';

import { dtxScenario } from './dtx_scenario.js';

describe('transactions over several groups, simulated', () => {
  it(
    'are strictly serializable, lose nothing and leave equal copies, whatever fails',
    async () => {
      await runSeeds({ scenario: dtxScenario, seeds: 200 });
    },
    Math.max(seedsTimeoutMs(), 300_000),
  );
});
