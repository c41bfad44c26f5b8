import { setTimeout as sleep } from 'node:timers/promises';

import { lookAtFirstContent } from '../src/fs/nodes/nameless.js';
import type { Node } from '../src/fs/nodes/node_table.js';
import type { Nodes } from '../src/fs/nodes/nodes.js';

describe('a file that is written', () => {
  /** How often it is looked at in two periods with two writes each. */
  async function looks(epoch: bigint, openCount: number, failure?: Error): Promise<number> {
    const node = { path: '/file', seen: { ms: 0, epoch }, openCount, isLookDue: false } as Node;
    let count = 0;
    const stat = (): Promise<unknown> => {
      count++;
      return failure ? Promise.reject(failure) : Promise.resolve((node.seen = { ms: 0, epoch: 1n }));
    };
    for (let write = 1; write <= 4; write++) {
      lookAtFirstContent({ stat } as unknown as Nodes, node, 1);
      // timers of one length end in their order
      if (write % 2 === 0) await sleep(1);
    }
    return count;
  }

  it('is looked at once when it was empty and stays open, and else not', async () => {
    expect([await looks(0n, 1), await looks(0n, 0), await looks(7n, 1)]).toEqual([1, 0, 0]);
  });

  it('is looked at again when that has failed', async () => {
    expect(await looks(0n, 1, new Error('no answer'))).toBe(2);
  });
});
