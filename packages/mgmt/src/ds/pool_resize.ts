import { TAG_SYSTEM } from '@daos/cart';
import { isDaosError } from '@daos/common';
import type { Xstream } from '@daos/engine';
import { POOL_SYSTEM } from '@daos/pool/ds';
import type { PoolResizeReq, PoolResizeResp } from '@daos/proto/mgmt/pool';

import { MGMT_TGT_RESIZE } from '../rpc.js';
import { onAllRanks, sizePerTarget } from './pool_create.js';

/** Shorter than the timeout of daos_server's call, so that the error names the rank. */
const RESIZE_TIMEOUT_MS = 45_000;

/**
 * Grows a pool's storage on the given ranks. It needs no pool service, and is idempotent. A rank on which the pool is not open, or whose
 * disk fails, is reported as pending; any other failure is thrown with its rank, after all ranks have replied.
 */
export async function mgmtPoolResize(xs: Xstream, { id, ranks, tierBytes }: PoolResizeReq): Promise<Partial<PoolResizeResp>> {
  const input = { poolUuid: id, ...sizePerTarget(xs, id, tierBytes) };
  const pendingRanks: number[] = [];
  await onAllRanks(ranks, async (rank) => {
    try {
      await xs.cart.call({ rank, tag: TAG_SYSTEM }, MGMT_TGT_RESIZE, input, { timeoutMs: RESIZE_TIMEOUT_MS });
    } catch (error) {
      if (!isDaosError(error, 'NONEXIST', 'NVME_IO')) throw error;
      pendingRanks.push(rank);
    }
  });
  return { pendingRanks };
}

export function serveResize(xs: Xstream): void {
  xs.handle(MGMT_TGT_RESIZE, async ({ input }) => {
    await xs.tls(POOL_SYSTEM).growTargets(input);
    return { output: {} };
  });
}
