// The model of space: the quantities of a storage tier on one target, and every threshold at which the system acts on them.
//
//   total = system + rebuild + capacity      capacity = used + available
//
// Clients fill the capacity. What only frees space may go on into the system's reserve, and a rebuild into its own.

export interface TierSpace {
  readonly totalBytes: number;
  /** `total - used`, for whomever. */
  readonly freeBytes: number;
  readonly systemBytes: number;
  readonly rebuildBytes?: number;
}

/** Shares of the capacity that are available. The remedies begin in this order as a tier fills. */
export const AvailableShare = {
  /** Below it, a container whose reclaimable versions exceed the available space waits for aggregation. */
  THROTTLED: 1 / 3,
  /** Below it in the metadata tier alone, small values go to the data tier. */
  SPILLING: 1 / 4,
  /** Below it, space is *short*: aggregation and garbage collection do not rest for clients. */
  SHORT: 1 / 5,
  /** Aggregation then goes on until this much is available, or nothing is left to reclaim. */
  RELIEVED: 3 / 5,
} as const;

export function capacityBytes({ totalBytes, systemBytes, rebuildBytes = 0 }: TierSpace): number {
  return Math.max(0, totalBytes - systemBytes - rebuildBytes);
}

export function availableBytes({ freeBytes, systemBytes, rebuildBytes = 0 }: TierSpace): number {
  return Math.max(0, freeBytes - systemBytes - rebuildBytes);
}

/** Of the fullest tier. One without any space counts as absent. */
export function availableShare(tiers: readonly TierSpace[]): number {
  let share = 1;
  for (const tier of tiers) if (tier.totalBytes > 0) share = Math.min(share, availableBytes(tier) / (capacityBytes(tier) || 1));
  return share;
}
