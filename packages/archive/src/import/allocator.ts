import type { Container, PropValues } from '@daos/client';

/** New files are bounded only while the allocator is below 2^32, which this allows for 256 changes of direction. */
const LEAD_IDS = 2n ** 24n;
/** Beyond this, the remaining IDs are left to the application. */
const LEAD_END = 2n ** 63n;
const ALLOCATION_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/**
 * Moves the ID allocator of a standby ahead of its original's. After a failover, it then allocates neither an ID that it has received nor
 * one that the original has used since. The original keeps such objects in a snapshot, whose akeys would refuse values of another kind.
 */
export async function advanceAllocator(container: Container, { alloc_oid: original }: PropValues): Promise<void> {
  const [own] = await container.getProps(['alloc_oid']);
  if (typeof own?.value !== 'bigint' || typeof original !== 'bigint') return;
  const wanted = original < LEAD_END ? original + LEAD_IDS : original;
  for (let left = wanted - own.value; left > 0n; left -= ALLOCATION_MAX) {
    await container.allocOids(Number(left < ALLOCATION_MAX ? left : ALLOCATION_MAX));
  }
}
