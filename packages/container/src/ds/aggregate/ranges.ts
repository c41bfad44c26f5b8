import type { Epoch, EpochRange } from '@daos/common';
import { AggregateFlag } from '@daos/vos';

export interface AggregationState {
  /** Highest aggregated epoch. */
  readonly hae: Epoch;
  /** Epochs that stay readable, ascending. */
  readonly snapshots: readonly Epoch[];
  /** Nothing newer is touched. */
  readonly upper: Epoch;
  /** A snapshot was deleted: what it kept apart is merged, from the beginning. */
  readonly isFullScan: boolean;
  /** Whether a range that was aggregated before needs it again. Undefined without a change log: all of them are scanned. */
  readonly hasWork?: ((range: EpochRange) => boolean) | undefined;
  /** Nothing up to this epoch is touched. */
  readonly after?: Epoch;
}

export interface AggregationStep {
  readonly range: EpochRange;
  /** `AggregateFlag` bits. */
  readonly flags: number;
}

/**
 * How a container's history is aggregated: up to each snapshot that was not reached before, then from the last snapshot
 * to the upper bound. So all that lies between two snapshots becomes its last state, and each snapshot reads as before.
 */
export function aggregationSteps({ hae, snapshots, upper, isFullScan, hasWork, after }: AggregationState): AggregationStep[] {
  const scan = isFullScan && !hasWork ? AggregateFlag.FORCE_SCAN : 0;
  const isDue = (range: EpochRange): boolean => range.lo < range.hi && (range.hi > hae || (isFullScan && (hasWork?.(range) ?? true)));
  const steps: AggregationStep[] = [];
  let lo = after === undefined ? 0n : after + 1n;
  for (const hi of snapshots) {
    if (hi > upper) break;
    if (hi < lo) continue;
    if (isDue({ lo, hi })) {
      steps.push({ range: { lo, hi }, flags: AggregateFlag.FORCE_MERGE | scan });
    }
    lo = hi + 1n;
  }
  if (upper >= hae && isDue({ lo, hi: upper })) steps.push({ range: { lo, hi: upper }, flags: scan });
  return steps;
}
