// The unit of space grants, on which clients and targets agree. A granted byte stands for one byte of a target's data tier, or for an
// eighth of a byte of its far smaller metadata tier.

export const GRANT_PER_INDEX_BYTE = 8;
/** Values below this size are expected in the metadata tier. */
export const GRANT_SMALL_BYTES = 4096;
/** Keys, checksums and the other rows of one value. */
const VALUE_INDEX_BYTES = 512;

/** What storing one value of this size takes of a grant. */
export function grantCost(valueBytes: number): number {
  return valueBytes < GRANT_SMALL_BYTES
    ? GRANT_PER_INDEX_BYTE * (VALUE_INDEX_BYTES + valueBytes)
    : GRANT_PER_INDEX_BYTE * VALUE_INDEX_BYTES + valueBytes;
}
