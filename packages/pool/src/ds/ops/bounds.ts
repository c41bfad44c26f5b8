// Whether clients may create bounded arrays, which every engine of the pool has to support.
import { TAG_SYSTEM } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { POOL_TGT_BOUNDS } from '../../rpc.js';
import { decodeU32, encodeU32 } from '../service/codec.js';
import { BoundsState, PATH_ROOT, PoolKey } from '../service/layout.js';
import type { PoolService } from '../service/pool_service.js';
import type { PoolSystem } from '../system.js';

/** A client's first file waits for this, and is created without a bound if a rank is silent. */
const PROBE_TIMEOUT_MS = 2000;

/** The first call for a new pool checks its engines. If one is too old, the feature stays off until the pool is upgraded. */
export async function poolHasBounds(system: PoolSystem, service: PoolService): Promise<boolean> {
  const state = await service.readCommitted(stateOf);
  if (state !== BoundsState.UNCHECKED) return state === BoundsState.ON;
  try {
    await poolEnableBounds(system, service);
    return true;
  } catch (error) {
    if (!isDaosError(error)) throw error;
    if (error.der === 'NOTSUPPORTED') await store(service, BoundsState.OFF);
    return false;
  }
}

/** DER_NOTSUPPORTED for a rank of an older release. */
export async function poolEnableBounds({ caller }: PoolSystem, service: PoolService): Promise<void> {
  const probe = async (rank: number): Promise<void> => {
    try {
      await caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_BOUNDS, {}, { timeoutMs: PROBE_TIMEOUT_MS });
    } catch (error) {
      throw isDaosError(error, 'UNREG') ? new DaosError('NOTSUPPORTED', `rank ${rank} runs an older release: upgrade its server`) : error;
    }
  };
  await Promise.all(service.map.servingRanks().map(probe));
  await store(service, BoundsState.ON);
}

export function serveBoundsProbe({ caller }: PoolSystem): void {
  caller.handle(POOL_TGT_BOUNDS, async () => ({ output: {} }));
}

function stateOf(tx: RdbTx): number {
  const stored = tx.lookup(PATH_ROOT, PoolKey.BOUNDS);
  return stored ? decodeU32(stored) : BoundsState.OFF;
}

function store(service: PoolService, state: number): Promise<void> {
  return service.change(async (tx) => {
    if (stateOf(tx) !== BoundsState.ON) tx.update(PATH_ROOT, PoolKey.BOUNDS, encodeU32(state));
  });
}
