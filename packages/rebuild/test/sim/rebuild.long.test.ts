import { runSeeds, seedsTimeoutMs } from '@daos/simulation';

import { rebuildScenario } from './rebuild_scenario.js';

describe('rebuild on 5 and 6 engines, simulated', () => {
  it(
    'says that data have moved only when they have, never shows old ones, and ends, whatever fails',
    async () => {
      await runSeeds({ scenario: rebuildScenario, seeds: 100 });
    },
    seedsTimeoutMs(),
  );
});
