import { byTier, seedsOf } from '@daos/gurt/testing';

import { dfsPromises } from '../src/index.js';
import { compareWithNode } from '../src/testing/index.js';
import { fakeMount } from './fake_mount.js';

describe('random calls of dfsPromises', () => {
  it.each(seedsOf('promises_random', byTier({ quick: 1, long: 3 })))(
    'with seed %i give the results, errors and trees of node:fs/promises',
    async (seed) => {
      const { succeeded, failed } = await compareWithNode(dfsPromises((await fakeMount()).dfs), seed, 200);
      expect(Math.min(succeeded, failed)).toBeGreaterThan(30);
    },
    180_000,
  );
});
