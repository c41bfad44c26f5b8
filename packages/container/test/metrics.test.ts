import { DrpcModule, TelemetryMethod } from '@daos/drpc';
import { decodeMetricsReply, encodeMetrics, type MetricSnapshot } from '@daos/gurt';
import { dcContClose, dcContCreate, dcContDestroy, dcContOpen, dcContQuery } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dsPoolSvcQuery, dsPoolTgtDestroy } from '@daos/pool/ds';

import { SystemFixture } from './system_fixture.js';

const MIB = 1024 * 1024;

describe('metrics of a pool', () => {
  const system = new SystemFixture();

  beforeAll(async () => {
    await system.start(1);
    await system.createPool();
  });
  afterAll(() => system.stop());

  /** By their paths below the pool's. */
  async function read(): Promise<Map<string, MetricSnapshot>> {
    const path = `pool/${system.pool}`;
    const reply = await system.engine(0).callDrpc(DrpcModule.TELEMETRY, TelemetryMethod.READ, encodeMetrics({ path, reset: false }));
    return new Map(decodeMetricsReply(reply).metrics.map((metric) => [metric.path.slice(path.length + 1), metric]));
  }

  it('tell what its service has done, from zero on', async () => {
    expect((await read()).get('ops/cont_destroy')?.value).toBe(0);
    const pool = await system.connect();
    const uuid = await dcContCreate(pool, { label: 'box' });
    for (const name of ['box', uuid]) {
      const cont = await dcContOpen(pool, name, { flags: ContOpenFlag.RW });
      await dcContQuery(cont);
      await dcContClose(cont);
    }
    expect((await read()).get('svc/open_pool_handles')?.value).toBe(1);
    await dsPoolSvcQuery(system.engine(0).xs, system.svc);
    await dcContDestroy(pool, 'box');
    await expect(dcContDestroy(pool, 'box')).rejects.toMatchObject({ der: 'NONEXIST' });
    await pool.disconnect();
    const metrics = await read();
    const done = {
      pool_connect: 1,
      cont_create: 1,
      cont_open: 2,
      cont_query: 2,
      cont_close: 2,
      cont_destroy: 1,
      pool_disconnect: 1,
      pool_query_space: 1,
    };
    for (const [op, count] of Object.entries(done)) {
      expect([op, metrics.get(`ops/${op}`)]).toMatchObject([op, { type: 'counter', unit: 'ops', value: count }]);
    }
    expect(metrics.get('svc/open_pool_handles')?.value).toBe(0);
  });

  it('tell how its members are, as the leader of its service knows them', async () => {
    const metrics = await read();
    const svc = [...metrics].filter(([path]) => path.startsWith('svc/')).map(([path, { type, value }]) => [path, type, value]);
    expect(svc).toEqual([
      ['svc/broken_links', 'gauge', 0],
      ['svc/client_complaints', 'gauge', 0],
      ['svc/damaged_objects', 'gauge', 0],
      ['svc/degraded', 'gauge', 0],
      ['svc/degraded_ranks', 'gauge', 0],
      ['svc/disabled_targets', 'gauge', 0],
      ['svc/doubting_ranks', 'gauge', 0],
      ['svc/draining_targets', 'gauge', 0],
      ['svc/failing_ranks', 'gauge', 0],
      ['svc/failures_tolerated', 'gauge', 0],
      ['svc/leader', 'gauge', 0],
      ['svc/lost_objects', 'gauge', 0],
      ['svc/map_version', 'counter', 1],
      ['svc/open_pool_handles', 'gauge', 0],
      ['svc/rebuild_stalled', 'gauge', 0],
      ['svc/rolled_back_ranks', 'gauge', 0],
      ['svc/slow_ranks', 'gauge', 0],
      ['svc/stalled_ranks', 'gauge', 0],
      ['svc/total_ranks', 'gauge', 1],
      ['svc/total_targets', 'gauge', 2],
    ]);
    expect(metrics.get('started_at')?.value).toBeGreaterThan(1_600_000_000);
  });

  it('tell the space of each shard, its allocator and its garbage', async () => {
    const metrics = await read();
    const paths = [...metrics.keys()].filter((path) => path.endsWith('/tgt_1')).map((path) => path.slice(0, -'/tgt_1'.length));
    expect(paths).toEqual(
      expect.arrayContaining([
        ...['scm_total', 'scm_used', 'nvme_total', 'nvme_used'].map((name) => `vos_space/${name}`),
        ...['hint', 'large', 'small', 'bitmap'].map((name) => `block_allocator/alloc/${name}`),
        ...['large', 'small', 'bitmap', 'aging'].map((name) => `block_allocator/frags/${name}`),
        'block_allocator/free_blks',
        'checkpoint/duration',
        ...['replay_count', 'replay_entries', 'wal_sz', 'wal_dur', 'wal_qd', 'wal_waiters'].map((name) => `vos_wal/${name}`),
        ...['obj_scanned', 'akey_deleted', 'deleted_sv', 'merged_size', 'fail_count'].map((name) => `vos_aggregation/${name}`),
        'vos_aggregation/epr_duration',
        ...['cont', 'obj', 'dkey', 'akey', 'ev', 'sv'].map((name) => `vos_gc/${name}_del`),
        ...['duration', 'slack_cnt', 'tight_cnt'].map((name) => `vos_gc/${name}`),
        'vos_cache/obj_hit',
      ]),
    );
    const value = (path: string): number => metrics.get(`${path}/tgt_1`)?.value ?? -1;
    expect(value('vos_space/scm_total')).toBe(64 * MIB);
    expect(value('vos_space/scm_used')).toBeGreaterThan(0);
    expect(value('vos_space/scm_used')).toBeLessThan(64 * MIB);
    expect(value('block_allocator/free_blks')).toBeGreaterThan(0);
  });

  it('go with the pool', async () => {
    expect((await read()).size).toBeGreaterThan(0);
    await dsPoolTgtDestroy(system.engine(0).xs, system.pool);
    expect((await read()).size).toBe(0);
  });
});
