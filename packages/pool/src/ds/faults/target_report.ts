import type { Epoch } from '@daos/common';

import type { Doubt } from '../../lease_rpc.js';

/** What the modules of a target have noticed in one pool since they were last asked. */
export interface TargetReport {
  /** No undecided transaction on the target is older. */
  readonly oldestOpen?: Epoch;
  /** Ranks that have failed or delayed a request. */
  readonly suspects?: readonly number[];
  readonly doubtCount?: number;
  readonly doubts?: readonly Doubt[];
  /** The age of the oldest unfinished write, at least. */
  readonly writeWaitMs?: number;
  /** Reopening the shard has not ended its I/O errors. */
  readonly isFailing?: boolean;
  /** The name of the error with which the target's storage has failed a write. */
  readonly writeError?: string | undefined;
}

/** A `writeError`. Unlike a full tier, no change to the pool cures it. */
export const DISK_FULL = 'NOSPACE: the disk is full';
/** A `writeError`, until a repair of the shard can begin. */
export const CORRUPT_INDEX = 'CSUM: an index is corrupt; see "Corrupt metadata" in the manual';
