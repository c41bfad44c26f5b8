import type { ArrayObject } from '@daos/client';
import { isDaosError, type Epoch } from '@daos/common';

/**
 * An open file whose name is gone was renamed or removed, and only its object can tell which: a removal punches that. Whoever else punches the object of
 * a file writes to its first chunk in the same commit. After 20 s, aggregation may take a punch away with all that it has hidden.
 */

/** So long a punch is sure to be there, with room for clocks that differ and for late answers. */
const PUNCH_KEPT_MS = 10_000;

/** When a file was last known not to be removed. */
export interface Sighting {
  /** As `performance.now()` tells the time. */
  readonly ms: number;
  /** Highest epoch of its content by then. */
  readonly epoch: Epoch;
}

export type Fate =
  /** It has a name somewhere, and all its data. */
  | { readonly kind: 'renamed'; readonly seen: Sighting }
  | { readonly kind: 'removed'; readonly epoch: Epoch }
  /** What its object holds may have been written after a removal. */
  | { readonly kind: 'unknown' };

const UNKNOWN: Fate = { kind: 'unknown' };

export async function fateOf(array: Pick<ArrayObject, 'life'>, seen: Sighting): Promise<Fate> {
  const ms = performance.now();
  try {
    const { born, punched } = await array.life();
    if (punched !== 0n && punched !== born) return { kind: 'removed', epoch: punched };
    const hasOldContent = born !== 0n && (born <= seen.epoch || born === punched);
    if (!hasOldContent && performance.now() - seen.ms > PUNCH_KEPT_MS) return UNKNOWN;
    return { kind: 'renamed', seen: { ms, epoch: born > seen.epoch ? born : seen.epoch } };
  } catch (error) {
    // servers of an earlier release
    if (isDaosError(error, 'UNREG')) return UNKNOWN;
    throw error;
  }
}
