import { byTier, seedsOf } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { compareWithCoreutils } from './coreutils_comparison.js';

describe('daos fs, compared with coreutils', () => {
  let temp: TempSystem;
  beforeAll(async () => {
    temp = await TempSystem.shared();
  });
  afterAll(() => temp.remove());

  it.each(seedsOf('files/coreutils', byTier({ quick: 1, long: 2 })))(
    'gives the same trees and results for random commands: seed %i',
    (seed) => compareWithCoreutils(temp, seed, 40),
    180_000,
  );
});
