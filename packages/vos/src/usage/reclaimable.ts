import type { Epoch } from '@daos/common';

import type { VosTier } from '../tier.js';

/** Less than this is not worth a wait: a pool that is full of live data also has overwritten timestamps and counters. */
const SIGNIFICANT_BYTES = 128 * 1024;
/** A step is at least this share of the whole, so a terabyte takes fewer than 500 steps. */
const STEP_SHARE = 1 / 32;

/** The sum of all that was superseded until an epoch. */
interface Step {
  readonly epoch: Epoch;
  readonly bytes: number;
}

/**
 * The space that aggregation can reclaim from a container shard: what was overwritten or punched, by epoch. `Meter` adds to it. It is
 * not stored, and includes what snapshots retain until aggregation has passed over that.
 */
export class Reclaimable {
  /** Aggregation has deferred rewrites that would free more: the change log has their keys. */
  hasDeferred = false;
  private bytes = 0;
  private newest: Epoch = 0n;
  /** What aggregation has passed. */
  private base: Step = { epoch: 0n, bytes: 0 };
  /** Ascending, after `base`. */
  private steps: Step[] = [];
  /** `bytes` have been overwritten since `epoch` was raised. */
  private readonly tiers = { scm: { epoch: 0n, bytes: 0 }, nvme: { epoch: 0n, bytes: 0 } };

  overwritten(epoch: Epoch, bytes: number, tier: VosTier): void {
    this.add(epoch, bytes);
    if ((this.tiers[tier].bytes += bytes) >= SIGNIFICANT_BYTES) this.raise(tier);
  }

  /** A user who deletes in a full pool expects to write again, so any amount is significant, in both tiers. */
  deleted(epoch: Epoch, bytesMin: number): void {
    this.add(epoch, bytesMin);
    this.raise('scm');
    this.raise('nvme');
  }

  /** Any amount may have been superseded up to this epoch. */
  unknownUntil(epoch: Epoch): void {
    this.tiers.scm.epoch = this.tiers.nvme.epoch = epoch;
  }

  aggregated(upTo: Epoch): void {
    this.base = { epoch: upTo, bytes: this.bytes - this.bytesAbove(upTo) };
    this.steps = this.steps.filter(({ epoch }) => epoch > upTo);
  }

  /** Too high by less than a step. */
  bytesAbove(epoch: Epoch): number {
    if (epoch >= this.newest) return 0;
    const step = epoch > this.base.epoch ? this.steps.findLast((each) => each.epoch <= epoch) : undefined;
    return this.bytes - (step ?? this.base).bytes;
  }

  /** Aggregation up to this epoch leaves no significant amount in the tier. */
  epochOf(tier: VosTier): Epoch {
    return this.tiers[tier].epoch;
  }

  private add(epoch: Epoch, bytes: number): void {
    this.bytes += bytes;
    if (epoch > this.newest) this.newest = epoch;
    const stepBytes = Math.max(SIGNIFICANT_BYTES, (this.bytes - this.base.bytes) * STEP_SHARE);
    if (this.bytes - (this.steps.at(-1) ?? this.base).bytes >= stepBytes) this.steps.push({ epoch: this.newest, bytes: this.bytes });
  }

  private raise(tier: VosTier): void {
    const own = this.tiers[tier];
    own.bytes = 0;
    if (this.newest > own.epoch) own.epoch = this.newest;
  }
}
