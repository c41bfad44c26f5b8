import { DaosError, type DerName } from '@daos/common';

import type { PoolService, PoolSystem } from '../../src/ds/index.js';
import { poolEnableBounds, poolHasBounds } from '../../src/ds/ops/bounds.js';

/** A pool whose stored state is these bytes. */
function poolWith(hex: string | undefined): PoolService {
  const stored = new Map<string, Uint8Array>(hex ? [['array_bounds_v1\0', Buffer.from(hex, 'hex')]] : []);
  const tx = {
    lookup: (_: unknown, key: Uint8Array) => stored.get(Buffer.from(key).toString()),
    update: (_: unknown, key: Uint8Array, value: Uint8Array) => stored.set(Buffer.from(key).toString(), value),
  };
  const run = async (work: (given: typeof tx) => unknown) => work(tx);
  return { map: { servingRanks: () => [0, 1] }, readCommitted: run, change: run } as unknown as PoolService;
}

function engines(failureOfOne?: DerName): PoolSystem {
  const call = async ({ rank }: { rank: number }): Promise<void> => {
    if (rank === 1 && failureOfOne) throw new DaosError(failureOfOne);
  };
  return { caller: { call } } as unknown as PoolSystem;
}

it('gives a new pool bounded arrays once all its engines have replied, and for good', async () => {
  const pool = poolWith('01000000');
  expect(await poolHasBounds(engines('UNREACH'), pool)).toBe(false);
  expect(await poolHasBounds(engines(), pool)).toBe(true);
  for (const one of [pool, poolWith('02000000')]) expect(await poolHasBounds(engines('UNREACH'), one)).toBe(true);
});

it.each([
  ['an older pool', undefined],
  ['a new pool with an older engine', '01000000'],
])('gives %s bounded arrays only by an upgrade', async (_, stored) => {
  const pool = poolWith(stored);
  expect(await poolHasBounds(engines('UNREG'), pool)).toBe(false);
  await expect(poolEnableBounds(engines('UNREG'), pool)).rejects.toThrow('rank 1 runs an older release');
  expect(await poolHasBounds(engines(), pool)).toBe(false);
  await poolEnableBounds(engines(), pool);
  expect(await poolHasBounds(engines(), pool)).toBe(true);
});
