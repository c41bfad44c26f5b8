// The length of the path of each operation. A change that makes one longer has to raise its figure here, and say why.
// This file runs alone (see `test-long` in package.json): timers add work for as long as a phase lasts, which other tests would multiply.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS, WORKSPACE } from '../src/index.js';
import { mountObstacle } from '../src/mounts.js';

type Tally = Record<string, number>;
type Counts = readonly [functions: number, promises: number, heapKb: number];

/** The engines' counts include work that is batched by time, such as commits, so they rise on a slow machine. */
const MARGINS = { client: 1.2, engines: 1.4 };
/** The bytes depend on what V8 optimizes, and so on its version. */
const HAS_EXPECTED_HEAP = process.versions.node.startsWith('20.');
const TIMEOUT_MS = 300_000;

const EXPECTED: Record<string, Record<keyof typeof MARGINS, Counts>> = {
  fetch: { client: [139, 2, 3.6], engines: [291, 0, 3.9] },
  update: { client: [149, 2, 3.3], engines: [991, 10, 13.1] },
  // With the margin, this covers a host so slow that no two updates share a commit RPC: 4,350 functions, 98 promises and 76 kB.
  'update-rp3': { client: [181, 2, 4.5], engines: [3725, 72, 57] },
  create: { client: [357, 10, 11.1], engines: [889, 10, 11.6] },
  stat: { client: [473, 14, 12.4], engines: [598, 0, 7.3] },
  remove: { client: [635, 23, 21.3], engines: [1704, 15, 24.3] },
  'fuse-read': { client: [236, 10, 7.7], engines: [334, 0, 5.6] },
  's3-get': { client: [858, 39, 48.4], engines: [1231, 0, 14] },
};

/** Rounds each function's count down, which leaves out timers. The 5 % are for calls that straddle the end of a phase. */
const inEveryCall = (counts: number[]) => counts.reduce((total, count) => total + Math.floor(count + 0.05), 0);
/** Without the functions of Node.js, which differ between its versions. */
const ownCalls = (functions: Tally) =>
  inEveryCall(Object.entries(functions).map(([name, count]) => (/\.c?js:| :\d/.test(name) ? count : 0)));

for (const [operation, expected] of Object.entries(EXPECTED)) {
  (operation === 'fuse-read' && mountObstacle() ? it.skip : it)(
    `${operation} takes no more functions, promises and heap bytes than it did`,
    async () => {
      const words = ['--operations', operation, '--calls', '500', '--warm-up', '5000', '--sdk', ARTIFACTS.sdk, '--json'];
      const program = join(WORKSPACE, 'apps/bench/bin/count_perf.mjs');
      const { stdout } = await promisify(execFile)(process.execPath, [program, ...words], { maxBuffer: 1 << 24 });
      const record = JSON.parse(stdout) as Record<
        keyof typeof MARGINS,
        { heap_bytes: number; details: { functions: Tally; promises: Tally } }
      >;
      for (const side of ['client', 'engines'] as const) {
        const [functions, promises, heapKb] = expected[side];
        expect(ownCalls(record[side].details.functions)).toBeGreaterThan(functions / 2);
        expect(ownCalls(record[side].details.functions)).toBeLessThan(functions * MARGINS[side]);
        expect(inEveryCall(Object.values(record[side].details.promises))).toBeLessThan(promises * MARGINS[side] + 1);
        if (HAS_EXPECTED_HEAP) expect(record[side].heap_bytes).toBeLessThan(1000 * heapKb * MARGINS[side]);
      }
    },
    TIMEOUT_MS,
  );
}
