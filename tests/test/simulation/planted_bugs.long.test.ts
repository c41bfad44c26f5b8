import { SEED_MS_MAX, simulate } from './simulate.js';

// Each of these seeds has a fault that can expose the bug. The first one that does ends the run.
it.each([
  ['lease', [1, 98, 152, 153, 158, 161, 176, 209]],
  ['decision', [10, 1, 12, 15, 28, 39, 54, 58]],
  ['reports', [19, 20, 77, 87, 120]],
  ['cancellation', [2, 1, 3, 4, 5, 6, 7, 8]],
  ['rollback', [76, 101, 160, 180, 237, 270]],
])(
  'the planted bug "%s" is noticed',
  async (bug, seeds) => {
    const { status, lines } = await simulate('--plant', bug, ...seeds.map(String));
    expect(lines).toContainEqual(expect.stringMatching(/^seed \d+ failed: InvariantError/));
    expect(status).toBe(1);
  },
  5 * SEED_MS_MAX,
);
