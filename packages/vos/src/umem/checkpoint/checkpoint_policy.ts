import { DaosError } from '@daos/common';

/**
 * When checkpoints are made. `timed`: `frequencySeconds` after the first modification since the last one;
 * `lazy`: not by time. In both, when the log's use passes `thresholdPercent`. `disabled`: only when there is no
 * other way to go on, that is when the log is full.
 */
export interface CheckpointPolicy {
  readonly mode: 'disabled' | 'timed' | 'lazy';
  /** 1 to 2^20. */
  readonly frequencySeconds: number;
  /** Share of the log, 10 to 75. */
  readonly thresholdPercent: number;
}

export const CHECKPOINT_POLICY: CheckpointPolicy = { mode: 'timed', frequencySeconds: 5, thresholdPercent: 50 };

const FREQUENCY_SECONDS_MAX = 2 ** 20;
const THRESHOLD_PERCENT_MIN = 10;
const THRESHOLD_PERCENT_MAX = 75;

/** Throws DER_INVAL for a policy that DAOS would not take. */
export function checkCheckpointPolicy({ frequencySeconds, thresholdPercent }: CheckpointPolicy): void {
  if (!Number.isInteger(frequencySeconds) || frequencySeconds < 1 || frequencySeconds > FREQUENCY_SECONDS_MAX) {
    throw new DaosError('INVAL', `invalid checkpoint frequency of ${frequencySeconds} s: must be 1 to ${FREQUENCY_SECONDS_MAX}`);
  }
  if (!(thresholdPercent >= THRESHOLD_PERCENT_MIN && thresholdPercent <= THRESHOLD_PERCENT_MAX)) {
    throw new DaosError(
      'INVAL',
      `invalid checkpoint threshold of ${thresholdPercent}%: must be ${THRESHOLD_PERCENT_MIN} to ${THRESHOLD_PERCENT_MAX}`,
    );
  }
}
