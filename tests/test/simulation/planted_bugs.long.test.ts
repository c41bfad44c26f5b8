import { SEED_MS_MAX, simulate } from './simulate.js';

// Each of these seeds has a fault that can expose the bug. The first one that does ends the run.
it.each([
  ['lease', [1504, 2629, 2905, 3494, 1, 2, 5, 7, 15, 41, 47, 53]],
  ['decision', [1, 9, 12, 15, 16, 17, 21, 28]],
  ['reports', [19, 11, 13, 20, 44, 77]],
  ['cancellation', [3, 1, 4, 5, 7, 10, 11, 12]],
  ['rollback', [67, 76, 101, 160, 237, 270]],
  ['bound', [24, 19, 13]],
  ['reserve', [651, 1645, 1785]],
])(
  'the planted bug "%s" is noticed',
  async (bug, seeds) => {
    const { status, lines } = await simulate('--plant', bug, ...seeds.map(String));
    expect(lines).toContainEqual(expect.stringMatching(/^seed \d+ failed: InvariantError/));
    expect(status).toBe(1);
  },
  5 * SEED_MS_MAX,
);
