import { setImmediate as turn } from 'node:timers/promises';

import { DaosError, Hlc, uuidGenerate, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';

import { startShardRepair } from '../../src/ds/integrity/shard_repair.js';
import { PoolChildren } from '../../src/ds/shard/child.js';

it('a shard counts as being repaired until the last of two overlapping repairs has ended', async () => {
  const pool = uuidGenerate();
  const rewrites: ((corrected: number) => void)[] = [];
  const children = new PoolChildren(0, new Hlc(), undefined as never, undefined);
  children.rewrite = () => new Promise<never>((resolve) => rewrites.push(resolve as never));
  let findCorruption!: (pool: Uuid, damage: DaosError) => void;
  children.onCorrupt = (hook) => void (findCorruption = hook);
  startShardRepair({ target: 0, tls: () => children, onSystem: () => Promise.resolve() } as unknown as TargetXstream, children);

  findCorruption(pool, new DaosError('CSUM', 'first'));
  findCorruption(pool, new DaosError('CSUM', 'second'));
  const isRepairing = [];
  for (const end of rewrites) {
    end(1);
    await turn();
    isRepairing.push(children.repairing.has(pool));
  }
  expect(isRepairing).toEqual([true, false]);
});
