import type { Epoch } from '@daos/common';
import type { SchedTierSpace } from '@daos/engine';
import type { VosUsage } from '@daos/vos';

/** A smaller backlog takes nothing that another container would miss. */
const BACKLOG_BYTES_MIN = 4 * 1024 * 1024;
/** No container waits while this share of the shard is free. */
const FREE_SHARE = 1 / 3;
/** For how long a decision holds: it is needed for every write. */
const DECISION_MS = 10;

export interface ReclaimLagHost {
  readonly usage: Pick<VosUsage, 'supersededBytes'>;
  tiers(): readonly SchedTierSpace[];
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
    let [total, free] = [0, 0];
    for (const { totalBytes, freeBytes, systemBytes } of host.tiers()) {
      total += totalBytes - systemBytes;
      free += Math.max(0, freeBytes - systemBytes);
    }
    return free < total * FREE_SHARE && backlogBytes > free && host.reclaim();
  }
}
