import { DaosError, uuidGenerate } from '@daos/common';

import { ReadableEpochs } from '../src/ds/admission/readable_epochs.js';

const GAP = 20n;

/** A shard that was opened at time 1000, and a container service with a snapshot at 100. */
function setUp() {
  const state = { now: 1000n, unchangedFrom: 1000n, snapshots: [100n], queries: 0, error: undefined as DaosError | undefined };
  const epochs = new ReadableEpochs(uuidGenerate(), {
    gap: GAP,
    now: () => state.now,
    vos: {
      unchangedFrom: () => state.unchangedFrom,
      assumeAggregated: (epoch) => void (epoch > state.unchangedFrom && (state.unchangedFrom = epoch)),
    },
    fetchSnapshots: async () => {
      state.queries++;
      if (state.error) throw state.error;
      return { now: ++state.now, snapshots: state.snapshots };
    },
  });
  const read = async (epoch: bigint): Promise<string> => {
    try {
      await epochs.prepare(epoch);
      epochs.check(epoch);
      return 'ok';
    } catch (error) {
      return (error as DaosError).der;
    }
  };
  return { state, epochs, read };
}

describe('the readable epochs of a container shard', () => {
  it('include recent and unaggregated epochs without a query', async () => {
    const { state, read } = setUp();
    expect(await read(980n)).toBe('ok');
    state.now = 5000n;
    expect(await read(1000n)).toBe('ok');
    expect(state.queries).toBe(0);
  });

  it('include snapshots and no other old epoch, at one query for all reads', async () => {
    const { state, read } = setUp();
    expect(await Promise.all([100n, 99n, 101n, 979n].map(read))).toEqual(['ok', 'EP_OLD', 'EP_OLD', 'EP_OLD']);
    expect([await read(100n), await read(99n), state.queries]).toEqual(['ok', 'EP_OLD', 1]);
  });

  it('include a snapshot that is newer than the cached list', async () => {
    const { state, read } = setUp();
    await read(100n);
    Object.assign(state, { now: 5000n, unchangedFrom: 4000n, snapshots: [100n, 2000n] });
    expect(await read(2000n)).toBe('ok');
  });

  it('lose a snapshot once aggregation knows that it is destroyed, whatever older list arrives later', async () => {
    const { epochs, read } = setUp();
    await read(100n);
    epochs.update({ now: 1500n, snapshots: [] });
    epochs.update({ now: 1400n, snapshots: [100n] });
    expect(await read(100n)).toBe('EP_OLD');
  });

  it('lose what other targets may have aggregated when shards move', async () => {
    const { state, epochs, read } = setUp();
    await read(100n);
    Object.assign(state, { now: 5000n, snapshots: [] });
    epochs.shardsMoved();
    expect([await read(100n), await read(2000n), await read(4990n)]).toEqual(['EP_OLD', 'EP_OLD', 'ok']);
  });

  it('do not report a destroyed container as a missing key', async () => {
    const { state, read } = setUp();
    state.error = new DaosError('NONEXIST', 'no such container');
    expect(await read(100n)).toBe('NO_HDL');
  });
});
