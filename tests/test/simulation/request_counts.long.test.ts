import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import type { Cost } from '../../src/simulation/request_counts.js';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/request_counts.js', import.meta.url));
const GROUP_SIZES: Readonly<Record<string, number>> = { SX: 1, RP_2GX: 2, EC_2P1GX: 3 };
/** The root's inode has a replica on each of the four ranks at most. */
const ROOT_TARGETS = 4;

/** The most that each operation may cost in any pool, for groups of this size. */
function limitsOf(size: number): Record<string, Cost> {
  const entryAndFile = 2 * size + ROOT_TARGETS;
  return {
    create: [1, entryAndFile],
    stat: [2, 0],
    read: [3, 0],
    overwrite: [5, entryAndFile],
    truncate: [4 + size, size],
    remove: [2, entryAndFile],
    'stat of 3 chunks': [5 + 8 * size, 0],
    'remove of 3 chunks': [5, entryAndFile + 7 * size],
    'key put': [2, entryAndFile],
    'key get': [4, 0],
    'key remove': [2, entryAndFile],
    'mount read': [3 + size, 0],
    'mount write': [1 + size, size],
    'mount remove': [1, entryAndFile],
  };
}

it.each([
  [1, 1, ['SX']],
  [4, 2, Object.keys(GROUP_SIZES)],
])('bounds the requests for a small file on %d ranks of %d targets', async (ranks, targets, classes) => {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, String(ranks), String(targets), ...classes]);
  const costs = JSON.parse(stdout) as Record<string, Record<string, Cost>>;
  const excesses = classes.flatMap((name) =>
    Object.entries(limitsOf(GROUP_SIZES[name] ?? 0)).flatMap(([operation, limit]) => {
      const [requests, participants] = costs[name]?.[operation] ?? [0, 0];
      return requests > 0 && requests <= limit[0] && participants <= limit[1] ? [] : [{ name, operation, requests, participants, limit }];
    }),
  );
  expect(excesses).toEqual([]);
});
