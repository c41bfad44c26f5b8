import { PoolProp } from '@daos/common';
import { poolTargetProps } from '@daos/pool/ds';

describe('properties for targets', () => {
  it('are the defaults of pools where the leader did not tell', () => {
    expect(poolTargetProps([])).toEqual({
      reclaim: 'lazy',
      scrub: { mode: 0, freqSeconds: 604_800, threshold: 0 },
      checkpoint: { mode: 'timed', frequencySeconds: 5, thresholdPercent: 50 },
      rebuildReservePercent: 0,
      dataThresholdBytes: 4096,
      isReadOnly: false,
    });
  });

  it('have the names that targets use', () => {
    const props = poolTargetProps([
      { number: PoolProp.RECLAIM, value: 4n },
      { number: PoolProp.SCRUB_MODE, value: 2n },
      { number: PoolProp.CHECKPOINT_MODE, value: 2n },
      { number: PoolProp.CHECKPOINT_THRESH, value: 75n },
    ]);
    expect(props).toMatchObject({
      reclaim: 'time',
      scrub: { mode: 2 },
      checkpoint: { mode: 'lazy', thresholdPercent: 75 },
    });
    expect(poolTargetProps([{ number: PoolProp.RECLAIM, value: 0n }]).reclaim).toBe('disabled');
  });
});
