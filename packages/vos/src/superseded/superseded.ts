import type { Epoch } from '@daos/common';

import type { VosTier } from '../tier.js';

/** Less than this is not worth a wait: a pool that is full of live data also has overwritten timestamps and counters. */
const SIGNIFICANT_BYTES = 256 * 1024;

/**
 * Estimates up to which epoch a container has to be aggregated to free a significant amount of space in each tier. It errs towards a
 * later epoch: it does not know what snapshots retain, or how much a punch hides.
 */
export class Superseded {
  private readonly scm: Tally;
  private readonly nvme: Tally;

  /** `unknownUntil`: any amount may have been superseded up to this epoch. */
  constructor(unknownUntil: Epoch = 0n) {
    this.scm = { bytes: 0, epoch: unknownUntil };
    this.nvme = { bytes: 0, epoch: unknownUntil };
  }

  epochOf(tier: VosTier): Epoch {
    return this[tier].epoch;
  }

  overwritten(tier: VosTier, bytes: number, epoch: Epoch): void {
    const tally = tier === 'scm' ? this.scm : this.nvme;
    tally.bytes += bytes;
    if (tally.bytes < SIGNIFICANT_BYTES) return;
    tally.bytes = 0;
    if (epoch > tally.epoch) tally.epoch = epoch;
  }

  /** `bytesMax`: the most that the punch can hide, in either tier. */
  punched(epoch: Epoch, bytesMax = Infinity): void {
    this.overwritten('scm', bytesMax, epoch);
    this.overwritten('nvme', bytesMax, epoch);
  }
}

interface Tally {
  /** Superseded since `epoch` was set. */
  bytes: number;
  epoch: Epoch;
}
