import type { Epoch } from '@daos/common';

/** Minor epoch of every write outside of a transaction, and of aggregated extents. */
export const MINOR_MAX = 16_383;
/** Minor epoch of a replayed punch: an update of the same epoch survives it. */
export const MINOR_REPLAY = 16_382;

/** The newest punch in force at some level: hides everything at or below it. */
export class PunchMark {
  constructor(
    readonly epoch: Epoch = 0n,
    readonly minor = 0,
  ) {}

  hides(epoch: Epoch, minor: number): boolean {
    return epoch < this.epoch || (epoch === this.epoch && minor <= this.minor);
  }
}

export const NO_PUNCH = new PunchMark();
