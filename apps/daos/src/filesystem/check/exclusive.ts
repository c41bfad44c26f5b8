import type { Container } from '@daos/client';
import { isDaosError } from '@daos/common';
import { ContextError } from '@daos/control';
import type { VerbContext } from '@daos/control/cli';

import { requireWritable, type Place } from '../../place.js';
import { connectPool, withDaos } from '../../session.js';

/** Runs `work` with a container that nobody else uses meanwhile. `evict`: others lose it; without, it is refused when they have it open. */
export async function withExclusive<T>(
  context: VerbContext,
  place: Place,
  { evict = false, advice = '' }: { readonly evict?: boolean; readonly advice?: string },
  work: (container: Container) => Promise<T>,
): Promise<T> {
  const { pool: poolId, container: id } = place;
  requireWritable(place);
  return withDaos(context, async (daos) => {
    const pool = await connectPool(daos, poolId, 'ro', context.signal);
    try {
      const container = await pool.contOpen(id, { mode: 'ex', evict, signal: context.signal }).catch((error: unknown) => {
        throw isDaosError(error, 'BUSY') ? new ContextError(`container ${id} is in use${evict ? '' : advice}`, error) : error;
      });
      try {
        return await work(container);
      } finally {
        await container.close();
      }
    } finally {
      await pool.close();
    }
  }).catch((error: unknown) => {
    if (isDaosError(error, 'BUSY')) throw new ContextError(error.detail, error);
    throw error;
  });
}
