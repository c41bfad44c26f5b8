import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import type { Cost } from '../../src/simulation/request_counts.js';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/request_counts.js', import.meta.url));
const GROUP_SIZES: Readonly<Record<string, number>> = { SX: 1, RP_2GX: 2, EC_2P1GX: 3 };

/** The most that each operation may cost in any pool, for groups of this size. A directory has at most two replicas here. */
function limitsOf(size: number, isExact: boolean): Record<string, Cost> {
  const apart = size + Math.min(size, 2);
  const near = isExact ? size : apart - 1;
  return {
    create: [1, near],
    stat: [1, 0],
    read: [1, 0],
    'stat after a rename': [2, 0],
    'read after a rename': [2, 0],
    overwrite: [5, near],
    truncate: [4 + size, size],
    remove: [2, near],
    'stat of 3 chunks': [2 + 8 * size, 0],
    // The retry after the wrong guess also reads the entry of the directory.
    'remove of 3 chunks': [6, near + 8 * size],
    'key put': [1, near],
    'key get': [1, 0],
    'key remove': [3, near],
    // A mount also takes a lease from each shard of the group.
    'mount read': [3 + size, 0],
    'mount write': [1 + size, size],
    'mount remove': [1, apart],
  };
}

it.each([
  [1, 1, ['SX']],
  [4, 2, Object.keys(GROUP_SIZES)],
  [16, 16, Object.keys(GROUP_SIZES)],
])('bounds the requests for a small file on %d ranks of %d targets', async (ranks, targets, classes) => {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, String(ranks), String(targets), ...classes]);
  const costs = JSON.parse(stdout) as Record<string, Record<string, Cost>>;
  const excesses = classes.flatMap((name) =>
    Object.entries(limitsOf(GROUP_SIZES[name] ?? 0, name === 'RP_2GX' && ranks === 4)).flatMap(([operation, limit]) => {
      const [requests, participants] = costs[name]?.[operation] ?? [0, 0];
      return requests > 0 && requests <= limit[0] && participants <= limit[1] ? [] : [{ name, operation, requests, participants, limit }];
    }),
  );
  expect(excesses).toEqual([]);
});
