import type { Epoch, Uuid } from '@daos/common';

import { AggregationHolds } from './holds.js';
import { Rests } from './rests.js';

/** How far the containers of a shard are aggregated, beyond the epoch that VOS stores. Passes write it, and the schedule reads it. */
export class Progress {
  readonly holds = new AggregationHolds();
  readonly resting = new Rests();
  /** Containers that lost a snapshot since their last pass began. */
  readonly notified = new Set<Uuid>();
  /** Containers that are never aggregated. */
  readonly transformed = new Set<Uuid>();
  /** Containers with stripes that had to wait. */
  readonly unencoded = new Set<Uuid>();
  /** Containers whose deferred rewrites could not be completed, so that no writer should wait for them. */
  readonly uncompacted = new Set<Uuid>();
  /** Beside a hold: up to where values were aggregated. */
  readonly valuesTo = new Map<Uuid, Epoch>();

  get isHeld(): boolean {
    return this.holds.epoch > 0n;
  }

  /** It has lost a snapshot, and no pass has looked at it since. */
  awaitsFullScan(container: Uuid): boolean {
    return this.notified.has(container) && this.resting.passedTo(container) === 0n;
  }

  valuesDone(container: Uuid): Epoch {
    const done = this.valuesTo.get(container) ?? 0n;
    return done > this.holds.epoch ? done : this.holds.epoch;
  }

  /** Up to this epoch, another pass would free nothing. */
  reclaimedTo(container: Uuid, hae: Epoch): Epoch {
    // a hold on everything lasts only until a rebuild has chosen its epoch
    const values = this.holds.isAll ? 0n : this.valuesDone(container);
    return [values, this.resting.passedTo(container)].reduce((a, b) => (a > b ? a : b), hae);
  }

  canRun(container: Uuid): boolean {
    return !this.transformed.has(container) && !this.resting.hasFailed(container);
  }

  forget(container: Uuid): void {
    for (const known of [this.resting, this.notified, this.transformed, this.unencoded, this.uncompacted, this.valuesTo])
      known.delete(container);
  }
}
