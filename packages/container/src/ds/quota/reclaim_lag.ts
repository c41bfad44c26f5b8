import type { Epoch } from '@daos/common';
import { AvailableShare, availableBytes, capacityBytes, type TierSpace } from '@daos/common/internal';
import type { VosUsage } from '@daos/vos';

/** A smaller backlog takes nothing that another container would miss. */
const BACKLOG_BYTES_MIN = 4 * 1024 * 1024;
/** For how long a decision holds: it is needed for every write. */
const DECISION_MS = 10;

export interface ReclaimLagHost {
  readonly usage: Pick<VosUsage, 'supersededBytes'>;
  tiers(): readonly TierSpace[];
  /** Up to which epoch aggregation has removed what it could. */
  reclaimedTo(): Epoch;
  /** Hastens aggregation. False when that would free nothing of this container. */
  reclaim(): boolean;
}

/**
 * Decides when a container's writes wait for aggregation: when space is short, and the versions that it has overwritten or deleted take more
 * than is still free. The other containers keep that free space.
 */
export class ReclaimLag {
  private decidedMs = -Infinity;
  private wasBehind = false;

  constructor(private readonly host: ReclaimLagHost) {}

  get isBehind(): boolean {
    if (this.host.usage.supersededBytes(0n) < BACKLOG_BYTES_MIN) return false;
    const nowMs = performance.now();
    if (nowMs - this.decidedMs >= DECISION_MS) [this.decidedMs, this.wasBehind] = [nowMs, this.decide()];
    return this.wasBehind;
  }

  private decide(): boolean {
    const { host } = this;
    const backlogBytes = host.usage.supersededBytes(host.reclaimedTo());
    let [capacity, available] = [0, 0];
    for (const tier of host.tiers()) [capacity, available] = [capacity + capacityBytes(tier), available + availableBytes(tier)];
    return available < capacity * AvailableShare.THROTTLED && backlogBytes > available && host.reclaim();
  }
}
