import { ComponentStatus, isTransient } from '@daos/common';

import { ShardRebuildOp, serveShardRebuild, type CorruptShard } from '../../src/ds/integrity/shard_rebuild.js';
import type { PoolSystem } from '../../src/ds/system.js';

it('the repair of a corrupt shard ends, instead of retrying an exclusion that has no effect, when its target is being drained', async () => {
  const pool = '9b7bc6e7-48c4-43f7-a607-deb01b50b9c1';
  const operations = new Map<string, (shard: CorruptShard) => Promise<void>>();
  serveShardRebuild({
    xs: { engine: { rank: 1 }, operation: operations.set.bind(operations), handle() {} },
    caller: { handle() {} },
    stopping: new AbortController(),
    storage: { exists: () => true },
    poolIds: () => [pool],
    lookup: () => ({ map: { targetOf: () => ({ status: ComponentStatus.DRAIN }) } }),
  } as unknown as PoolSystem);
  const error = await operations.get(ShardRebuildOp.EXCLUDE)!({ pool, target: 0, losesNothing: true }).catch((thrown: unknown) => thrown);
  expect([String(error), isTransient(error)]).toEqual([expect.stringContaining('is being drained'), false]);
});
