import { DaosError } from '@daos/common';

/** The storage tiers of a shard: the index and the data file. */
export type VosTier = 'scm' | 'nvme';

export const FULL_REMEDY = 'delete data, or grow the pool with "dmg pool resize"';

/**
 * DER_NOSPACE because a tier of the shard is full. Unlike DER_NOSPACE from a full file system, it guarantees that the modification was
 * not applied.
 */
export class TierFullError extends DaosError {
  constructor(
    readonly tier: VosTier,
    detail: string,
    options?: { cause?: unknown },
  ) {
    super('NOSPACE', detail, options);
  }
}
