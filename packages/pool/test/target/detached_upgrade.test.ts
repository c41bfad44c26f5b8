import type { TargetXstream } from '@daos/engine';
import { jest } from '@jest/globals';

import { startShardUpgrade } from '../../src/ds/level/shard_upgrade.js';
import type { PoolChildren } from '../../src/ds/shard/child.js';

it('a detached index is not upgraded in place of its original', async () => {
  const operations: ((pool: string) => Promise<unknown>)[] = [];
  const xs = { target: 1, operation: (_: string, run: (pool: string) => Promise<unknown>) => operations.push(run) };
  const rewrite = jest.fn(() => Promise.resolve());
  const children = { onStart: () => undefined, query: () => ({ layoutVersion: 2 }), isDetached: () => true, rewrite };
  startShardUpgrade(xs as unknown as TargetXstream, children as unknown as PoolChildren);
  await expect(operations.at(-1)!('pool')).rejects.toMatchObject({ der: 'NVME_IO', detail: 'the device of target 1 is faulty' });
  expect(rewrite).not.toHaveBeenCalled();
});
