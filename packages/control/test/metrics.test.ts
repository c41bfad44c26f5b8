import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

import { PrometheusTextError, metricsList, metricsQuery, parsePrometheusText } from '../src/index.js';

const TEXT = `# HELP engine_pool_ops Total number of "ops"\\nand \\\\ more
# TYPE engine_pool_ops counter
engine_pool_ops{pool="a",rank="0"} 3
engine_pool_ops{pool="say \\"}\\", b\\n",rank="1",} 4 1700000000000

# TYPE engine_latency histogram
engine_latency_bucket{rank="0",le="10"} 1
engine_latency_bucket{rank="0",le="+Inf"} 3
engine_latency_sum{rank="0"} 25.5
engine_latency_count{rank="0"} 3
# TYPE go_gc summary
go_gc{quantile="0.5"} NaN
go_gc_sum 1e-3
go_gc_count 2
# just a comment
plain -Inf
engine_pool_ops_sum 9
`;

describe("Prometheus's text format", () => {
  it('is read into sets in the order of their names', () => {
    const labels = { rank: '0' };
    expect(parsePrometheusText(TEXT)).toEqual([
      {
        name: 'engine_latency',
        type: 'histogram',
        description: '',
        metrics: [
          {
            labels,
            sampleCount: 3,
            sampleSum: 25.5,
            quantiles: [],
            buckets: [
              { upperBound: 10, cumulativeCount: 1 },
              { upperBound: Number.POSITIVE_INFINITY, cumulativeCount: 3 },
            ],
          },
        ],
      },
      {
        name: 'engine_pool_ops',
        type: 'counter',
        description: 'Total number of "ops"\nand \\ more',
        metrics: [
          { labels: { pool: 'a', rank: '0' }, value: 3 },
          { labels: { pool: 'say "}", b\n', rank: '1' }, value: 4 },
        ],
      },
      { name: 'engine_pool_ops_sum', type: 'generic', description: '', metrics: [{ labels: {}, value: 9 }] },
      {
        name: 'go_gc',
        type: 'summary',
        description: '',
        metrics: [{ labels: {}, sampleCount: 2, sampleSum: 0.001, buckets: [], quantiles: [{ quantile: 0.5, value: Number.NaN }] }],
      },
      { name: 'plain', type: 'generic', description: '', metrics: [{ labels: {}, value: Number.NEGATIVE_INFINITY }] },
    ]);
  });

  it('is nothing for an empty text', () => {
    expect(parsePrometheusText('\n')).toEqual([]);
  });

  it.each(['<html>', 'name', 'name{x} 1', 'name{x="1} 1', 'name 1 x', 'name one'])('is not %j', (line) => {
    expect(() => parsePrometheusText(`\n${line}\n`)).toThrow(new PrometheusTextError(`cannot parse line 2 of the metrics: ${line}`));
  });
});

describe('metrics of a host', () => {
  let server: Server;
  let port: number;
  let respond: (response: ServerResponse) => void;
  beforeEach(async () => {
    respond = (response) => response.end(TEXT);
    server = createServer((_, response) => respond(response));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    ({ port } = server.address() as AddressInfo);
  });
  afterEach(async () => {
    await new Promise((resolve) => {
      server.close(resolve);
      server.closeAllConnections();
    });
  });

  const at = () => ({ host: '127.0.0.1', port });

  it('are all of them, or those that are named, in that order', async () => {
    expect(await metricsList(at())).toHaveLength(5);
    expect(await metricsQuery(at(), [])).toHaveLength(5);
    expect((await metricsQuery(at(), ['plain', 'engine_pool_ops'])).map(({ name }) => name)).toEqual(['plain', 'engine_pool_ops']);
    await expect(metricsQuery(at(), ['plain', 'bogus'])).rejects.toThrow('metric "bogus" not found on host');
  });

  it('fail in one line when nobody listens, or the answer is none', async () => {
    respond = (response) => response.writeHead(404).end('x');
    await expect(metricsList(at())).rejects.toThrow(`Get "http://127.0.0.1:${port}/metrics": HTTP status 404 Not Found`);
    respond = (response) => response.socket?.destroy();
    await expect(metricsList(at())).rejects.toThrow(/^Get .*: socket hang up$/);
    await new Promise((resolve) => server.close(resolve));
    await expect(metricsList(at())).rejects.toThrow(
      `Get "http://127.0.0.1:${port}/metrics": dial tcp 127.0.0.1:${port}: connect: connection refused`,
    );
  });

  it('end when the host does not, or the caller wants them to', async () => {
    respond = (response) => void response.write('# begun\n');
    await expect(metricsList(at(), { timeoutMs: 50 })).rejects.toThrow(/no complete response within 50 ms$/);
    const abort = new AbortController();
    respond = () => abort.abort();
    await expect(metricsList(at(), { signal: abort.signal })).rejects.toThrow(/aborted/);
  });
});
