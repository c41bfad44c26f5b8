import { ComponentStatus, DaosError, MapOp, poolMapBuild, poolMapExclude, poolMapUpdate, type DerName } from '@daos/common';
import { ManualClock } from '@daos/gurt/testing';

import { endsMovement } from '../src/ds/leader/map_facts.js';
import { RebuildLeader } from '../src/ds/leader/rebuild_leader.js';
import { rebuildRecordDecode, rebuildRecordEncode } from '../src/ds/leader/record.js';
import { RunSlots } from '../src/ds/leader/run_slots.js';
import { REBUILD_RECORD_NEW, type RebuildEvent, type RebuildPool, type RebuildRun } from '../src/ds/leader/types.js';
import { RebuildOp } from '../src/rpc.js';

const { DOWN, DOWNOUT, DRAIN, UPIN } = ComponentStatus;
const { REBUILD, RECLAIM, FAIL_RECLAIM } = RebuildOp;
const COUNTS = { found: 4, objects: 4, records: 9, bytes: 90 };
/** Of the three ranks that take part. */
const TOTAL = { found: 12, objects: 12, records: 27, bytes: 270 };

/** A pool on four ranks with one target each, whose engines do what the test says. */
class Fixture {
  map = poolMapBuild({ ranks: [0, 1, 2, 3], targetsPerRank: 1 });
  record = REBUILD_RECORD_NEW;
  readonly clock = new ManualClock();
  /** What engines were asked, each kind of call once for a run. */
  readonly calls: string[] = [];
  readonly runs: RebuildOp[] = [];
  readonly events: RebuildEvent[] = [];
  isDone = true;
  isClean = true;
  isHeld = false;
  status = 0;
  cleaningStatus = 0;
  refusal: DerName | undefined;
  beforeMapChange: (() => void) | undefined;
  beforeStore: (() => void) | undefined;
  leader = this.leaderOf(1n);

  /** Another replica of the pool's service leads. */
  async replaceLeader(term: bigint): Promise<void> {
    await this.leader.stop();
    this.leader = this.leaderOf(term);
    await this.leader.start(0);
  }

  change(op: MapOp, ids: number[], delayMs: number | 'parked' = 5000): void {
    this.setMap(poolMapUpdate(this.map, op, ids).map);
    this.leader.request(delayMs === 'parked' ? undefined : delayMs);
  }

  /** Lets time pass, and all that it sets off. */
  async pass(ms: number): Promise<void> {
    for (let left = ms; left >= 0; left -= 500) {
      for (let i = 0; i < 60; i++) await Promise.resolve();
      this.clock.advance(Math.min(500, left));
    }
    for (let i = 0; i < 60; i++) await Promise.resolve();
  }

  stateOf(rank: number): number | undefined {
    return this.map.targetById(rank)?.status;
  }

  setMap(map: typeof this.map): void {
    const before = this.map;
    if (endsMovement(before, map)) this.record = { ...this.record, isUnclean: true };
    this.map = map;
    this.leader.mapChanged(before);
  }

  private leaderOf(term: bigint): RebuildLeader {
    return new RebuildLeader({
      name: 'pool',
      clock: this.clock,
      term,
      slots: new RunSlots(),
      isHeld: () => this.isHeld,
      tell: (event) => void this.events.push(event),
      pool: poolOf(this),
      engines: {
        prepare: async (rank, run) => {
          this.note('prepare', rank, run);
          if (rank === 0) this.runs.push(run.op);
          if (this.refusal && run.op === RebuildOp.REBUILD) throw new DaosError(this.refusal);
          return 7n;
        },
        start: async (rank, run) => this.note('start', rank, run),
        startAnnounced: async (rank, run) => this.note('start', rank, run),
        seal: async () => undefined,
        status: async (_rank, { op }) => ({
          ...COUNTS,
          isScanned: true,
          isDone: op === RebuildOp.REBUILD ? this.isDone : this.isClean,
          status: op === RebuildOp.REBUILD ? this.status : this.cleaningStatus,
        }),
        end: async () => undefined,
      },
    });
  }

