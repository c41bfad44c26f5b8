import { TAG_SYSTEM, type CallOptions, type RpcCaller } from '@daos/cart';
import { isDaosError } from '@daos/common';
import { isUnknownRpc } from '@daos/common/internal';

import { POOL_TGT_LEVEL } from '../level_rpc.js';

/**
 * Whether an engine is older than the previous release. Throws if it does not reply; an engine that is starting replies once it serves.
 *
 * No release up to 0.7.0 reports its version to clients or servers, so this sends an RPC that 0.7.0 has introduced. An engine that knows
 * it refuses it to a caller without a rank, which is as good an answer.
 */
export async function dcIsRankTooOld(caller: RpcCaller, rank: number, options: CallOptions): Promise<boolean> {
  try {
    await caller.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_LEVEL, {}, options);
    return false;
  } catch (error) {
    if (isUnknownRpc(error)) return true;
    if (isDaosError(error, 'NO_PERM')) return false;
    throw error;
  }
}
