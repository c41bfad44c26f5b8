import type { Epoch } from '@daos/common';
import { AggregateFlag } from '@daos/vos';

import { aggregationGap, secondsToEpochs } from '../src/ds/aggregate/gap.js';
import { aggregationSteps } from '../src/ds/aggregate/ranges.js';

const { FORCE_MERGE, FORCE_SCAN } = AggregateFlag;

describe('the steps of an aggregation', () => {
  it('end at each snapshot above the highest aggregated epoch, and at the upper bound', () => {
    expect(aggregationSteps({ hae: 12n, snapshots: [10n, 20n, 30n, 90n], upper: 50n, isFullScan: false })).toEqual([
      { range: { lo: 11n, hi: 20n }, flags: FORCE_MERGE },
      { range: { lo: 21n, hi: 30n }, flags: FORCE_MERGE },
      { range: { lo: 31n, hi: 50n }, flags: 0 },
    ]);
  });

  it('begin at 0 and look at everything after a snapshot was deleted', () => {
    expect(aggregationSteps({ hae: 40n, snapshots: [10n, 30n], upper: 50n, isFullScan: true })).toEqual([
      { range: { lo: 0n, hi: 10n }, flags: FORCE_MERGE | FORCE_SCAN },
      { range: { lo: 11n, hi: 30n }, flags: FORCE_MERGE | FORCE_SCAN },
      { range: { lo: 31n, hi: 50n }, flags: FORCE_SCAN },
    ]);
  });

  it('are none where nothing is old enough, and none of a single epoch', () => {
    expect(aggregationSteps({ hae: 50n, snapshots: [], upper: 50n, isFullScan: false })).toEqual([]);
    expect(aggregationSteps({ hae: 0n, snapshots: [10n, 11n], upper: 12n, isFullScan: false })).toEqual([
      { range: { lo: 0n, hi: 10n }, flags: FORCE_MERGE },
    ]);
  });
});

describe('the gap', () => {
  it('is 20 s, or what the environment says from 20 to 180 s', () => {
    const gap = (text?: string): Epoch => aggregationGap(text === undefined ? {} : { DAOS_VOS_AGG_GAP: text });
    expect(gap()).toBe(secondsToEpochs(20));
    expect(gap('180')).toBe(secondsToEpochs(180));
    for (const bad of ['19', '181', '-1', '20s', '']) expect(gap(bad)).toBe(secondsToEpochs(20));
  });
});
