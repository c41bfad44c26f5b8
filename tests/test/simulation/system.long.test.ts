import { seedsOf } from '@daos/gurt/testing';

import { SEED_MS_MAX, simulate } from './simulate.js';

const SEEDS = seedsOf('simulation/system', 40).map(String);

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
