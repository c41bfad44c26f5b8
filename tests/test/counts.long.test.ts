// The length of the path of each operation. A change that makes one longer has to raise its figure here, and say why.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS, WORKSPACE } from '../src/index.js';
import { mountObstacle } from '../src/mounts.js';

type Tally = Record<string, number>;
type Counts = readonly [functions: number, promises: number, heapKb: number];

/** The engines' counts include work that is batched by time, such as commits, so they rise on a slow machine. */
const MARGINS = { client: 1.2, engines: 1.4 };
/** The bytes are those of code that is not optimized yet, and depend on the version of V8. */
const HAS_EXPECTED_HEAP = process.versions.node.startsWith('20.');
const TIMEOUT_MS = 300_000;

const EXPECTED: Record<string, Record<keyof typeof MARGINS, Counts>> = {
  fetch: { client: [138, 2, 6], engines: [290, 0, 9] },
  update: { client: [150, 2, 7], engines: [1000, 11, 34] },
  'update-rp3': { client: [184, 2, 9], engines: [3900, 92, 127] },
  create: { client: [358, 11, 17], engines: [860, 11, 25] },
  stat: { client: [473, 14, 15], engines: [586, 0, 17] },
  remove: { client: [632, 24, 30], engines: [1660, 16, 54] },
  'fuse-read': { client: [237, 10, 12], engines: [336, 0, 13] },
  's3-get': { client: [863, 40, 61], engines: [1250, 1, 22] },
};

const sum = (counts: number[]) => counts.reduce((total, count) => total + count, 0);
/** Without the functions of Node.js, which differ between its versions. */
const ownCalls = (functions: Tally) => sum(Object.entries(functions).map(([name, count]) => (/\.c?js:| :\d/.test(name) ? count : 0)));

for (const [operation, expected] of Object.entries(EXPECTED)) {
  (operation === 'fuse-read' && mountObstacle() ? it.skip : it)(
    `${operation} takes no more functions, promises and heap bytes than it did`,
    async () => {
      const words = ['--operations', operation, '--calls', '50', '--warm-up', '10', '--sdk', ARTIFACTS.sdk, '--json'];
      const program = join(WORKSPACE, 'apps/bench/bin/count_perf.mjs');
      const { stdout } = await promisify(execFile)(process.execPath, [program, ...words], { maxBuffer: 1 << 24 });
      const record = JSON.parse(stdout) as Record<
        keyof typeof MARGINS,
        { promises: number; heap_bytes: number; details: { functions: Tally } }
      >;
      for (const side of ['client', 'engines'] as const) {
        const [functions, promises, heapKb] = expected[side];
        expect(ownCalls(record[side].details.functions)).toBeGreaterThan(functions / 2);
        expect(ownCalls(record[side].details.functions)).toBeLessThan(functions * MARGINS[side]);
        expect(record[side].promises).toBeLessThan(promises * MARGINS[side] + 1);
        if (HAS_EXPECTED_HEAP) expect(record[side].heap_bytes).toBeLessThan(1000 * heapKb * MARGINS[side]);
      }
    },
    TIMEOUT_MS,
  );
}
