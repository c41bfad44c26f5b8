import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';

import { DaosError } from '@daos/common';
import { DrpcModule, DrpcServer, TelemetryMethod } from '@daos/drpc';
import { decodeMetricsRequest, encodeMetrics, Telemetry, type MetricsRequest } from '@daos/gurt';

import { main } from '../src/main.js';

const dir = mkdtempSync(join(tmpdir(), 'daos-m-'));

/** Keeps what is written to it. */
class Sink extends Writable {
  text = '';

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error) => void): void {
    this.text += chunk.toString();
    done();
  }
}

/** Plays an engine with an index. */
class FakeEngine {
  readonly telemetry = new Telemetry();
  readonly requests: MetricsRequest[] = [];
  private readonly server: DrpcServer;

  constructor(index: number, pid: number) {
    this.telemetry.timestamp('started_at').record(new Date(2025, 4, 1, 20, 13, 26).getTime());
    this.server = DrpcServer.listen(join(dir, `daos_engine_${pid}.sock`));
    this.server.register(DrpcModule.TELEMETRY, async (method, body) => {
      if (method !== TelemetryMethod.READ) throw new DaosError('NOSYS');
      const request = decodeMetricsRequest(body);
      this.requests.push(request);
      const metrics = this.telemetry.snapshot(request.path);
      if (request.reset) this.telemetry.reset(request.path);
      return encodeMetrics({ index, metrics });
    });
  }

  close(): Promise<void> {
    return this.server.close();
  }
}

async function run(...argv: string[]): Promise<{ code: number; output: string; error: string }> {
  const streams = { output: new Sink(), error: new Sink() };
  const code = await main(['--socket_dir', dir, ...argv], streams);
  return { code, output: streams.output.text, error: streams.error.text };
}

const printed = async (...argv: string[]): Promise<string> => {
  const { code, output, error } = await run(...argv);
  expect({ code, error }).toEqual({ code: 0, error: '' });
  return output;
};

describe('daos_metrics', () => {
  let first: FakeEngine;
  let second: FakeEngine;

  beforeAll(() => {
    // Left by an engine that was killed, and not a socket of an engine at all.
    writeFileSync(join(dir, 'daos_engine_1.sock'), '');
    writeFileSync(join(dir, 'daos_server.sock'), '');
    first = new FakeEngine(0, 500);
    second = new FakeEngine(1, 400);
    const { telemetry } = first;
    telemetry.counter('events/dead_ranks', { description: 'dead ranks', unit: 'events' }).increment(2);
    const latency = telemetry.statsGauge('io/latency/tgt_0', { unit: 'us' });
    for (const value of [10, 20]) latency.set(value);
    telemetry.gauge('rank').set(3);
    telemetry.duration('io/time');
    telemetry.timerSnapshot('io/timer');
    second.telemetry.counter('events/dead_ranks').increment(7);
  });

  afterAll(async () => {
    await first.close();
    await second.close();
    rmSync(dir, { recursive: true });
  });

  it('prints the tree of the first engine', async () => {
    expect(await printed()).toBe(`ID: 0
    events
        dead_ranks: 2 events
    io
        latency
            tgt_0: 20 us [min: 10, max: 20, avg: 15, sum: 30, stddev: 7, samples: 2]
        time: 0 us
        timer: 0 us
    rank: 3
    started_at: Thu May  1 20:13:26 2025
`);
  });

  it('prints another engine, and tells which there are', async () => {
    expect(await printed('-S', '1', '-p', 'events')).toBe('ID: 1\n    events\n        dead_ranks: 7\n');
    expect(await run('-S', '2')).toEqual({
      code: 1,
      output: '',
      error: `daos_metrics: DER_NONEXIST(-1005): there is no engine 2 at ${dir}: the running engines are 0, 1\n`,
    });
  });

  it.each([
    [['-c'], ['events/dead_ranks']],
    [['-g'], ['io/latency/tgt_0', 'rank']],
    [['--duration'], ['io/time']],
    [['-t'], ['started_at']],
    [['-s'], ['io/timer']],
    [
      ['-c', '-t'],
      ['events/dead_ranks', 'started_at'],
    ],
    [['-p', '/io/', '-g'], ['io/latency/tgt_0']],
  ])('prints what %j chooses', async (argv, paths) => {
    const lines = (await printed('-C', ...argv)).trimEnd().split('\n').slice(1);
    expect(lines.map((line) => line.split(',')[0])).toEqual(paths.map((path) => `ID: 0/${path}`));
  });

  it('prints columns as asked for', async () => {
    expect(await printed('-C', '-T', '-M', '-p', 'events')).toBe(
      'name,type,value,min,max,mean,sample_size,sum,std_dev,description,units\nID: 0/events/dead_ranks,counter,2,,,,,,,dead ranks,events\n',
    );
    expect(await printed('-m', '-p', 'events')).toBe('ID: 0\n    events\n        dead_ranks: desc: dead ranks, units: events\n');
    expect(await printed('-C', '-r', '-p', 'rank')).toMatch(
      /^timestamp,name,.*\n\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4},ID: 0\/rank,3\n$/,
    );
  });

  it('prints several times', async () => {
    expect(await printed('-i', '3', '-D', '0', '-p', 'rank')).toBe('ID: 0\n    rank: 3\n'.repeat(3));
  });

  it('lets metrics of one engine begin anew, without printing', async () => {
    second.requests.length = 0;
    first.telemetry.gauge('scratch/a').set(5);
    first.telemetry.gauge('other').set(6);
    expect(await printed('-e', '-p', 'scratch')).toBe('');
    expect(await printed('-C', '-g', '-p', 'scratch')).toMatch(/ID: 0\/scratch\/a,0\n$/);
    expect(await printed('-C', '-g', '-p', 'other')).toMatch(/ID: 0\/other,6\n$/);
    expect(second.requests.every(({ reset }) => !reset)).toBe(true);
  });

  it('says what is wrong', async () => {
    expect(await run('-p', 'nothing')).toMatchObject({
      code: 1,
      error: 'daos_metrics: DER_METRIC_NOT_FOUND(-1043): engine 0 has no metric nothing\n',
    });
    expect(await run('-i', 'x')).toMatchObject({ code: 1, error: expect.stringContaining('Expected a non-negative integer') as string });
    expect(await run('extra')).toMatchObject({ code: 1 });
    const nowhere = await run('--socket_dir', join(dir, 'none'));
    expect(nowhere).toMatchObject({ code: 1, error: expect.stringMatching(/^daos_metrics: DER_NONEXIST.*cannot read .*none/) as string });
  });

  it('prints its options', async () => {
    const { code, output } = await run('--help');
    expect(code).toBe(0);
    for (const option of ['--srv_idx', '--iterations', '--meta_only', '--reset', '--csv']) expect(output).toContain(option);
  });
});
