import { AggregateFlag } from '../../src/index.js';
import { bytes } from '../fixture.js';
import { AKEY, DKEY, Rig } from './rig.js';

const LIST = bytes('list');

describe('the statistics of aggregation', () => {
  let rig: Rig;
  beforeEach(async () => {
    rig = await Rig.create();
  });
  afterEach(() => rig.destroy());

  it('count the keys that were looked into or skipped, and the values that were removed or merged', async () => {
    for (const epoch of [1n, 2n, 3n, 4n]) await rig.object.updateSingle(epoch, DKEY, AKEY, Buffer.alloc(8));
    await rig.object.updateArray(5n, DKEY, LIST, 0, 'aa');
    await rig.object.updateArray(6n, DKEY, LIST, 2, 'bbb');
    await rig.aggregate(0, 9, AggregateFlag.FORCE_MERGE);
    expect(rig.test.pool.aggregateStatistics()).toMatchObject({
      objs: { scanned: 1, skipped: 0, deleted: 0 },
      dkeys: { scanned: 1, deleted: 0 },
      akeys: { scanned: 2, skipped: 0, deleted: 0 },
      singvs: 3,
      mergedRecs: 2,
      mergedBytes: 5,
      failures: 0,
    });
    await rig.aggregate(10, 19);
    expect(rig.test.pool.aggregateStatistics().objs).toMatchObject({ scanned: 1, skipped: 0 });
    await rig.aggregate(10, 19, AggregateFlag.FORCE_SCAN);
    expect(rig.test.pool.aggregateStatistics()).toMatchObject({ objs: { scanned: 1, skipped: 1 }, singvs: 3 });
  });

  it('count the keys that were removed with what is below them', async () => {
    await rig.object.updateSingle(1n, DKEY, AKEY, Buffer.alloc(8));
    await rig.object.punch(2n);
    await rig.aggregate(0, 9);
    expect(rig.test.pool.aggregateStatistics()).toMatchObject({ objs: { scanned: 1, deleted: 1 }, dkeys: { scanned: 0 } });
  });

  it('count aggregations and discards that kept each other out', async () => {
    const { exclusion } = rig.state;
    const range = { lo: 0n, hi: 9n };
    const endDiscard = exclusion.discard(range);
    await expect(rig.aggregate(0, 9)).rejects.toMatchObject({ der: 'BUSY' });
    endDiscard();
    const endAggregation = exclusion.aggregate(range);
    await expect(rig.discard(0, 9)).rejects.toMatchObject({ der: 'BUSY' });
    endAggregation();
    expect(rig.test.pool.aggregateStatistics()).toMatchObject({ aggregationsBlocked: 1, discardsBlocked: 1, failures: 0 });
  });
});
