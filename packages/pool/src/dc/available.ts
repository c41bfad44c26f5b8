import { POOL_QUERY_AVAILABLE, POOL_QUERY_INDEX_AVAILABLE } from '../rpc.js';
import type { DcPool } from './pool.js';
import type { DcOptions } from './system.js';

/** Bytes that clients can still write to the pool, before redundancy and without the targets' reserves. Undefined if no rank replies. */
export async function dcPoolAvailable(pool: DcPool, options: DcOptions = {}): Promise<number | undefined> {
  return (await pool.call(POOL_QUERY_AVAILABLE, {}, options)).body.bytes;
}

/** The same for the metadata tier, which holds keys and small values. */
export async function dcPoolIndexAvailable(pool: DcPool, options: DcOptions = {}): Promise<number | undefined> {
  return (await pool.call(POOL_QUERY_INDEX_AVAILABLE, {}, options)).body.bytes;
}
