import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IodType, uuidGenerate } from '@daos/common';
import { XstreamScheduler } from '@daos/engine';
import { telemetry, type MetricSnapshot } from '@daos/gurt';
import { VosPoolFlag, vosPoolOpen } from '@daos/vos';

import { PoolChildren } from '../../src/ds/shard/child.js';

const MIB = 1024 * 1024;

const NO_CLOCK = { get: () => 0n, nowWallMs: Date.now };

describe('the shards of a target', () => {
  it('are all closed when one of them cannot be stopped cleanly, and the first error is told', async () => {
    const root = await mkdtemp(join(tmpdir(), 'pool-child-'));
    try {
      const children = new PoolChildren(0, NO_CLOCK, new XstreamScheduler({ target: 0 }), undefined);
      const pools = [uuidGenerate(), uuidGenerate(), uuidGenerate()];
      for (const pool of pools) {
        const places = [{ dir: join(root, pool), dataPath: undefined }];
        await children.create({ pool, places, scmBytes: 4 * MIB, nvmeBytes: 0 });
        await children.start({ pool, places, mapVersion: 1 });
      }
      const told: string[] = [];
      children.onStop((pool) => {
        if (pool !== pools[2]) throw new Error(`stuck: ${pool}`);
      });
      children.onStop(async (pool) => void told.push(pool));
      await expect(children.stopAll()).rejects.toThrow(`stuck: ${pools[0]}`);
      expect(told).toEqual(pools);
      for (const pool of pools) {
        expect(() => children.lookup(pool)).toThrow(expect.objectContaining({ der: 'NONEXIST' }));
        // nobody else has it open
        await (await vosPoolOpen({ dir: join(root, pool), uuid: pool, flags: VosPoolFlag.EXCL })).close();
      }
    } finally {
      await rm(root, { recursive: true, force: true });
    }
  });

  it('have a place for metrics, which goes with them', async () => {
    const root = await mkdtemp(join(tmpdir(), 'pool-child-'));
    const children = new PoolChildren(0, NO_CLOCK, new XstreamScheduler({ target: 0 }), undefined);
    try {
      const pool = uuidGenerate();
      const places = [{ dir: join(root, pool), dataPath: undefined }];
      children.onStart(({ uuid }) => {
        telemetry.counter(`pool/${uuid}/ops/fetch/tgt_0`);
      });
      await children.create({ pool, places, scmBytes: 4 * MIB, nvmeBytes: 0 });
      await children.start({ pool, places, mapVersion: 1 });
      expect(telemetry.find(`pool/${pool}`)?.type).toBe('link');
      expect(telemetry.find(`pool/${pool}/ops/fetch/tgt_0`)?.type).toBe('counter');
      await children.stop(pool);
      expect(telemetry.find(`pool/${pool}`)).toBeUndefined();
    } finally {
      await children.stopAll();
      await rm(root, { recursive: true, force: true });
    }
  });

  it('tell of each newer map of a pool once, when they know its version', async () => {
    const root = await mkdtemp(join(tmpdir(), 'pool-child-'));
    const children = new PoolChildren(0, NO_CLOCK, new XstreamScheduler({ target: 0 }), undefined);
    try {
      const [pool, absent] = [uuidGenerate(), uuidGenerate()];
      const places = [{ dir: join(root, pool), dataPath: undefined }];
      await children.create({ pool, places, scmBytes: 4 * MIB, nvmeBytes: 0 });
      await children.start({ pool, places, mapVersion: 2 });
      const told: unknown[] = [];
      children.onMapChange((changed) => told.push([changed, children.lookup(changed).mapVersion]));
      for (const mapVersion of [2, 5, 5, 4, 6]) children.setMapVersion({ pool, mapVersion });
      children.setMapVersion({ pool: absent, mapVersion: 9 });
      expect(told).toEqual([
        [pool, 5],
        [pool, 6],
      ]);
    } finally {
      await children.stopAll();
      await rm(root, { recursive: true, force: true });
    }
  });

  it('count what is found in memory, and the slices of garbage collection', async () => {
    const root = await mkdtemp(join(tmpdir(), 'pool-child-'));
    const children = new PoolChildren(0, NO_CLOCK, new XstreamScheduler({ target: 0 }), undefined);
    try {
      const [pool, uuid] = [uuidGenerate(), uuidGenerate()];
      const places = [{ dir: join(root, pool), dataPath: undefined }];
      await children.create({ pool, places, scmBytes: 4 * MIB, nvmeBytes: 0 });
      await children.start({ pool, places, mapVersion: 1 });
      const { vos } = children.lookup(pool);
      const read = (): Map<string, MetricSnapshot> =>
        new Map(telemetry.snapshot(`pool/${pool}`).map((metric) => [metric.path.slice(`pool/${pool}/`.length, -'/tgt_0'.length), metric]));
      expect(read().get('vos_cache/obj_hit')).toMatchObject({ type: 'counter', unit: 'hits', value: 0 });
      expect(read().get('vos_gc/slack_cnt')?.type).toBe('counter');
      await vos.containerCreate(uuid);
      const container = vos.containerOpen(uuid);
      const at = {
        oid: { oid: { hi: 0n, lo: 1n }, shard: 0, layoutVersion: 1 },
        flavours: { dkey: 'hashed', akey: 'hashed' },
        flags: 0,
        dkey: Buffer.from('d'),
      } as const;
      const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] }];
      await container.update({ ...at, epoch: 1n, iods, values: [Buffer.from('x')] });
      const hits = read().get('vos_cache/obj_hit')?.value ?? NaN;
      await container.fetch({ ...at, epoch: 2n, iods });
      expect(read().get('vos_cache/obj_hit')?.value).toBe(hits + 1);
      container.close();
      const slices = (): number[] =>
        ['tight_cnt', 'duration'].map((name) => {
          const metric = read().get(`vos_gc/${name}`);
          return metric?.stats?.sampleSize ?? metric?.value ?? NaN;
        });
      await vos.settled();
      const [tight = NaN, all = NaN] = slices();
      await vos.containerDestroy(uuid);
      while (read().get('vos_gc/cont_del')?.value !== 1) await new Promise((resolve) => setImmediate(resolve));
      const [tightThen = NaN, allThen = NaN] = slices();
      expect(allThen).toBeGreaterThan(all);
      // nobody writes
      expect(tightThen - tight).toBe(allThen - all);
    } finally {
      await children.stopAll();
      await rm(root, { recursive: true, force: true });
    }
  });
});
