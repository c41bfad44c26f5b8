import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { cartClient, CTL_SET_LOG, PROTO_QUERY } from '@daos/cart';
import { DrpcModule, TelemetryMethod } from '@daos/drpc';
import { decodeMetricsReply, encodeMetrics, FailId, FailMode, faults, telemetry, type MetricSnapshot } from '@daos/gurt';

import { startEngine, type EngineOptions, type RunningEngine } from '../src/index.js';
import { targetMetricPath } from '../src/metrics.js';
import { TAKE } from './sample_module.js';

const POOL = 'pool/9f1c2f6e-58d1-4ad5-8c6a-3f6d6f1c0a77';
const SAMPLE = { url: new URL('./sample_module.js', import.meta.url).href, exportName: 'sampleModule' };
const dir = mkdtempSync(join(tmpdir(), 'daos-engine-m-'));
afterAll(() => rmSync(dir, { recursive: true }));

function options(): EngineOptions {
  return { modules: [SAMPLE], targetCount: 2, storageDir: join(dir, 'scm'), socketDir: dir, standalone: { rank: 3 }, instanceIndex: 1 };
}

describe('metrics of an engine', () => {
  let engine: RunningEngine;

  beforeAll(async () => {
    engine = await startEngine(options());
  });

  afterAll(() => engine.stop());

  async function read(path = '', reset = false): Promise<readonly MetricSnapshot[]> {
    const reply = await engine.callDrpc(DrpcModule.TELEMETRY, TelemetryMethod.READ, encodeMetrics({ path, reset }));
    const { index, metrics } = decodeMetricsReply(reply);
    expect(index).toBe(1);
    return metrics;
  }

  it('come from all of its threads, in order', async () => {
    const metrics = await read();
    const paths = metrics.map(({ path }) => path);
    expect(paths).toEqual(
      expect.arrayContaining([
        'mem/total_mem/xs_0',
        'mem/total_mem/xs_1',
        'mem/total_mem/xs_3',
        'mem/total_mem/xs_4',
        'rank',
        'servicing_at',
        'started_at',
      ]),
    );
    expect(paths).toEqual([...paths].sort());
    const value = (path: string): number => metrics.find((metric) => metric.path === path)?.value ?? -1;
    expect(value('rank')).toBe(3);
    expect(value('started_at')).toBeGreaterThan(1_600_000_000);
    expect(value('servicing_at')).toBeGreaterThanOrEqual(value('started_at'));
    expect(value('mem/total_mem/xs_4')).toBeGreaterThan(100_000);
  });

  it('tell what each context has sent and served, under its tag', async () => {
    const client = cartClient();
    client.setGroup([{ rank: 3, uri: engine.uri }]);
    const value = async (name: string): Promise<number> => (await read(`net/ofi+tcp/${name}`))[0]?.value ?? -1;
    const before = await value('CM_RPC_RECV/ctx_2');
    await client.call({ rank: 3, tag: 2 }, PROTO_QUERY, { module: 0xff, versions: [4] });
    expect(await value('CM_RPC_RECV/ctx_2')).toBe(before + 1);
    expect(await value('CM_RPC_REPLIED/ctx_2')).toBe(before + 1);
    const sent = () => Promise.all([0, 1, 2].map((tag) => value(`CM_RPC_SENT/ctx_${tag}`)));
    const [bySystem = 0] = await sent();
    await engine.xs.cart.call({ rank: 3, tag: 2 }, PROTO_QUERY, { module: 0xff, versions: [4] });
    // SWIM has no other member to ping, and the target only replies
    expect(await sent()).toEqual([bySystem + 1, 0, 0]);
    await client.close();
  });

  it('tell how many requests have memory for their data, or wait for it', async () => {
    const client = cartClient();
    client.setGroup([{ rank: 3, uri: engine.uri }]);
    const { output } = await client.call({ rank: 3, tag: 3 }, TAKE, { path: 'dmabuff' }, { data: [Buffer.alloc(1 << 20)] });
    expect(output.values).toEqual([1, 0]);
    expect(await read('dmabuff')).toMatchObject(
      ['active_reqs/tgt_0', 'active_reqs/tgt_1', 'queued_reqs/tgt_0', 'queued_reqs/tgt_1'].map((name) => ({
        path: `dmabuff/${name}`,
        type: 'gauge',
        unit: 'req',
        value: 0,
      })),
    );
    await client.close();
  });

  it('are read below a path, and reset there', async () => {
    telemetry.counter('test/a').increment(5);
    telemetry.counter('testing').increment(6);
    expect(await read('test')).toMatchObject([{ path: 'test/a', value: 5 }]);
    expect(await read('test', true)).toMatchObject([{ path: 'test/a', value: 5 }]);
    expect(await read('test')).toMatchObject([{ path: 'test/a', value: 0 }]);
    expect(await read('testing')).toMatchObject([{ path: 'testing', value: 6 }]);
    expect((await read('mem')).map(({ path }) => path)).toHaveLength(4);
    expect(await read('nothing')).toEqual([]);
  });

  it('are not given to those who ask for something else', async () => {
    await expect(engine.callDrpc(DrpcModule.TELEMETRY, 1, encodeMetrics({ path: '', reset: false }))).rejects.toMatchObject({
      der: 'NOSYS',
    });
    await expect(engine.callDrpc(DrpcModule.TELEMETRY, TelemetryMethod.READ, Buffer.from('{}'))).rejects.toMatchObject({ der: 'PROTO' });
  });

  it.each([
    ['io/ops', 'io/ops/tgt_2'],
    ['io/ops/tgt_1', 'io/ops/tgt_1'],
    ['mem/total_mem/xs_5', 'mem/total_mem/xs_5'],
    [`${POOL}/scrubber/csums`, `${POOL}/tgt_2/scrubber/csums`],
    [`${POOL}/ops/fetch/tgt_0`, `${POOL}/ops/fetch/tgt_0`],
    ['sizes/bucket_3', 'sizes/tgt_2/bucket_3'],
  ])('of a target: %s is %s', (path, name) => {
    expect(targetMetricPath(path, 2)).toBe(name);
  });
});

