import { unaryMethod } from '@daos/proto';
import { PoolResizeReq, PoolResizeResp } from '@daos/proto/mgmt/pool';

import type { ControlClient, ControlOptions } from './control_client.js';
import { canRetryPool } from './pool.js';

const POOL_RESIZE = unaryMethod('/mgmt.MgmtSvc/PoolResize', PoolResizeReq, PoolResizeResp);

/**
 * The size of the whole pool, which keeps its tier ratio; or bytes of each tier per rank, where 0 leaves a tier as it is.
 * Ranks that are out of the pool have a share of `totalBytes` only with `countsAllRanks`.
 */
export type PoolResizeParams =
  | { readonly totalBytes: bigint; readonly countsAllRanks?: boolean }
  | { readonly tierBytes: readonly bigint[] };

/**
 * Grows a pool on its ranks while it is in use. Idempotent: repeat it after a failure, or when the `pendingRanks` of the result run again.
 * DER_INVAL for a smaller size, DER_NOSPACE when a rank lacks the storage.
 */
export async function poolResize(
  client: ControlClient,
  pool: string,
  params: PoolResizeParams,
  options: ControlOptions = {},
): Promise<PoolResizeResp> {
  const size =
    'totalBytes' in params
      ? { totalBytes: params.totalBytes, countsAllRanks: params.countsAllRanks ?? false }
      : { tierBytes: [...params.tierBytes] };
  const message = PoolResizeReq.fromPartial({ sys: client.sys, id: pool, ...size });
  return client.callMs('PoolResizeReq', POOL_RESIZE, message, { ...options, canRetry: canRetryPool });
}
