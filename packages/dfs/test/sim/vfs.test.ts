import { byTier } from '@daos/gurt/testing';
import { runSeeds, seedsTimeoutMs } from '@daos/simulation';

import { vfsScenario } from './vfs_scenario.js';

it(
  'mounts stay coherent with each other and with a plain client, and keep what they have made durable, under faults',
  async () => {
    expect((await runSeeds({ scenario: vfsScenario, seeds: byTier({ quick: 3, long: 60 }) })).events).toBeGreaterThan(0);
  },
  seedsTimeoutMs(),
);
