import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DaosError, IodType, uuidGenerate, type Epoch, type Uuid } from '@daos/common';
import { ReqType, XstreamScheduler } from '@daos/engine';
import { telemetry } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import type { ReclaimMode } from '@daos/pool/ds';
import { DtxHandle, vosPoolCreate, vosPoolOpen, type VosContainer, type VosPool } from '@daos/vos';
import { vosChanges } from '@daos/vos/internal';

import type { StripeEncoding } from '../src/ds/aggregate/encoding.js';
import type { AggregatorTurns, ContHistory } from '../src/ds/aggregate/host.js';
import { TURN_MS } from '../src/ds/aggregate/pass.js';
import { AGGREGATOR_TIMING, PoolAggregator } from '../src/ds/aggregate/pool_aggregator.js';

const GAP = 5n;
const OID = { oid: { oid: { hi: 0n, lo: 1n }, shard: 0, layoutVersion: 1 } };
const AT = { ...OID, flavours: { dkey: 'hashed', akey: 'hashed' }, flags: 0, dkey: Buffer.from('d') } as const;
const IODS = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] }];

/** Of a target where nothing else goes on. */
const turns = (): AggregatorTurns => new XstreamScheduler({ target: -1 }).request({ type: ReqType.ANONYM });

describe('aggregation of a pool on one target', () => {
  let dir: string;
  let vos: VosPool;
  let container: VosContainer;
  let uuid: Uuid;
  let now: Epoch;
  let reclaim: ReclaimMode;
  let isIdle: boolean;
  let history: Omit<ContHistory, 'now'>;
  let leaderNow: () => Epoch;
  let questions: Uuid[];
  let ownTurns: AggregatorTurns;
  let aggregator: PoolAggregator;
  let failure: DaosError | undefined;
  let encoding: StripeEncoding | undefined;
  let nowMs: number;

  beforeEach(async () => {
    nowMs = 0;
    performance.now = () => nowMs;
    dir = mkdtempSync(join(tmpdir(), 'daos-agg-'));
    uuid = uuidGenerate();
    const pool = { dir: join(dir, 'shard'), uuid: uuidGenerate() };
    await vosPoolCreate({ ...pool, scmBytes: 4 << 20, nvmeBytes: 0 });
    vos = await vosPoolOpen({ ...pool, checkpoint: { mode: 'lazy', frequencySeconds: 1, thresholdPercent: 50 } });
    await vos.containerCreate(uuid);
    container = vos.containerOpen(uuid);
    now = 1000n;
    reclaim = 'time';
    isIdle = true;
    history = { snapshots: [], snapshotDeleted: 0n, isTransformed: false, checksumType: 0 };
    leaderNow = () => now;
    questions = [];
    failure = undefined;
    encoding = undefined;
    ownTurns = turns();
    aggregator = new PoolAggregator(
      {
        target: 0,
        vos,
        reclaim: () => reclaim,
        isIdle: () => isIdle,
        now: () => now,
        isDeparting: () => false,
        turns: ownTurns,
        encoding: () => encoding,
        cellRecords: () => Promise.resolve(4096),
        history: async (of) => {
          questions.push(of);
          if (failure) throw failure;
          return { now: leaderNow(), ...history };
        },
      },
      { ...AGGREGATOR_TIMING, gap: GAP, lazyRestMs: 1 },
    );
  });
  afterEach(async () => {
    Reflect.deleteProperty(performance, 'now');
    await aggregator.stop();
    await vos.close();
    rmSync(dir, { recursive: true, force: true });
  });

  const write = (epoch: Epoch, text: string): Promise<void> => container.update({ ...AT, epoch, iods: IODS, values: [Buffer.from(text)] });
  const read = async (epoch: Epoch): Promise<string> => {
    const [found] = await container.fetch({ ...AT, epoch, iods: IODS });
    return Buffer.from(found?.pieces[0]?.data ?? []).toString();
  };
  /** Leaves work that uses up the credits of several slices, however fast the host is. */
  const overwriteManyKeys = async (): Promise<void> => {
    const keys = Array.from({ length: 100 }, (_, i) => Buffer.from(`key ${i}`));
    for (const epoch of [1n, 2n])
      await Promise.all(keys.map((dkey) => container.update({ ...AT, dkey, epoch, iods: IODS, values: [Buffer.from('k')] })));
  };
  /** Single values at 10, 20, 30 and 40. */
  const history4 = async (): Promise<void> => {
    for (const [epoch, text] of [
      [10n, 'a'],
      [20n, 'b'],
      [30n, 'c'],
      [40n, 'd'],
    ] as const)
      await write(epoch, text);
  };

  it('has stripes encoded first, up to the same epoch, and not while data move', async () => {
    await history4();
    now = 35n + GAP;
    const seen: unknown[] = [];
    encoding = {
      due: () => [],
      encode: (of, upTo) => {
        seen.push([of.uuid, upTo, of.query().hae]);
        return Promise.resolve(true);
      },
      leave: (of) => void seen.push(of),
    };
    const hold = await aggregator.hold();
    hold.upTo(5n);
    await aggregator.round();
    expect(seen).toEqual([]);
    hold.end();
    await aggregator.round();
    expect([seen, container.query().hae]).toEqual([[[uuid, 35n, 0n]], 35n]);
    await aggregator.leave(uuid);
    expect(seen[1]).toBe(uuid);
  });

  it.each(['lazy', 'disabled'] as const)('completes an upgraded change log on a busy target with reclaim:%s', async (mode) => {
    const { store } = vos as unknown as { store: { hasChangeLog: boolean } };
    store.hasChangeLog = false;
    await vos.containerCreate((uuid = uuidGenerate()));
    container = vos.containerOpen(uuid);
    await history4();
    await container.aggregate({ lo: 0n, hi: 15n });
    await container.aggregate({ lo: 16n, hi: 25n });
    const list = (): unknown[] => [...vosChanges(container, { since: 25n, until: 50n, limit: 10 }).items];
    expect(list).toThrow('run dmg pool upgrade');
    store.hasChangeLog = true;
    expect(list).toThrow('still running');
    [reclaim, isIdle, history] = [mode, false, { ...history, snapshots: [25n], snapshotDeleted: 900n }];
    await aggregator.round();
    expect([list().length > 0, vos.containersToBackfill()]).toEqual([true, []]);
    [reclaim, isIdle] = ['time', true];
    await aggregator.round();
    expect([await read(15n), await read(25n)]).toEqual(['', 'b']);
  });

  it('keeps what snapshots and newer readers see, and nothing else', async () => {
    await history4();
    history = { ...history, snapshots: [25n] };
    now = 35n + GAP;
    await aggregator.round();
    expect([await read(15n), await read(25n), await read(35n), await read(45n)]).toEqual(['', 'b', 'c', 'd']);
    expect(container.query().hae).toBe(35n);
    // one up to the snapshot, one up to the gap
    const scans = telemetry.metric(`pool/${vos.uuid}/vos_aggregation/epr_duration/tgt_0`).snapshot();
    expect(scans).toMatchObject({ type: 'duration', unit: 'us', stats: { sampleSize: 2 } });
  });

  it('promises a writer space until deleted data is aggregated and collected, also on a busy target', async () => {
    reclaim = 'lazy';
    isIdle = false;
    await write(10n, 'a');
    await until(() => !aggregator.reclaimFor('scm'));
    await container.punch({ ...AT, epoch: 20n });
    reclaim = 'disabled';
    expect(aggregator.reclaimFor('scm')).toBe(false);
    reclaim = 'lazy';
    expect(aggregator.reclaimFor('scm')).toBe(true);
    await aggregator.round();
    expect(container.query().hae).toBe(now - GAP);
    await until(() => !aggregator.reclaimFor('scm'));
    aggregator.snapshotDeleted(uuid);
    expect(aggregator.reclaimFor('nvme')).toBe(true);
  });

  it('promises no space that an incomplete pass could not free, and does not back off while a writer waits', async () => {
    const roundAfter = async (ms: number): Promise<void> => {
      nowMs += ms;
      now += 10n * GAP;
      await aggregator.round();
    };
    const open = new DtxHandle({ id: { uuid: uuidGenerate(), hlc: 5n }, epoch: 5n, modificationCount: 1 });
    await container.update({ ...AT, dkey: Buffer.from('e'), epoch: 5n, iods: IODS, values: [Buffer.from('e')] }, open);
    await write(10n, 'a');
    await container.punch({ ...AT, epoch: 20n });
    aggregator.snapshotDeleted(uuid);
    for (const ms of [0, 1001, 2001, 4001]) await roundAfter(ms);
    expect([questions.length, container.query().hae]).toEqual([4, 0n]);
    await until(() => !vos.hastenRelease('nvme'));
    expect(aggregator.reclaimFor('nvme')).toBe(false);

    await write(now, 'b');
    await container.punch({ ...AT, epoch: now + 1n });
    await roundAfter(1001);
    expect([questions.length, aggregator.reclaimFor('nvme')]).toEqual([4, true]);
    await roundAfter(0);
    expect(questions).toHaveLength(5);
    await until(() => !vos.hastenRelease('nvme'));
    expect(aggregator.reclaimFor('nvme')).toBe(false);
    aggregator.snapshotDeleted(uuid);
    expect(aggregator.reclaimFor('nvme')).toBe(true);
  });

  it('merges what a deleted snapshot kept apart', async () => {
    await history4();
    history = { ...history, snapshots: [25n] };
    now = 50n + GAP;
    await aggregator.round();
    expect(await read(25n)).toBe('b');
    history = { ...history, snapshots: [], snapshotDeleted: now };
    await aggregator.round();
    expect(await read(25n)).toBe('b');
    aggregator.snapshotDeleted(uuid);
    now += 10n;
    await aggregator.round();
    expect(await read(25n)).toBe('');
    expect(await read(45n)).toBe('d');
  });

  it.each([20, 200])('aggregates only the interval around a deleted one of %d snapshots', async (count) => {
    const snapshots = Array.from({ length: count }, (_, i) => BigInt(10 * i + 15));
    await Promise.all(snapshots.map((epoch, i) => write(epoch - 1n, `${i % 10}`)));
    [now, history] = [5000n, { ...history, snapshots }];
    await aggregator.round();
    const { scanned } = vos.aggregateStatistics().dkeys;
    history = { ...history, snapshots: snapshots.filter((epoch) => epoch !== 35n), snapshotDeleted: now };
    aggregator.snapshotDeleted(uuid);
    await aggregator.round();
    expect([await read(25n), await read(35n), await read(45n)]).toEqual(['1', '1', '3']);
    expect(vos.aggregateStatistics().dkeys.scanned - scanned).toBe(1);
    const scans = telemetry.metric(`pool/${vos.uuid}/vos_aggregation/epr_duration/tgt_0`).snapshot();
    expect(scans).toMatchObject({ stats: { sampleSize: count + 2 } });
  });

  it.each(['goes on', 'is left'])('aggregates a container that becomes due during the long pass of another, which %s', async (end) => {
    const other = uuidGenerate();
    await vos.containerCreate(other);
    const small = vos.containerOpen(other);
    await overwriteManyKeys();
    ownTurns.yield = async () => {
      // Each slice takes a round, so the test holds for the fewest slices that their credits allow.
      nowMs += TURN_MS + AGGREGATOR_TIMING.roundMs;
      if (small.query().objectCount === 0) await small.update({ ...AT, epoch: 1n, iods: IODS, values: [Buffer.from('s')] });
    };
    const haeOfLong: Epoch[] = [];
    const encode = async (of: VosContainer): Promise<boolean> => {
      if (of.uuid === other) haeOfLong.push(container.query().hae);
      if (of.uuid === other && end === 'is left') await aggregator.leave(uuid);
      return true;
    };
    encoding = { due: () => [], encode, leave: () => undefined };
    await aggregator.round();
    expect([haeOfLong, small.query().hae, container.query().hae]).toEqual([[0n], now - GAP, end === 'goes on' ? now - GAP : 0n]);
  });

  it('leaves what somebody reads as it is, and of what is newer removes overwritten values alone', async () => {
    await history4();
    const hold = await aggregator.hold();
    now = 100n;
    await aggregator.round();
    expect(questions).toEqual([]);
    hold.upTo(20n);
    history = { ...history, snapshots: [15n, 35n] };
    for (const [epoch, text] of [
      [50n, 'e'],
      [60n, 'f'],
    ] as const)
      await write(epoch, text);
    await aggregator.round();
    expect([await read(10n), await read(20n), await read(35n), await read(45n), await read(50n), await read(60n)]).toEqual([
      'a',
      'b',
      'c',
      'c',
      'c',
      'f',
    ]);
    expect(container.query().hae).toBe(0n);
    // nothing was written since
    now = 200n;
    await aggregator.round();
    expect(questions).toEqual([uuid]);
    hold.end();
    await aggregator.round();
    expect([await read(10n), await read(20n), await read(35n), await read(60n)]).toEqual(['a', 'a', 'c', 'f']);
    expect(container.query().hae).toBe(200n - GAP);
  });

  it('takes the upper bound from the slower one of the two clocks: later snapshots lie above it', async () => {
    await history4();
    leaderNow = () => 25n + GAP;
    await aggregator.round();
    expect(container.query().hae).toBe(25n);
    expect([await read(15n), await read(25n), await read(35n)]).toEqual(['', 'b', 'c']);
  });

  it('asks nobody and looks at nothing where nothing was written', async () => {
    await aggregator.round();
    await history4();
    await aggregator.round();
    expect(questions).toEqual([uuid]);
    now += 10n * GAP;
    await aggregator.round();
    await aggregator.round();
    expect(questions).toEqual([uuid]);
    await write(now, 'e');
    await aggregator.round();
    expect(questions).toEqual([uuid, uuid]);
  });

  it('does nothing when reclaim is disabled, and waits for an idle target when it is lazy', async () => {
    await history4();
    reclaim = 'disabled';
    await aggregator.round();
    reclaim = 'lazy';
    isIdle = false;
    await aggregator.round();
    expect(questions).toEqual([]);
    expect(await read(15n)).toBe('a');
    isIdle = true;
    await aggregator.round();
    expect(await read(15n)).toBe('');
  });

  it.each(['lazy', 'time'] as const)('takes a larger share beside clients whom the history of a container slows: %s', async (mode) => {
    const other = uuidGenerate();
    await vos.containerCreate(other);
    await vos.containerOpen(other).update({ ...AT, epoch: 1n, iods: IODS, values: [Buffer.from('o')] });
    const epochs = Array.from({ length: 500 }, (_, i) => BigInt(2 * i + 1));
    await Promise.all(epochs.flatMap((epoch) => [write(epoch, 'a'), container.punch({ ...AT, epoch: epoch + 1n })]));
    await overwriteManyKeys();
    const rests: number[] = [];
    ownTurns.sleep = (ms) => Promise.resolve(void rests.push(ms));
    const lags: number[] = [];
    ownTurns.pace = (lag = 1) => Promise.resolve(void lags.push(lag));
    [reclaim, isIdle, now] = [mode, false, 1000n + GAP];
    await aggregator.round();
    expect([container.query().hae, questions.includes(other)]).toEqual([1000n, mode === 'time']);
    expect(rests).toEqual([]);
    expect(lags[0]).toBeGreaterThan(1);
  });

  const freeShare = (): number => vos.query().scm.freeBytes / vos.query().scm.totalBytes;
  /** Removed rows leave the index with a checkpoint, and the aggregator notices that in its next round. */
  async function settledFreeShare(): Promise<number> {
    await vos.settled();
    await (vos as unknown as { store: { umem: { absorb(): Promise<void> } } }).store.umem.absorb();
    nowMs += AGGREGATOR_TIMING.pressureRoundMs;
    return freeShare();
  }
  /** Overwrites one value until no more than a share of the space is free. Returns the next epoch. */
  async function fill(share: number, from: Epoch, shard = 0): Promise<Epoch> {
    const big = { ...IODS[0], akey: Buffer.from('a'), type: IodType.SINGLE, size: 3000, recxs: [] };
    const where = { ...AT, oid: { ...AT.oid, shard } };
    let epoch = from;
    while (freeShare() > share) {
      const updates = Array.from({ length: 16 }, () =>
        container.update({ ...where, epoch: epoch++, iods: [big], values: [Buffer.alloc(3000, 1)] }),
      );
      await Promise.all(updates);
    }
    return epoch;
  }

  it('goes on beside client I/O, also when it is lazy, where space is short', async () => {
    reclaim = 'lazy';
    isIdle = false;
    now = (await fill(0.15, 1n)) + GAP;
    await aggregator.round();
    expect(questions).toEqual([uuid]);
    expect(await settledFreeShare()).toBeGreaterThan(0.8);
  });

  it('makes up for what it was kept from while space was short, also when there is some again', async () => {
    reclaim = 'lazy';
    isIdle = false;
    // Space stays short until 0.6 is free, and a checkpoint moves the figure by a few pages.
    now = (await fill(0.15, await fill(0.57, 1n), 1)) + GAP;
    const hold = await aggregator.hold();
    await aggregator.round();
    expect(questions).toEqual([]);
    // as a rebuild that found no room gives back what it has copied
    await container.discard({ lo: 0n, hi: now }, { ...AT.oid, shard: 1 });
    expect(await settledFreeShare()).toBeGreaterThan(0.5);
    hold.end();
    await aggregator.round();
    expect(questions).toEqual([uuid]);
  });

  it('leaves a busy pool alone again when nothing more can be removed, however much is in use', async () => {
    reclaim = 'lazy';
    isIdle = false;
    // of a value that nobody overwrites, and of history
    const big = { ...IODS[0], akey: Buffer.from('a'), type: IodType.SINGLE, size: 3000, recxs: [] };
    let epoch: Epoch = 1n;
    while (freeShare() > 0.5) {
      const updates = Array.from({ length: 16 }, () => {
        const dkey = Buffer.from(`kept ${epoch}`);
        return container.update({ ...AT, dkey, epoch: epoch++, iods: [big], values: [Buffer.alloc(3000, 1)] });
      });
      await Promise.all(updates);
    }
    now = (await fill(0.15, epoch)) + GAP;
    await aggregator.round();
    expect(await settledFreeShare()).toBeGreaterThan(0.3);
    expect(freeShare()).toBeLessThan(0.6);
    await aggregator.round();
    questions.length = 0;
    now = (await fill(freeShare() - 0.05, now + 1n)) + 2n * GAP;
    await settledFreeShare();
    await aggregator.round();
    expect(questions).toEqual([]);
  });

  it('never touches containers with deduplication, compression or encryption, and asks about them once', async () => {
    await history4();
    history = { ...history, isTransformed: true };
    await aggregator.round();
    await aggregator.round();
    expect(questions).toEqual([uuid]);
    expect(await read(15n)).toBe('a');
  });

  it('leaves a container alone for a while when it failed, and lets go of one that is destroyed', async () => {
    await history4();
    failure = new DaosError('NOTLEADER', 'no leader');
    await aggregator.round();
    await aggregator.round();
    expect(questions).toHaveLength(1);
    failure = undefined;
    await aggregator.leave(uuid);
    container.close();
    await vos.containerDestroy(uuid);
    await aggregator.round();
    expect(questions).toHaveLength(1);
  });

  it('tells the administrator when stored data contradicts itself', async () => {
    await history4();
    const alarms: string[] = [];
    const damaged = new DaosError('DATA_LOSS', 'readers see something else');
    const wary = new PoolAggregator(
      {
        target: 0,
        turns: turns(),
        reclaim: () => reclaim,
        isIdle: () => isIdle,
        now: () => now,
        isDeparting: () => false,
        vos: {
          uuid: vos.uuid,
          containersChanged: () => vos.containersChanged(),
          query: () => vos.query(),
          containerUsage: () => undefined,
          supersededEpoch: () => 0n,
          hastenRelease: () => false,
          containersToBackfill: () => [],
          containersToCompact: () => [],
          containerOpen: (of) => Object.assign(vos.containerOpen(of), { aggregate: () => Promise.reject(damaged) }),
        },
        cellRecords: () => Promise.resolve(4096),
        history: () => Promise.resolve({ now, ...history }),
        alarm: (of, message) => alarms.push(`${of} ${message}`),
      },
      { ...AGGREGATOR_TIMING, gap: GAP },
    );
    await wary.round();
    expect(alarms).toEqual([`${uuid} aggregation: readers see something else`]);
    await wary.stop();
  });

  it('lets a container be destroyed while it is being aggregated', async () => {
    await history4();
    now = 50n + GAP;
    const round = aggregator.round();
    while (questions.length === 0) await new Promise(setImmediate);
    await aggregator.leave(uuid);
    container.close();
    await vos.containerDestroy(uuid);
    await round;
    expect(vos.containerList()).toEqual([]);
  });

  it('asks less and less often about one that an open transaction holds, and follows a deleted snapshot up in the end', async () => {
    await history4();
    now = 50n + GAP;
    history = { ...history, snapshots: [25n] };
    await aggregator.round();
    history = { ...history, snapshots: [], snapshotDeleted: now };
    const id = { uuid: uuidGenerate(), hlc: 20n };
    const handle = new DtxHandle({ id, epoch: 12n, modificationCount: 1 });
    await container.update({ ...AT, dkey: Buffer.from('e'), epoch: 12n, iods: IODS, values: [Buffer.from('e')] }, handle);
    aggregator.snapshotDeleted(uuid);
    questions = [];
    const asked: number[] = [];
    // after a second, and then after two
    for (const ms of [0, 999, 2, 1999, 2]) {
      nowMs += ms;
      await aggregator.round();
      asked.push(questions.length);
    }
    expect(asked).toEqual([1, 1, 2, 2, 3]);
    await container.dtxAbort(id, 12n);
    nowMs += 4001;
    await aggregator.round();
    expect([await read(25n), await read(45n)]).toEqual(['', 'd']);
  });

  it('rests when the leader does not know the container any more', async () => {
    await history4();
    failure = new DaosError('NONEXIST', 'being destroyed');
    await aggregator.round();
    await aggregator.round();
    expect(questions).toHaveLength(1);
  });

  it('ends with the pool, also while the leader does not answer', async () => {
    await history4();
    const deaf = new PoolAggregator(
      {
        target: 0,
        vos,
        turns: turns(),
        reclaim: () => reclaim,
        isIdle: () => isIdle,
        now: () => now,
        isDeparting: () => false,
        cellRecords: () => Promise.resolve(4096),
        history: (of) => new Promise(() => void questions.push(of)),
      },
      { ...AGGREGATOR_TIMING, gap: GAP },
    );
    deaf.start();
    await until(() => questions.length > 0);
    await deaf.stop();
    container.close();
    await vos.containerDestroy(uuid);
  });
});
