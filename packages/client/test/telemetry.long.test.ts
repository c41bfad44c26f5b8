import { execFile } from 'node:child_process';
import { readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { Cond, uuidGenerate } from '@daos/common';
import type { MetricSnapshot } from '@daos/gurt';

import { daosInit, type Container, type Daos } from '../src/index.js';
import { ClientMetrics } from '../src/telemetry/client_metrics.js';
import { METRICS_FILE_BYTES, newMetricsFile, readMetricsFile } from '../src/telemetry/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

const MODULE = new URL('../src/index.js', import.meta.url).href;

const LOADED_MS = Date.now();

describe('metrics of a client', () => {
  let system: StandaloneSystem;
  let path: string;
  beforeAll(async () => {
    system = await StandaloneSystem.start();
    path = join(system.dir, 'metrics');
  });
  afterAll(() => system.remove());

  describe('that keeps them', () => {
    let daos: Daos;
    let cont: Container;
    beforeAll(async () => {
      system.metricsFile = path;
      writeFileSync(path, newMetricsFile('job 7'));
      process.env['D_CLIENT_METRICS_ENABLE'] = '1';
      daos = await daosInit({ agentDir: system.agentDir });
      const pool = await daos.poolConnect('tank');
      cont = await pool.contOpen(await pool.contCreate(), { mode: 'rw' });
    });
    afterAll(async () => {
      await daos.close();
      delete process.env['D_CLIENT_METRICS_ENABLE'];
    });

    const all = (): readonly MetricSnapshot[] => readMetricsFile(new Uint8Array(readFileSync(path)).buffer).metrics;
    const find = (name: string): MetricSnapshot => all().find((metric) => metric.path === name)!;
    const ofPool = (name: string): number => find(`pool/${system.poolUuid}/${name}`).value;

    it('counts requests, their data and their time in the file that the agent names', async () => {
      const kv = await cont.kvCreate();
      for (let i = 0; i < 5; i++) await kv.put(`key ${i}`, Buffer.alloc(1000));
      await kv.get('key 1');
      await kv.remove('key 1');
      for await (const _ of kv.keys());
      expect(readMetricsFile(new Uint8Array(readFileSync(path)).buffer).jobId).toBe('job 7');
      expect([ofPool('ops/update'), ofPool('ops/fetch'), ofPool('ops/dkey_punch')]).toEqual([5, 1, 1]);
      expect(ofPool('ops/dkey_enum')).toBeGreaterThan(0);
      expect([ofPool('xferred/update'), ofPool('xferred/fetch'), ofPool('resent'), ofPool('retry')]).toEqual([5000, 1000, 0, 0]);
      const latency = find('io/latency/update/1KB');
      expect(latency).toMatchObject({ unit: 'us', stats: { sampleSize: 5 } });
      expect(latency.stats?.min).toBeGreaterThan(0);
      expect(find('io/ops/update/active')).toMatchObject({ value: 0, stats: { max: 1, sampleSize: 10 } });
      expect(find('io/ops/dkey_punch/latency').stats?.sampleSize).toBe(1);
      const messages = ['req_sent', 'resp_recv'].map((name) => find(`net/ofi+tcp/hg/${name}/ctx_0`).value);
      expect(messages.every((count) => count >= 8)).toBe(true);
      expect(find('started_at').value * 1000).toBeGreaterThan(LOADED_MS - 1000);
    });

    it('counts a request that fails, but not its time', async () => {
      const [requests, samples] = [ofPool('ops/fetch'), find('io/latency/fetch/256B').stats?.sampleSize];
      const object = cont.objOpen(cont.generateOid({ hi: 0n, lo: 99n }, 0));
      const iods = [{ akey: 'a', type: 'single' as const }];
      await expect(object.fetch(undefined, 'd', iods, { flags: Cond.AKEY_FETCH })).rejects.toMatchObject({ der: 'NONEXIST' });
      expect([ofPool('ops/fetch'), find('io/latency/fetch/256B').stats?.sampleSize]).toEqual([requests + 1, samples]);
      expect(find('io/ops/fetch/active').value).toBe(0);
    });
  });

  it('go to a file of its own when it ends, also without an agent that reads them', async () => {
    system.metricsFile = '';
    const dir = join(system.dir, 'dumps');
    const code = `const { daosInit } = await import(${JSON.stringify(MODULE)});
      const daos = await daosInit({ agentDir: ${JSON.stringify(system.agentDir)} });
      const pool = await daos.poolConnect('tank');
      const cont = await pool.contOpen(await pool.contCreate(), { mode: 'rw' });
      await (await cont.kvCreate()).put('a', Buffer.from('b'));
      await daos.close();`;
    const env = { ...process.env, D_CLIENT_METRICS_DUMP_DIR: dir, DAOS_JOBID_ENV: 'MY_JOB', MY_JOB: 'a/b' };
    await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code], { env });
    const [name = ''] = readdirSync(dir);
    expect([name, statSync(dir).mode & 0o007]).toEqual([expect.stringMatching(/^a_b-\d+\.csv$/), 0]);
    const lines = readFileSync(join(dir, name), 'utf8').split('\n');
    expect(lines[0]).toBe('name,value,min,max,mean,sample_size,sum,std_dev');
    expect(lines).toContainEqual(expect.stringMatching(`^a/b/\\d+/pool/${system.poolUuid}/ops/update,1$`));
    expect(lines).toContainEqual(expect.stringMatching(/^a\/b\/(\d+)\/\1\/io\/latency\/update\/256B,\d+,/));
  });
});

describe('the cells of metrics', () => {
  it('have room for some forty pools and containers; what is used beyond is not counted', () => {
    const cells = new Float64Array((METRICS_FILE_BYTES - 2048) / 8);
    const metrics = ClientMetrics.start(cells);
    const pools = Array.from({ length: 500 }, () => uuidGenerate());
    for (const pool of pools) {
      metrics.files(pool, pool)?.count('MKDIR');
      metrics.began('OBJ_UPDATE', pool, false);
      metrics.succeeded('OBJ_UPDATE', pool, 5, 100);
    }
    const found = new ClientMetrics(cells).snapshot();
    expect(found).toEqual(metrics.snapshot());
    const counted = found.filter((metric) => metric.path.endsWith('/MKDIR'));
    expect(counted.length).toBeGreaterThan(30);
    expect(counted.every(({ value }) => value === 1)).toBe(true);
    expect(found.find((metric) => metric.path === 'io/latency/update/256B')).toMatchObject({ stats: { sampleSize: 500 } });
  });

  it('may hold anything: what is no block ends them', () => {
    for (const garbage of [Number.NaN, 1e300, -1, 4]) {
      expect(new ClientMetrics(new Float64Array(1000).fill(garbage)).snapshot()).toEqual([]);
    }
    expect(new ClientMetrics(new Float64Array(4000).fill(2)).snapshot().length).toBeGreaterThan(0);
    expect(() => readMetricsFile(new ArrayBuffer(METRICS_FILE_BYTES))).toThrow('unsupported version');
  });
});
