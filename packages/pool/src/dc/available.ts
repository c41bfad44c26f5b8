import { isDaosError } from '@daos/common';

import { POOL_QUERY_AVAILABLE } from '../rpc.js';
import type { DcPool } from './pool.js';
import type { DcOptions } from './system.js';

/**
 * Bytes that clients can still write to the pool, before redundancy and without the targets' reserves. Undefined when the servers cannot
 * report it, as those of earlier releases.
 */
export async function dcPoolAvailable(pool: DcPool, options: DcOptions = {}): Promise<number | undefined> {
  try {
    return (await pool.call(POOL_QUERY_AVAILABLE, {}, options)).body.bytes;
  } catch (error) {
    if (isDaosError(error, 'UNREG')) return undefined;
    throw error;
  }
}
