import { SEED_MS_MAX, simulate } from './simulate.js';

// Each of these seeds has a fault that can expose the bug. The first one that does ends the run.
it.each([
  ['lease', [98, 152, 153, 158, 161, 1, 2, 7, 20, 53, 56, 93]],
  ['decision', [82, 83, 126, 130, 135, 171, 173, 175, 1, 10, 12, 71]],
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
