import { DaosError } from '@daos/common';
import { PoolQueryReq, type PoolTransactions } from '@daos/proto/mgmt/pool';

import type { ControlClient, ControlOptions } from './control_client.js';
import { POOL_QUERY, canRetryPool } from './pool.js';

/** The transactions of a pool that are in doubt, the oldest first. */
export async function poolListTransactions(client: ControlClient, pool: string, options: ControlOptions = {}): Promise<PoolTransactions> {
  const message = PoolQueryReq.fromPartial({ sys: client.sys, id: pool, transactions: true });
  const { transactions } = await client.callMs('PoolQueryReq', POOL_QUERY, message, { ...options, canRetry: canRetryPool });
  if (!transactions) throw new DaosError('NOSYS', 'the servers cannot list transactions; upgrade them');
  return transactions;
}
