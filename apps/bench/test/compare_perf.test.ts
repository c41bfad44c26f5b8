import { tmpdir } from 'node:os';

import { main, medianTurns } from '../src/compare_perf.js';

const turns = (...rates: number[][]) =>
  rates.map((phases) => phases.map((opsPerSecond, i) => ({ name: `phase ${i}`, opsPerSecond, mbPerSecond: 0, p50Us: 0, p99Us: 0 })));

describe('compare_perf', () => {
  it('tells of each phase the turn with the median ratio, however the speed of the machine drifts', () => {
    const figures = medianTurns(turns([100, 1], [30, 8], [8, 5]), turns([100, 1], [10, 1], [4, 10]), 'other');
    expect(figures.map(({ name, opsPerSecond, referenceOpsPerSecond }) => [name, opsPerSecond, referenceOpsPerSecond])).toEqual([
      ['phase 0', 8, 4],
      ['phase 1', 1, 1],
    ]);
  });

  it('says what to do with a folder that holds no built checkout', async () => {
    await expect(main(['node', 'compare_perf', tmpdir()])).rejects.toThrow(/is not a built checkout: .*npm run build/);
  });
});
