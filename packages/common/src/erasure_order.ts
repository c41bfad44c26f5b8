import type { Epoch } from './io.js';

/** A record of an erasure-coded array on a parity shard. */
export interface CodedRecord {
  readonly epoch: Epoch;
  readonly isHole: boolean;
}

/**
 * Whether the parity of a stripe lies over a copy of some of its records. Parity encodes the stripe as it is at the end of its epoch.
 * A hole in the parity only ends older parity, so the copies of its own epoch lie over it.
 */
export function isParityOver(parity: CodedRecord, copy: CodedRecord): boolean {
  return parity.epoch > copy.epoch || (parity.epoch === copy.epoch && !parity.isHole);
}
