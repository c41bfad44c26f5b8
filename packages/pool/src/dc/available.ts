import { orEarlier } from '@daos/common/internal';

import { POOL_QUERY_AVAILABLE, POOL_QUERY_INDEX_AVAILABLE } from '../rpc.js';
import type { DcPool } from './pool.js';
import type { DcOptions } from './system.js';

/**
 * Bytes that clients can still write to the pool, before redundancy and without the targets' reserves. Undefined when the servers cannot
 * report it, as those of earlier releases.
 */
export function dcPoolAvailable(pool: DcPool, options: DcOptions = {}): Promise<number | undefined> {
  return available(pool, POOL_QUERY_AVAILABLE, options);
}

/** The same for the metadata tier, which holds keys and small values. */
export function dcPoolIndexAvailable(pool: DcPool, options: DcOptions = {}): Promise<number | undefined> {
  return available(pool, POOL_QUERY_INDEX_AVAILABLE, options);
}

async function available(pool: DcPool, rpc: typeof POOL_QUERY_AVAILABLE, options: DcOptions): Promise<number | undefined> {
  return (await orEarlier(pool.call(rpc, {}, options), () => undefined))?.body.bytes;
}
