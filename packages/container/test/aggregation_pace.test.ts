import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IodType, uuidGenerate, type Epoch, type Uuid } from '@daos/common';
import { ReqType, XstreamScheduler } from '@daos/engine';
import { until } from '@daos/gurt/testing';
import { vosPoolCreate, vosPoolOpen, type VosPool } from '@daos/vos';

import { secondsToEpochs } from '../src/ds/aggregate/gap.js';
import { AGGREGATOR_TIMING, PoolAggregator } from '../src/ds/aggregate/pool_aggregator.js';

const MIB = 1 << 20;
const AT = {
  oid: { oid: { hi: 0n, lo: 1n }, shard: 0, layoutVersion: 1 },
  flavours: { dkey: 'hashed', akey: 'hashed' },
  flags: 0,
} as const;

describe('lazy aggregation', () => {
  const uuid = uuidGenerate();
  let dir: string;
  let vos: VosPool;
  let now: Epoch;
  let questions: Uuid[];
  let sleeps: number[];
  let aggregator: PoolAggregator;

  beforeEach(async () => {
    now = 1000n;
    performance.now = () => Number(now) * 100;
    dir = mkdtempSync(join(tmpdir(), 'daos-agg-'));
    const pool = { dir: join(dir, 'shard'), uuid: uuidGenerate() };
    await vosPoolCreate({ ...pool, scmBytes: 16 * MIB, nvmeBytes: 1024 * MIB });
    vos = await vosPoolOpen(pool);
    await vos.containerCreate(uuid);
    [questions, sleeps] = [[], []];
  });
  afterEach(async () => {
    Reflect.deleteProperty(performance, 'now');
    await aggregator.stop();
    await vos.close();
    rmSync(dir, { recursive: true, force: true });
  });

  function aggregatorOf(gap: Epoch, isIdle: boolean): PoolAggregator {
    const turns = new XstreamScheduler({ target: -1 }).request({ type: ReqType.ANONYM });
    const sleep = turns.sleep.bind(turns);
    turns.sleep = (ms) => {
      sleeps.push(ms);
      return sleep(ms);
    };
    const history = async (of: Uuid) => {
      questions.push(of);
      return { now, snapshots: [], snapshotDeleted: 0n, isTransformed: false, checksumType: 0 };
    };
    const host = { target: 0, vos, turns, history, isIdle: () => isIdle, now: () => now, isDeparting: () => false };
    return new PoolAggregator({ ...host, reclaim: () => 'lazy', cellRecords: async () => 4096 }, { ...AGGREGATOR_TIMING, gap });
  }

  it('runs beside clients once overwrites have made the shard grow, and not for new data', async () => {
    aggregator = aggregatorOf(5n, false);
    const container = vos.containerOpen(uuid);
    const value = Buffer.alloc(4 * MIB);
    const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: value.length, recxs: [] }];
    const usedMibAfter = async (key: string): Promise<number> => {
      await container.update({ ...AT, dkey: Buffer.from(key), epoch: ++now, iods, values: [value] });
      await aggregator.round();
      return (vos.query().nvme.totalBytes - vos.query().nvme.freeBytes) / MIB;
    };
    for (let key = 0; key < 7; key++) await usedMibAfter(`key ${key}`);
    expect(questions).toEqual([]);
    let most = 0;
    for (let round = 0; round < 24; round++) most = Math.max(most, await usedMibAfter('key 0'));
    // 28 MiB are live, and the gap holds 20
    expect(most).toBeLessThanOrEqual(80);
    expect(questions.length).toBeLessThan(8);
  });

  it('does not run beside clients for a small deletion, however much new data they write', async () => {
    aggregator = aggregatorOf(5n, false);
    const container = vos.containerOpen(uuid);
    for (const [key, size] of [1, ...new Array<number>(8).fill(4 * MIB)].entries()) {
      const where = { ...AT, dkey: Buffer.from(`key ${key}`) };
      const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size, recxs: [] }];
      await container.update({ ...where, epoch: ++now, iods, values: [Buffer.alloc(size)] });
      if (size === 1) await container.punch({ ...where, epoch: ++now });
      await aggregator.round();
    }
    expect(questions).toEqual([]);
  });

  it('wakes once in 10 s while nothing is written, and at once when a snapshot is deleted', async () => {
    aggregator = aggregatorOf(secondsToEpochs(20), true);
    aggregator.start();
    await until(() => sleeps.length > 0);
    aggregator.snapshotDeleted(uuid);
    for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
    expect([sleeps[0], questions]).toEqual([10_000, [uuid]]);
  });
});
