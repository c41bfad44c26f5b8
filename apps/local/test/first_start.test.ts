import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { takeNodeAdvice } from '../src/node_advice.js';
import { targetsForCores } from '../src/plan.js';

it.each([
  [1, 1, 2],
  [2, 1, 2],
  [4, 1, 2],
  [7, 1, 3],
  [128, 1, 4],
  [12, 2, 3],
  [8, 9, 2],
])('on %i cores, gives each of %i engines %i targets', (cores, engines, targets) => {
  expect(targetsForCores(cores, engines)).toBe(targets);
});

it('says once per system what Node.js 24 gains, and only on an old one', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'node-advice-'));
  try {
    expect(await takeNodeAdvice(dir, '24.16.0')).toBeUndefined();
    expect(await takeNodeAdvice(dir, '20.20.2')).toMatch(/Node.js 20.20.2. On Node.js 24/);
    expect(await takeNodeAdvice(dir, '20.20.2')).toBeUndefined();
  } finally {
    rmSync(dir, { recursive: true });
  }
});
