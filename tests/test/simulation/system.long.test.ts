// The simulation runs in a process of its own: it replaces globals, and jest's sandbox would slow it down severalfold.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { seedsOf } from '@daos/gurt/testing';

const MAIN = fileURLToPath(new URL('../../src/simulation/main.js', import.meta.url));
const SEED_MS_MAX = 120_000;
const SEEDS = seedsOf('simulation/system', 3).map(String);

function simulate(...args: string[]): Promise<{ status: unknown; lines: string[] }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [MAIN, ...args], (error, stdout, stderr) => {
      resolve({ status: error?.code ?? 0, lines: `${stdout}${stderr}`.split('\n') });
    });
  });
}

it(
  'the guarantees hold under the faults of each seed, and a seed replays exactly after others have run',
  async () => {
    const { status, lines } = await simulate(...SEEDS, SEEDS[0]!);
    expect({ status, failures: lines.filter((line) => !/^(seed \d+ passed|\d+ seeds passed|faults:|$)/.test(line)) }).toEqual({
      status: 0,
      failures: [],
    });
    const traces = lines.flatMap((line) => /^seed \d+ passed: trace \S+ \d+ events/.exec(line) ?? []);
    expect(traces).toHaveLength(SEEDS.length + 1);
    expect(traces.at(-1)).toBe(traces[0]);
  },
  SEED_MS_MAX * (SEEDS.length + 2),
);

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
