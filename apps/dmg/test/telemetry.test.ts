import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { dmg, setUp, tearDown } from './harness.js';

const TEXT = `# HELP engine_pool_ops_cont_create Total number of successful container create operations
# TYPE engine_pool_ops_cont_create counter
engine_pool_ops_cont_create{rank="0",pool="1f55b30b-3cf5-4c29-891c-4876d555f440"} 0
engine_pool_ops_cont_create{rank="0",pool="799123af-97eb-41f4-8e78-2fd0dde6306b"} 2
# HELP engine_latency Latency
# TYPE engine_latency histogram
engine_latency_bucket{rank="0",le="10"} 1
engine_latency_bucket{rank="0",le="+Inf"} 3
engine_latency_sum{rank="0"} 25
engine_latency_count{rank="0"} 3
# HELP engine_load Load
# TYPE engine_load gauge
engine_load NaN
`;

let server: Server;
let port: number;
beforeAll(async () => {
  setUp();
  server = createServer((_, response) => response.end(TEXT));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  ({ port } = server.address() as AddressInfo);
});
afterAll(async () => {
  tearDown();
  await new Promise((resolve) => {
    server.close(resolve);
    server.closeAllConnections();
  });
});

const metrics = (verb: string, ...more: string[]) => dmg({}, 'telemetry', 'metrics', verb, '-l', '127.0.0.1', '-p', String(port), ...more);

describe('dmg telemetry metrics', () => {
  it('lists the metrics of a host', async () => {
    expect((await metrics('list')).out).toBe(`connecting to 127.0.0.1:${port}...
Metric Set                  Type      Description
----------                  ----      -----------
engine_latency              Histogram Latency
engine_load                 Gauge     Load
engine_pool_ops_cont_create Counter   Total number of successful container create operations
`);
  });

  it('shows values with their labels', async () => {
    expect((await metrics('query', '-m', 'engine_pool_ops_cont_create,engine_latency')).out).toBe(`connecting to 127.0.0.1:${port}...
- Metric Set: engine_pool_ops_cont_create (Type: Counter)
  Total number of successful container create operations
    Metric  Labels                                              Value
    ------  ------                                              -----
    Counter (pool=1f55b30b-3cf5-4c29-891c-4876d555f440, rank=0) 0
    Counter (pool=799123af-97eb-41f4-8e78-2fd0dde6306b, rank=0) 2

- Metric Set: engine_latency (Type: Histogram)
  Latency
    Metric       Labels   Value
    ------       ------   -----
    Sample Count (rank=0) 3
    Sample Sum   (rank=0) 25
    Bucket(10)   (rank=0) 1
    Bucket(+Inf) (rank=0) 3
`);
  });

  it('tells them in JSON, and nothing else', async () => {
    const { out } = await metrics('query', '-j', '-m', 'engine_pool_ops_cont_create,engine_latency,engine_load');
    expect(JSON.parse(out)).toEqual({
      response: {
        metric_sets: [
          {
            type: 'counter',
            name: 'engine_pool_ops_cont_create',
            description: 'Total number of successful container create operations',
            metrics: [
              { labels: { pool: '1f55b30b-3cf5-4c29-891c-4876d555f440', rank: '0' }, value: 0 },
              { labels: { pool: '799123af-97eb-41f4-8e78-2fd0dde6306b', rank: '0' }, value: 2 },
            ],
          },
          {
            type: 'histogram',
            name: 'engine_latency',
            description: 'Latency',
            metrics: [
              {
                labels: { rank: '0' },
                sample_count: 3,
                sample_sum: 25,
                buckets: [
                  { cumulative_count: 1, upper_bound: '10' },
                  { cumulative_count: 3, upper_bound: '+Inf' },
                ],
              },
            ],
          },
          { type: 'gauge', name: 'engine_load', description: 'Load', metrics: [{ labels: {}, value: 'NaN' }] },
        ],
      },
      error: null,
      status: 0,
    });
    const { response } = JSON.parse((await metrics('list', '-j')).out) as { response: { available_metric_sets: object[] } };
    expect(response.available_metric_sets[1]).toEqual({ type: 'gauge', name: 'engine_load', description: 'Load', metrics: null });
  });

  it('says what it does not find', async () => {
    expect(await metrics('query', '-m', 'bogus')).toMatchObject({
      code: 1,
      out: `connecting to 127.0.0.1:${port}...\n`,
      err: 'ERROR: dmg: metric "bogus" not found on host\n',
    });
    const { err } = await dmg({}, 'telemetry', 'metrics', 'list', '-l', '127.0.0.1', '-p', '1');
    expect(err).toBe(
      'ERROR: dmg: unable to list metrics: Get "http://127.0.0.1:1/metrics": dial tcp 127.0.0.1:1: connect: connection refused\n',
    );
  });

  it.each([
    [['metrics'], 'Please specify one command of: list or query'],
    [['metrics', 'query'], "the required flag `-l, --host' was not specified"],
    [['metrics', 'list', '-l', 'a,b'], '--host takes exactly one host, not 2'],
    [['metrics', 'list', '-l', 'a:10001'], '--host takes a host without a port, not "a:10001"; the port is --port'],
    [
      ['metrics', 'list', '-l', 'a', '-p', '65536'],
      'invalid argument for flag `-p, --port\' (expected uint32): "65536" is not a valid port',
    ],
    [['config'], "the required flag `-i, --install-dir' was not specified"],
    [['config', '-i', '/x', '-s', 'graphite'], /^telemetry system "graphite" is not supported/],
  ])('refuses %j', async (words, message) => {
    const { code, err } = await dmg({}, 'telemetry', ...words);
    expect(code).toBe(1);
    expect(err.replace('ERROR: dmg: ', '').trimEnd()).toEqual(typeof message === 'string' ? message : expect.stringMatching(message));
  });
});
