// The length of the path of each operation. A change that makes one longer has to raise its figure here, and say why.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS, WORKSPACE } from '../src/index.js';
import { mountObstacle } from '../src/mounts.js';

type Tally = Record<string, number>;
type Counts = readonly [functions: number, promises: number];

/** The engines' counts include work that is batched by time, such as commits, so they rise on a slow machine. */
const MARGINS = { client: 1.2, engines: 1.4 };
const TIMEOUT_MS = 300_000;

const EXPECTED: Record<string, Record<keyof typeof MARGINS, Counts>> = {
  fetch: { client: [139, 2], engines: [296, 0] },
  update: { client: [150, 2], engines: [1030, 21] },
  'update-rp3': { client: [184, 2], engines: [3900, 92] },
  create: { client: [358, 11], engines: [860, 11] },
  stat: { client: [473, 14], engines: [586, 0] },
  remove: { client: [632, 24], engines: [1660, 16] },
  'fuse-read': { client: [245, 11], engines: [340, 0] },
  's3-get': { client: [885, 40], engines: [1360, 1] },
};

const sum = (counts: number[]) => counts.reduce((total, count) => total + count, 0);
/** Without the functions of Node.js, which differ between its versions. */
const ownCalls = (functions: Tally) => sum(Object.entries(functions).map(([name, count]) => (/\.c?js:| :\d/.test(name) ? count : 0)));

for (const [operation, expected] of Object.entries(EXPECTED)) {
  (operation === 'fuse-read' && mountObstacle() ? it.skip : it)(
    `${operation} runs no more functions and promises than it did`,
    async () => {
      const words = ['--operations', operation, '--calls', '50', '--warm-up', '10', '--sdk', ARTIFACTS.sdk, '--json'];
      const program = join(WORKSPACE, 'apps/bench/bin/count_perf.mjs');
      const { stdout } = await promisify(execFile)(process.execPath, [program, ...words], { maxBuffer: 1 << 24 });
      const record = JSON.parse(stdout) as Record<keyof typeof MARGINS, { promises: number; details: { functions: Tally } }>;
      for (const side of ['client', 'engines'] as const) {
        const [functions, promises] = expected[side];
        expect(ownCalls(record[side].details.functions)).toBeGreaterThan(functions / 2);
        expect(ownCalls(record[side].details.functions)).toBeLessThan(functions * MARGINS[side]);
        expect(record[side].promises).toBeLessThan(promises * MARGINS[side] + 1);
      }
    },
    TIMEOUT_MS,
  );
}