describe('the log of an engine', () => {
  it('takes masks and streams for all threads, and tells what it does not understand', async () => {
    const engine = await startEngine(options());
    try {
      expect(await engine.xs.setLogMasks({ masks: 'ERR,none=INFO', streams: 'io,yours', subsystems: '' })).toEqual([
        'unknown log facility "none"',
        'unknown debug stream "yours"',
      ]);
      const setLog = (mask: string) => engine.xs.ctlChange(CTL_SET_LOG.opcode, CTL_SET_LOG.request.encode({ mask }));
      await expect(setLog('ERR,none=INFO')).rejects.toMatchObject({
        der: 'INVAL',
        message: expect.stringContaining('unknown log facility "none"') as string,
      });
      await setLog('ERR');
      expect(await engine.xs.setLogMasks({ masks: 'ERR', streams: 'all', subsystems: '' })).toEqual([]);
    } finally {
      await engine.stop();
    }
  });
});

describe('faults of an engine', () => {
  const config = join(dir, 'faults.yaml');

  afterEach(() => {
    delete process.env['D_FI_CONFIG'];
    faults.reset();
  });

  it('are those of the file that D_FI_CONFIG names', async () => {
    writeFileSync(config, 'fault_config: [{id: 77}]');
    process.env['D_FI_CONFIG'] = config;
    const engine = await startEngine(options());
    await engine.stop();
    expect(faults.shouldFail(77)).toBe(true);
  });

  it('change at run time in every thread, where each counts for itself', async () => {
    const engine = await startEngine(options());
    const fails = async () => [
      await engine.xs.onSystem<number, boolean>('fails', FailId.LOST_REQUEST),
      ...(await engine.xs.onTargets<number, boolean>('fails', FailId.LOST_REQUEST)),
    ];
    try {
      await engine.xs.changeFaults({ kind: 'value', failValue: 7 });
      await engine.xs.changeFaults({ kind: 'number', failNum: 2 });
      await engine.xs.changeFaults({ kind: 'location', failLoc: FailId.LOST_REQUEST | FailMode.ONCE });
      expect(await engine.xs.onTargets<undefined, number[]>('failNumbers', undefined)).toEqual([
        [FailId.LOST_REQUEST | FailMode.ONCE, 7, 2],
        [FailId.LOST_REQUEST | FailMode.ONCE, 7, 2],
      ]);
      expect(await fails()).toEqual([true, true, true]);
      expect(await fails()).toEqual([false, false, false]);
      await engine.xs.changeFaults({ kind: 'location', failLoc: FailId.LOST_REQUEST | FailMode.SOME });
      expect([await fails(), await fails(), await fails()].map(([, target]) => target)).toEqual([true, true, false]);
    } finally {
      await engine.stop();
    }
  });

  it('have attributes that cart_ctl adds, disables and enables in every thread when there is a file', async () => {
    writeFileSync(config, 'fault_config: [{id: 77}]');
    const script = fileURLToPath(new URL('./fault_child.js', import.meta.url));
    const { stdout } = await promisify(execFile)(process.execPath, [script, dir], { env: { ...process.env, D_FI_CONFIG: config } });
    expect(JSON.parse(stdout)).toEqual([
      [false, false],
      [true, true],
      [false, false],
      [true, true],
    ]);
  });

  it('refuse what is wrong, in all threads alike', async () => {
    const engine = await startEngine(options());
    try {
      await expect(engine.xs.changeFaults({ kind: 'location', failLoc: -1 })).rejects.toMatchObject({
        der: 'INVAL',
        message: expect.stringContaining('-1') as string,
      });
      await expect(engine.xs.changeFaults({ kind: 'value', failValue: 0.5 })).rejects.toMatchObject({ der: 'INVAL' });
      await expect(engine.xs.changeFaults({ kind: 'number', failNum: -3 })).rejects.toMatchObject({ der: 'INVAL' });
      await expect(engine.xs.changeFaults({ kind: 'attribute', attribute: { id: 78 } })).rejects.toMatchObject({ der: 'NOSYS' });
      await expect(engine.xs.changeFaults({ kind: 'enabled', isEnabled: true })).rejects.toMatchObject({ der: 'NOSYS' });
      expect(await engine.xs.onTargets<undefined, number[]>('failNumbers', undefined)).toEqual([
        [0, 0, 0],
        [0, 0, 0],
      ]);
    } finally {
      await engine.stop();
    }
  });

  it('keep an engine from starting when the file is wrong', async () => {
    writeFileSync(config, 'fault_config:\n  - interval: 2\n');
    process.env['D_FI_CONFIG'] = config;
    await expect(startEngine(options())).rejects.toMatchObject({
      der: 'MISC',
      message: expect.stringContaining(`${config}, line 2: key "fault_config[0].id" is missing`) as string,
    });
  });
});
