import { decodeMetricsReply, decodeMetricsRequest, encodeMetrics, Telemetry } from '../src/index.js';

const INVAL = expect.objectContaining({ name: 'GurtError', der: 'INVAL' }) as Error;
const bytes = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value));

describe('metrics on their way to another process', () => {
  it('arrive as they were, whatever their type', () => {
    const t = new Telemetry();
    t.counter('c', { description: 'ä "count"', unit: 'ops' }).increment(3);
    t.statsGauge('s', {}, { buckets: 2, initialWidth: 4, multiplier: 1 }).set(1.5);
    t.duration('d');
    t.memoryInfo('m');
    t.timestamp('t').record();
    t.timerSnapshot('n').take();
    const metrics = t.snapshot();
    expect(decodeMetricsReply(encodeMetrics({ index: 2, metrics }))).toEqual({ index: 2, metrics });
  });

  it('are asked for', () => {
    expect(decodeMetricsRequest(encodeMetrics({ path: 'io/ops', reset: true }))).toEqual({ path: 'io/ops', reset: true });
  });

  const good = { path: 'a', type: 'counter', description: '', unit: '', value: 1 };
  it.each([
    '',
    [],
    null,
    { index: 0 },
    { index: '0', metrics: [] },
    { index: 0, metrics: [7] },
    { index: 0, metrics: [{ ...good, value: '1' }] },
    { index: 0, metrics: [{ ...good, type: 'directory' }] },
    { index: 0, metrics: [{ ...good, type: 'toString' }] },
    { index: 0, metrics: [{ ...good, stats: { min: 1 } }] },
    { index: 0, metrics: [{ ...good, buckets: [{ below: 'x', count: 1 }] }] },
    { index: 0, metrics: [{ ...good, buckets: {} }] },
    { index: 0, metrics: [{ ...good, parts: { rss: '1' } }] },
  ])('are refused as %j', (value) => {
    expect(() => decodeMetricsReply(bytes(value))).toThrow(INVAL);
  });

  it('are refused when they are no JSON, and requests without their fields', () => {
    expect(() => decodeMetricsReply(Buffer.from([1, 2]))).toThrow(/^DER_INVAL: metrics: not JSON/);
    for (const value of [{}, { path: 'a' }, { path: 1, reset: true }, { path: 'a', reset: 1 }]) {
      expect(() => decodeMetricsRequest(bytes(value))).toThrow(INVAL);
    }
    expect(() => decodeMetricsReply(bytes({ index: 0, metrics: [good, { ...good, unit: 5 }] }))).toThrow(
      'metrics: reply.metrics[1].unit is missing or has the wrong type',
    );
  });
});