  private note(what: string, rank: number, { op, version }: RebuildRun): void {
    const name = Object.entries(RebuildOp).find(([, number]) => number === op)?.[0];
    const call = `${what} ${name} ${version}`;
    if (!this.calls.includes(call)) this.calls.push(call);
    expect(this.map.targetById(rank)?.status).not.toBe(DOWN);
  }
}

function poolOf(fixture: Fixture): RebuildPool {
  return {
    get map() {
      return fixture.map;
    },
    load: async () => fixture.record,
    store: async (record) => {
      fixture.beforeStore?.();
      fixture.record = record();
    },
    changeMap: async ({ op, version, targets }, record) => {
      fixture.beforeMapChange?.();
      if (version !== fixture.map.version) throw new DaosError('STALE');
      fixture.record = record();
      fixture.setMap(poolMapUpdate(fixture.map, op, targets, { excludeRank: true }).map);
    },
  };
}

describe('the leader of rebuild', () => {
  let pool: Fixture;
  beforeEach(async () => {
    pool = new Fixture();
    await pool.leader.start(undefined);
  });
  afterEach(() => pool.leader.stop());

  it('moves data after the delay, says so in the map, and deletes what is superfluous', async () => {
    expect(pool.leader.state).toMatchObject({ state: 'idle', errorStatus: 0 });
    pool.change(MapOp.EXCLUDE, [3]);
    await pool.pass(4000);
    expect(pool.calls).toEqual([]);
    expect(pool.leader.state.state).toBe('busy');
    await pool.pass(4000);
    expect(pool.calls).toEqual(['prepare REBUILD 2', 'start REBUILD 2', 'prepare RECLAIM 3', 'start RECLAIM 3']);
    expect(pool.stateOf(3)).toBe(DOWNOUT);
    expect(pool.leader.state).toMatchObject({ state: 'done', version: 2, errorStatus: 0, ...TOTAL });
    expect(pool.record).toMatchObject({ isUnclean: false, last: { version: 2, ...TOTAL } });
    expect(pool.events.map(({ kind }) => kind)).toEqual(['started', 'finished']);
  });

  it('stops copying for a hold, deletes the partial copies, and starts over afterwards', async () => {
    pool.isDone = false;
    pool.change(MapOp.EXCLUDE, [3], 0);
    await pool.pass(1000);
    pool.calls.length = 0;
    pool.isHeld = pool.isDone = true;
    pool.leader.holdChanged();
    expect(pool.leader.mayBeCopying).toBe(true);
    await pool.pass(1000);
    pool.leader.request(0);
    await pool.pass(20_000);
    expect([pool.leader.mayBeCopying, pool.calls]).toEqual([false, ['prepare FAIL_RECLAIM 2', 'start FAIL_RECLAIM 2']]);
    pool.isHeld = false;
    pool.leader.holdChanged();
    await pool.pass(1000);
    expect(pool.stateOf(3)).toBe(DOWNOUT);
  });

  it('makes one of changes that follow each other, and begins anew for one that comes later', async () => {
    pool.change(MapOp.EXCLUDE, [3]);
    await pool.pass(2000);
    pool.change(MapOp.EXCLUDE, [2]);
    pool.isDone = false;
    await pool.pass(7000);
    // clients may have written to places that the first change chose, and the second one not
    expect(pool.calls).toEqual(['prepare FAIL_RECLAIM 3', 'start FAIL_RECLAIM 3', 'prepare REBUILD 3', 'start REBUILD 3']);
    pool.change(MapOp.DRAIN, [1]);
    pool.isDone = true;
    await pool.pass(10_000);
    expect(pool.calls.slice(4, 8)).toEqual(['prepare FAIL_RECLAIM 4', 'start FAIL_RECLAIM 4', 'prepare REBUILD 4', 'start REBUILD 4']);
    expect([1, 2, 3].map((rank) => pool.stateOf(rank))).toEqual([DOWNOUT, DOWNOUT, DOWNOUT]);
  });

  it('tells what the one before it has done, and goes on with what that one had begun', async () => {
    pool.change(MapOp.EXCLUDE, [3]);
    await pool.pass(10_000);
    const { state } = pool.leader;
    expect(state).toMatchObject({ state: 'done', ...TOTAL });
    await pool.replaceLeader(2n);
    expect(pool.leader.state).toEqual(state);
    pool.isDone = false;
    pool.change(MapOp.DRAIN, [2]);
    await pool.pass(10_000);
    await pool.replaceLeader(3n);
    pool.isDone = true;
    await pool.pass(10_000);
    expect(pool.stateOf(2)).toBe(DOWNOUT);
    expect(pool.leader.state).toMatchObject({ state: 'done', errorStatus: 0, ...TOTAL });
  });

  it('deletes what clients wrote to the destinations of a change that is taken back before any copying', async () => {
    pool.refusal = 'NVME_IO';
    pool.change(MapOp.DRAIN, [3], 0);
    await pool.pass(1000);
    expect(pool.stateOf(3)).toBe(UPIN);
    expect(pool.calls).toEqual(['prepare REBUILD 2', 'prepare RECLAIM 3', 'start RECLAIM 3']);
  });

  it.each(['waits', 'is being reverted'])('cleans up after a reintegration that an exclusion takes back while it %s', async (moment) => {
    const exclude = () => pool.setMap(poolMapExclude(pool.map, [3]).map);
    pool.change(MapOp.EXCLUDE, [3], 0);
    await pool.pass(1000);
    pool.refusal = 'NVME_IO';
    pool.beforeMapChange = exclude;
    pool.change(MapOp.REINT, [3], moment === 'waits' ? 'parked' : 0);
    if (moment === 'waits') exclude();
    await pool.pass(1000);
    expect(pool.stateOf(3)).toBe(DOWNOUT);
    expect(pool.calls.at(-1)).toBe(`start RECLAIM ${pool.map.version}`);
  });

  it.each(['the end of a cleaning', 'a start by hand'])('still cleans up after an exclusion that commits just before %s', async (what) => {
    pool.change(MapOp.EXCLUDE, [3], 0);
    await pool.pass(1000);
    pool.isDone = pool.isClean = false;
    pool.change(MapOp.REINT, [3], what === 'a start by hand' ? 5000 : 0);
    await pool.pass(1000);
    await pool.leader.stopByHand();
    await pool.pass(1000);
    pool.beforeStore = () => {
      pool.beforeStore = undefined;
      pool.setMap(poolMapExclude(pool.map, [3]).map);
    };
    pool.isClean = true;
    if (what === 'a start by hand') await pool.leader.startByHand(0);
    await pool.pass(10_000);
    expect([pool.stateOf(3), pool.record.isUnclean]).toEqual([DOWNOUT, false]);
    expect(pool.calls.at(-1)).toBe(`start RECLAIM ${pool.map.version}`);
  });

  it('cleans up between two maps although it could not record that at first', async () => {
    pool.change(MapOp.EXCLUDE, [3]);
    pool.change(MapOp.EXCLUDE, [2]);
    pool.beforeStore = () => {
      pool.beforeStore = undefined;
      throw new DaosError('NOSPACE');
    };
    await pool.pass(20_000);
    expect(pool.calls.slice(0, 3)).toEqual(['prepare FAIL_RECLAIM 3', 'start FAIL_RECLAIM 3', 'prepare REBUILD 3']);
  });

  it('cleans on request, and not merely because it is new', async () => {
    pool.map = [MapOp.DRAIN, MapOp.REVERT_REBUILD].reduce((map, op) => poolMapUpdate(map, op, [3]).map, pool.map);
    await pool.replaceLeader(2n);
    pool.change(MapOp.EXCLUDE, [3], 0);
    await pool.pass(1000);
    expect(pool.runs).toEqual([REBUILD, RECLAIM]);
    await pool.leader.reclaim();
    await pool.pass(1000);
    expect(pool.runs).toEqual([REBUILD, RECLAIM, RECLAIM]);
  });

  it('leaves a requested cleaning to the movement that waits', async () => {
    pool.change(MapOp.EXCLUDE, [3], 'parked');
    await pool.leader.reclaim();
    await pool.pass(10_000);
    expect(pool.runs).toEqual([]);
    pool.leader.request(0);
    await pool.pass(1000);
    expect(pool.runs).toEqual([FAIL_RECLAIM, REBUILD, RECLAIM]);
  });

  it('cleans once before it repeats the run of the leader before it', async () => {
    pool.isDone = false;
    pool.change(MapOp.EXCLUDE, [3], 0);
    await pool.pass(1000);
    await pool.replaceLeader(2n);
    await pool.pass(1000);
    expect(pool.runs).toEqual([REBUILD, FAIL_RECLAIM, REBUILD]);
  });

  it('takes a drain back whose destination on a faulty device cannot be emptied, and cleans the next map at once', async () => {
    pool.cleaningStatus = new DaosError('NVME_IO').status;
    pool.change(MapOp.DRAIN, [3], 0);
    await pool.replaceLeader(2n);
    await pool.pass(1000);
    expect(pool.stateOf(3)).toBe(UPIN);
    expect(pool.events.at(-1)).toMatchObject({ kind: 'failed' });
    pool.cleaningStatus = 0;
    pool.change(MapOp.EXCLUDE, [2], 0);
    await pool.pass(1000);
    expect(pool.stateOf(2)).toBe(DOWNOUT);
  });

  it('lets a parked change wait for another one', async () => {
    pool.change(MapOp.EXCLUDE, [3], 'parked');
    await pool.pass(60_000);
    expect(pool.calls).toEqual([]);
    expect(pool.leader.state.state).toBe('done');
    pool.change(MapOp.DRAIN, [2], 2000);
    await pool.pass(10_000);
    expect([2, 3].map((rank) => pool.stateOf(rank))).toEqual([DOWNOUT, DOWNOUT]);
  });

  it('never says that data have moved when there was no target to copy them from, or to', async () => {
    pool.change(MapOp.EXCLUDE, [0, 1, 2, 3]);
    await pool.pass(20_000);
    expect([0, 1, 2, 3].map((rank) => pool.stateOf(rank))).toEqual([DOWN, DOWN, DOWN, DOWN]);
    pool.setMap(poolMapBuild({ ranks: [0, 1, 2, 3], targetsPerRank: 1 }));
    pool.change(MapOp.DRAIN, [0, 1, 2, 3]);
    await pool.pass(20_000);
    expect([0, 1, 2, 3].map((rank) => pool.stateOf(rank))).toEqual([DRAIN, DRAIN, DRAIN, DRAIN]);
    expect(pool.calls).toEqual([]);
  });

  it.each<[DerName, number, number]>([
    ['NOSPACE', UPIN, DOWN],
    ['TIMEDOUT', DRAIN, DOWN],
  ])('after %s takes back what can be, and tries the rest again', async (der, drained, excluded) => {
    pool.status = new DaosError(der).status;
    pool.change(MapOp.EXCLUDE, [3]);
    pool.change(MapOp.DRAIN, [2]);
    await pool.pass(9000);
    expect([pool.stateOf(2), pool.stateOf(3)]).toEqual([drained, excluded]);
    expect(pool.leader.state).toMatchObject({ state: 'busy', errorStatus: pool.status });
    expect(pool.events.at(-1)).toMatchObject({ kind: 'failed' });
    pool.status = 0;
    await pool.pass(30_000);
    expect(pool.stateOf(3)).toBe(DOWNOUT);
    expect(pool.leader.state).toMatchObject({ state: 'done', errorStatus: 0 });
  });

  describe('stopped by hand', () => {
    const stop = (force = false) => pool.leader.stopByHand({ force });

    it('has nothing to stop (DER_NONEXIST), or is about to end (DER_BUSY)', async () => {
      await expect(stop()).rejects.toMatchObject({ der: 'NONEXIST' });
      pool.change(MapOp.EXCLUDE, [3]);
      pool.isClean = false;
      await pool.pass(8000);
      expect(pool.stateOf(3)).toBe(DOWNOUT);
      await expect(stop()).rejects.toMatchObject({ der: 'BUSY' });
    });

    it('deletes half copies and waits, for a new leader too, until it is started', async () => {
      pool.isDone = false;
      pool.change(MapOp.EXCLUDE, [3]);
      await pool.pass(7000);
      pool.isClean = false;
      await stop();
      await pool.pass(1000);
      expect(pool.leader.state).toMatchObject({ state: 'busy', errorStatus: -2027 });
      pool.isDone = pool.isClean = true;
      await pool.pass(30_000);
      expect(pool.stateOf(3)).toBe(DOWN);
      expect(pool.leader.state).toMatchObject({ state: 'idle', errorStatus: -2027 });
      expect(pool.record).toMatchObject({ isUnclean: false, stoppedVersion: 2 });
      await pool.leader.startByHand(0);
      await pool.pass(5000);
      expect(pool.stateOf(3)).toBe(DOWNOUT);
    });

    it('does not report the counts of the rebuild before', async () => {
      pool.change(MapOp.EXCLUDE, [3]);
      await pool.pass(10_000);
      expect(pool.leader.state.objects).toBeGreaterThan(0);
      pool.change(MapOp.EXCLUDE, [2]);
      await stop();
      expect(pool.leader.state).toMatchObject({ state: 'idle', errorStatus: -2027, found: 0, objects: 0 });
    });

    it('leaves half copies where they are when they could not be deleted before, by force only', async () => {
      pool.status = pool.cleaningStatus = new DaosError('NOSPACE').status;
      pool.change(MapOp.EXCLUDE, [3]);
      await pool.pass(8000);
      expect(pool.record.isUnclean).toBe(true);
      pool.status = pool.cleaningStatus = 0;
      pool.isClean = false;
      await pool.pass(10_000);
      await stop();
      await pool.pass(10_000);
      expect(pool.leader.state).toMatchObject({ state: 'busy', errorStatus: -2027 });
      await stop(true);
      await pool.pass(1000);
      expect(pool.leader.state).toMatchObject({ state: 'idle', errorStatus: -2027 });
      // the next change goes on with both
      pool.isClean = true;
      pool.change(MapOp.REINT, [3]);
      await pool.pass(20_000);
      expect(pool.stateOf(3)).toBe(UPIN);
      expect(pool.record.isUnclean).toBe(false);
    });

    it('stays stopped if a destination on a faulty device cannot be emptied', async () => {
      pool.isDone = false;
      pool.change(MapOp.DRAIN, [3], 0);
      await pool.pass(1000);
      pool.cleaningStatus = new DaosError('NVME_IO').status;
      await stop();
      await pool.pass(10_000);
      expect([pool.stateOf(3), pool.leader.state.errorStatus]).toEqual([DRAIN, -2027]);
    });

    it('gives up superfluous copies that cannot be deleted, by force only', async () => {
      pool.cleaningStatus = new DaosError('NVME_IO').status;
      pool.change(MapOp.EXCLUDE, [3], 0);
      await pool.pass(1000);
      await expect(stop()).rejects.toMatchObject({ der: 'BUSY' });
      await stop(true);
      expect([pool.leader.state.state, pool.record.isUnclean]).toEqual(['idle', true]);
    });

    it('is refused while another change waits behind the end of a failed one (DER_NO_PERM)', async () => {
      pool.isDone = false;
      pool.change(MapOp.EXCLUDE, [3]);
      await pool.pass(7000);
      pool.isClean = false;
      pool.change(MapOp.EXCLUDE, [2]);
      await pool.pass(1000);
      await expect(stop()).rejects.toMatchObject({ der: 'NO_PERM' });
      pool.isDone = pool.isClean = true;
      await pool.pass(20_000);
      expect([2, 3].map((rank) => pool.stateOf(rank))).toEqual([DOWNOUT, DOWNOUT]);
    });
  });
});

it('a record of rebuild is read as it was written', () => {
  const last = { version: 9, errorStatus: -1007, seconds: 61, found: 5, objects: 4, records: 2 ** 40, bytes: 2 ** 45 };
  for (const record of [REBUILD_RECORD_NEW, { isUnclean: true, stoppedVersion: 17, last }]) {
    expect(rebuildRecordDecode(rebuildRecordEncode(record))).toEqual(record);
  }
  expect(() => rebuildRecordDecode(Buffer.of(2, 0, 0, 0, 0, 0))).toThrow('DER_DF_INCOMPT');
});

it('so many runs go on at a time, and who waits may give up', async () => {
  const slots = new RunSlots(1);
  const { signal } = new AbortController();
  const release = await slots.take(signal);
  const gone = new AbortController();
  const left = slots.take(gone.signal);
  const next = slots.take(signal);
  gone.abort();
  expect(await left).toBeUndefined();
  release?.();
  expect(await next).toBeInstanceOf(Function);
});
