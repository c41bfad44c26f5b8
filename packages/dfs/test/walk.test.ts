import { Readable } from 'node:stream';

import { S_IFDIR, S_IFREG } from '../src/layout.js';
import { walkTree } from '../src/namespace/walk.js';
import { inodeOf } from './sim/model_container.js';

/** The pages of each directory. Directory 4 leads back to its parent and to the top. */
const PAGES: Record<string, bigint[][]> = { 1: [[2n], [3n, 9n]], 2: [[4n]], 3: [[8n]], 4: [[2n, 1n]] };
const entryOf = (hi: bigint) => ({ inode: inodeOf(PAGES[String(hi)] ? S_IFDIR : S_IFREG, { hi, lo: 0n }) });

it.each([
  ['breadthFirst', ['2', '3,9', '2,4', '3,8', '2,4,2,1']],
  ['depthFirst', ['2', '2,4', '2,4,2,1', '3,9', '3,8']],
  ['childrenFirst', ['2,4,2,1', '2,4', '2', '3,8', '3,9']],
] as const)('a walk in the order %s visits each page of a tree with cycles once, and can end at any', async (order, expected) => {
  for (let last = 1; last <= expected.length + 1; last++) {
    const visited: string[] = [];
    const hasEnded = await walkTree<ReturnType<typeof entryOf>>(entryOf(1n).inode.oid, {
      order,
      list: ({ hi }) => Readable.from((PAGES[String(hi)] ?? []).map((page) => page.map(entryOf)))[Symbol.asyncIterator](),
      visit: (entries, { path }) => visited.push([...path, ...entries].map(({ inode }) => inode.oid.hi).join()) === last,
    });
    expect([visited, hasEnded]).toEqual([expected.slice(0, last), last <= expected.length]);
  }
});
