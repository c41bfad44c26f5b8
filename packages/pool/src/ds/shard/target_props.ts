import { POOL_PROPERTIES, PoolProp, TierSplit, type PropertyEntry } from '@daos/common';
import type { CheckpointPolicy } from '@daos/vos';

/** When history is aggregated: never; when the target is idle or short of space; all the time. */
export type ReclaimMode = 'disabled' | 'lazy' | 'time';

/** Properties of a pool that its targets act on. Passes between threads. */
export interface PoolTargetProps {
  readonly reclaim: ReclaimMode;
  readonly scrub: {
    /** `ScrubMode` number. */
    readonly mode: number;
    readonly freqSeconds: number;
    readonly threshold: number;
  };
  readonly checkpoint: CheckpointPolicy;
  /** `space_rb`: share of each tier that only rebuilds may fill, 0 to 99. */
  readonly rebuildReservePercent: number;
  /** `data_thresh`: values of at least this size go to the data tier; 0: none does. */
  readonly dataThresholdBytes: number;
  /** `tier_split`; undefined until a leader has sent it. */
  readonly sharesTiers?: boolean | undefined;
  /** `reintegration:no_data_sync`: nothing is written, so that targets miss nothing while they are away. */
  readonly isReadOnly: boolean;
}

/** What to ask the pool's service for. */
export const TARGET_PROP_NUMBERS: readonly number[] = [
  PoolProp.RECLAIM,
  PoolProp.SCRUB_MODE,
  PoolProp.SCRUB_FREQ,
  PoolProp.SCRUB_THRESH,
  PoolProp.CHECKPOINT_MODE,
  PoolProp.CHECKPOINT_FREQ,
  PoolProp.CHECKPOINT_THRESH,
  PoolProp.REINT_MODE,
  PoolProp.SPACE_RB,
  PoolProp.DATA_THRESH,
  PoolProp.TIER_SPLIT,
];

const RECLAIM_MODES: readonly ReclaimMode[] = ['disabled', 'lazy'];
const NO_DATA_SYNC = 1;
/** The limit of VOS. With the system's own reserve it leaves clients no space, as 100 does. */
const REBUILD_RESERVE_PERCENT_MAX = 99;
const CHECKPOINT_MODES: readonly CheckpointPolicy['mode'][] = ['disabled', 'timed', 'lazy'];

/** The properties in the form in which targets use them; those not given have their defaults. */
export function poolTargetProps(entries: readonly PropertyEntry[]): PoolTargetProps {
  const number = (of: number): number => {
    const value = entries.find((entry) => entry.number === of)?.value ?? POOL_PROPERTIES.findNumber(of)?.defaultValue;
    return Number(value);
  };
  const split = entries.find((entry) => entry.number === PoolProp.TIER_SPLIT);
  return {
    sharesTiers: split && split.value === TierSplit.shared,
    reclaim: RECLAIM_MODES[number(PoolProp.RECLAIM)] ?? 'time',
    scrub: {
      mode: number(PoolProp.SCRUB_MODE),
      freqSeconds: number(PoolProp.SCRUB_FREQ),
      threshold: number(PoolProp.SCRUB_THRESH),
    },
    checkpoint: {
      mode: CHECKPOINT_MODES[number(PoolProp.CHECKPOINT_MODE)] ?? 'timed',
      frequencySeconds: number(PoolProp.CHECKPOINT_FREQ),
      thresholdPercent: number(PoolProp.CHECKPOINT_THRESH),
    },
    rebuildReservePercent: Math.min(number(PoolProp.SPACE_RB), REBUILD_RESERVE_PERCENT_MAX),
    dataThresholdBytes: number(PoolProp.DATA_THRESH),
    isReadOnly: number(PoolProp.REINT_MODE) === NO_DATA_SYNC,
  };
}
