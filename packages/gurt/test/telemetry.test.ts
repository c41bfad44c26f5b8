import { systemMetricClock, Telemetry, type MetricClock } from '../src/index.js';

describe('telemetry', () => {
  it('gives the same metric for the same path and refuses another type', () => {
    const t = new Telemetry();
    t.counter('events/dead_ranks').increment();
    t.counter('events/dead_ranks').increment(2);
    expect(t.snapshot()).toMatchObject([{ path: 'events/dead_ranks', type: 'counter', value: 3 }]);
    expect(() => t.gauge('events/dead_ranks')).toThrow(/is a counter/);
    expect(() => t.gauge('no//path')).toThrow(/invalid metric path/);
    expect(() => t.gauge('x'.repeat(300))).toThrow(/invalid metric path/);
  });

  it('keeps min, max and standard deviation, and a histogram with multiplier 2', () => {
    const t = new Telemetry();
    const gauge = t.statsGauge('io/latency', { unit: 'us' }, { buckets: 3, initialWidth: 10, multiplier: 2 });
    for (const value of [0, 9, 10, 29, 30, 1000]) gauge.set(value);
    const [snapshot] = t.snapshot();
    expect(snapshot?.stats).toMatchObject({ min: 0, max: 1000, sum: 1078, sampleSize: 6 });
    expect(snapshot?.stats?.stddev).toBeCloseTo(402.055, 1);
    expect(snapshot?.buckets).toEqual([
      { below: 10, count: 2 },
      { below: 30, count: 2 },
      { below: Number.POSITIVE_INFINITY, count: 2 },
    ]);
  });

  it('asks for values that are kept elsewhere when it is read, and goes on where that fails', () => {
    const t = new Telemetry();
    let total = 5;
    const stop = t.onRead(() => {
      t.counter('allocs').set(total);
    });
    t.onRead(() => {
      throw new Error('the shard is broken');
    });
    t.counter('other').increment();
    expect(t.snapshot()).toMatchObject([
      { path: 'allocs', value: 5 },
      { path: 'other', value: 1 },
    ]);
    stop();
    total = 6;
    expect(t.snapshot('allocs')).toMatchObject([{ value: 5 }]);
  });

  it('can be kept in memory that others see, who find the same values there', () => {
    const cells = new Float64Array(8);
    const keep = (t: Telemetry) => {
      const [counter, gauge] = [t.counter('ops'), t.statsGauge('latency')];
      expect([counter.keepIn(cells), gauge.keepIn(cells.subarray(1)), t.memoryInfo('memory').keepIn(cells)]).toEqual([1, 6, 0]);
      return { counter, gauge };
    };
    const [writer, reader] = [new Telemetry(), new Telemetry()];
    const { counter, gauge } = keep(writer);
    counter.increment(3);
    for (const value of [5, 2, 9]) gauge.set(value);
    keep(reader);
    expect(reader.snapshot('ops')).toMatchObject([{ value: 3 }]);
    expect(reader.snapshot('latency')).toEqual(writer.snapshot('latency'));
    expect(reader.snapshot('latency')).toMatchObject([{ value: 9, stats: { min: 2, max: 9, sum: 16, sampleSize: 3 } }]);
    writer.reset();
    expect(reader.snapshot('latency')).toMatchObject([{ value: 0, stats: { sampleSize: 0 } }]);
  });

  it('removes a directory', () => {
    const t = new Telemetry();
    t.counter('pool/a/ops/x');
    t.counter('pool/ab/ops/x');
    t.remove('pool/a');
    expect(t.snapshot().map((m) => m.path)).toEqual(['pool/ab/ops/x']);
  });
});

/** Metrics whose clocks stand where the test puts them, in microseconds. */
function clocked(): { t: Telemetry; at: Record<MetricClock, number> } {
  const at = { realtime: 0, process_cpu: 0, thread_cpu: 0 };
  return { t: new Telemetry({ readClock: (clock) => at[clock] }), at };
}

const error = (der: string): Error => expect.objectContaining({ name: 'GurtError', der }) as Error;

describe('gauges', () => {
  it('set, inc and dec', () => {
    const t = new Telemetry();
    const gauge = t.gauge('a');
    gauge.set(5);
    gauge.add(2);
    gauge.add(-4);
    expect(t.metric('a').snapshot().value).toBe(3);
  });

  it('keep statistics of steps, too, and forget them when reset', () => {
    const t = new Telemetry();
    const gauge = t.statsGauge('a');
    gauge.set(2);
    gauge.add(4);
    gauge.add(-2);
    expect(gauge.stats()).toEqual({ min: 2, max: 6, sum: 12, mean: 4, stddev: 2, sumOfSquares: 56, sampleSize: 3 });
    t.reset();
    expect(gauge.snapshot()).toMatchObject({ value: 0, stats: { min: 0, max: 0, sampleSize: 0, stddev: 0 } });
  });

  it('cut what is too long in their description and unit', () => {
    const { description, unit } = new Telemetry().gauge('a', { description: 'd'.repeat(200), unit: 'u'.repeat(40) });
    expect([description.length, unit.length]).toEqual([128, 32]);
  });
});

describe('a duration', () => {
  it('is measured by its clock, with statistics', () => {
    const { t, at } = clocked();
    const duration = t.duration('io/latency', {}, 'thread_cpu');
    for (const [start, end] of [
      [100, 110],
      [200, 230],
    ] as const) {
      at.thread_cpu = start;
      duration.markStart();
      at.realtime += 5000;
      at.thread_cpu = end;
      duration.markEnd('thread_cpu');
    }
    expect(duration.snapshot()).toMatchObject({
      type: 'duration',
      unit: 'us',
      value: 30,
      stats: { min: 10, max: 30, mean: 20, sampleSize: 2 },
    });
  });

  it('takes times that were measured elsewhere', () => {
    const duration = clocked().t.duration('d');
    duration.addMs(1.5);
    duration.addMs(2);
    expect(duration.snapshot()).toMatchObject({ value: 2000, stats: { sum: 3500, sampleSize: 2 } });
  });

  it('cannot end before it starts, end twice, or go by another clock', () => {
    const { t } = clocked();
    const duration = t.duration('d', {}, 'realtime');
    expect(() => duration.markEnd()).toThrow(error('DURATION_MISMATCH'));
    duration.markStart();
    expect(() => duration.markEnd('process_cpu')).toThrow(error('DURATION_MISMATCH'));
    duration.markEnd();
    expect(() => duration.markEnd()).toThrow(error('DURATION_MISMATCH'));
    expect(() => t.duration('d', {}, 'thread_cpu')).toThrow(error('DURATION_MISMATCH'));
    duration.markStart();
    t.reset('d');
    expect(() => duration.markEnd()).toThrow(error('DURATION_MISMATCH'));
  });

  it('has real clocks that do not go back', () => {
    for (const clock of ['realtime', 'process_cpu', 'thread_cpu'] as const) {
      const before = systemMetricClock(clock);
      expect(before).toBeGreaterThan(0);
      expect(systemMetricClock(clock)).toBeGreaterThanOrEqual(before);
    }
  });
});

describe('other metrics', () => {
  it('keep a timer snapshot or a timestamp', () => {
    const { t, at } = clocked();
    at.process_cpu = 77;
    t.timerSnapshot('s', {}, 'process_cpu').take();
    t.timestamp('m').record(2500);
    expect(t.snapshot()).toMatchObject([
      { type: 'timestamp', value: 2 },
      { type: 'timer_snapshot', value: 77, unit: 'us' },
    ]);
    t.reset();
    expect(t.snapshot().map(({ value }) => value)).toEqual([0, 0]);
  });

  it('tell the memory of the process', () => {
    const { value, parts } = new Telemetry().memoryInfo('mem').snapshot();
    expect(value).toBeGreaterThan(1024 * 1024);
    expect(parts).toMatchObject({ rss: value });
    expect(Object.keys(parts ?? {})).toEqual(['rss', 'heap_total', 'heap_used', 'external', 'array_buffers']);
  });
});

describe('a histogram', () => {
  it('has buckets of one width when the multiplier is 1', () => {
    const t = new Telemetry();
    const gauge = t.statsGauge('g');
    t.initHistogram(gauge, { buckets: 3, initialWidth: 5, multiplier: 1 });
    for (const value of [0, 4, 5, 9, 10, 99]) gauge.set(value);
    expect(t.list('g', ['counter']).map((node) => [node.path, node.metric?.description, node.metric?.snapshot().value])).toEqual([
      ['g/bucket_0', 'histogram bucket 0 [0 .. 4]', 2],
      ['g/bucket_1', 'histogram bucket 1 [5 .. 9]', 2],
      ['g/bucket_2', 'histogram bucket 2 [10 .. inf]', 2],
    ]);
  });

  it('counts durations, at a path of its own', () => {
    const { t, at } = clocked();
    const duration = t.duration('d');
    t.initHistogram(duration, { buckets: 2, initialWidth: 100, multiplier: 2 }, 'd_histogram');
    duration.markStart();
    at.realtime = 100;
    duration.markEnd();
    expect([t.metric('d_histogram/bucket_0').snapshot().value, t.metric('d_histogram/bucket_1').snapshot().value]).toEqual([0, 1]);
  });

  it('needs a shape, a metric with statistics, and is the only one', () => {
    const t = new Telemetry();
    const gauge = t.statsGauge('g');
    const shape = { buckets: 2, initialWidth: 1, multiplier: 1 };
    for (const bad of [
      { ...shape, buckets: 1 },
      { ...shape, initialWidth: 0 },
      { ...shape, multiplier: 0 },
    ]) {
      expect(() => t.initHistogram(gauge, bad)).toThrow(error('INVAL'));
      expect(() => t.statsGauge('h', {}, bad)).toThrow(error('INVAL'));
    }
    expect(t.find('h')).toBeUndefined();
    expect(() => t.initHistogram(t.counter('c'), shape)).toThrow(error('OP_NOT_PERMITTED'));
    t.initHistogram(gauge, shape);
    expect(() => t.initHistogram(gauge, shape)).toThrow(error('OP_NOT_PERMITTED'));
  });
});

describe('the tree of metrics', () => {
  it('finds a metric, and lists what is there', () => {
    const t = new Telemetry();
    t.counter('net/uri/self');
    t.gauge('net/active');
    expect(t.find('net')?.type).toBe('directory');
    expect(t.find('net/uri/self')?.type).toBe('counter');
    expect(t.find('net/none')).toBeUndefined();
    expect(
      t
        .find('net')
        ?.list()
        .map(({ name }) => name),
    ).toEqual(['uri', 'active']);
    expect(t.list().map(({ path }) => path)).toEqual(['net', 'net/uri', 'net/uri/self', 'net/active']);
    expect(t.list('net', ['gauge', 'counter']).map(({ path }) => path)).toEqual(['net/uri/self', 'net/active']);
    expect(t.list('nothing')).toEqual([]);
    expect(t.snapshot('net/uri').map(({ path }) => path)).toEqual(['net/uri/self']);
    expect(() => t.metric('net')).toThrow(error('METRIC_NOT_FOUND'));
    expect(() => t.metric('none')).toThrow(error('METRIC_NOT_FOUND'));
  });

  it('refuses names that are too long, bad names and other types', () => {
    const t = new Telemetry();
    t.counter('c');
    expect(() => t.gauge('x'.repeat(257))).toThrow(error('EXCEEDS_PATH_LEN'));
    expect(() => t.gauge('x'.repeat(256))).not.toThrow();
    for (const bad of ['', '/a', 'a/', 'a//b', 'a b', 'ä']) expect(() => t.gauge(bad)).toThrow(error('INVAL'));
    expect(() => t.gauge('c')).toThrow(error('OP_NOT_PERMITTED'));
  });

  it('is out of space at its limit: NO_SHMEM, and leaves nothing of what did not fit', () => {
    const t = new Telemetry({ metricsMax: 2 });
    t.counter('a');
    t.counter('b');
    expect(() => t.counter('c/d')).toThrow(error('NO_SHMEM'));
    expect(t.find('c')).toBeUndefined();
    expect(t.counter('a')).toBe(t.find('a')?.metric);
    t.remove('a');
    t.counter('c/d');
    expect(t.list('', ['counter']).map(({ path }) => path)).toEqual(['b', 'c/d']);
  });
});

describe('an ephemeral directory', () => {
  it('is a link to follow, to metrics of its own count', () => {
    const t = new Telemetry({ metricsMax: 1 });
    t.counter('a');
    t.addEphemeralDirectory('pool/p1', 2);
    t.counter('pool/p1/x');
    t.counter('pool/p1/ops/y').increment(3);
    expect(() => t.counter('pool/p1/z')).toThrow(error('NO_SHMEM'));
    const link = t.find('pool/p1');
    expect(link?.type).toBe('link');
    expect(link?.followLink().type).toBe('directory');
    expect(link?.list().map(({ path }) => path)).toEqual(['pool/p1/x', 'pool/p1/ops']);
    expect(t.metric('pool/p1/ops/y').snapshot().value).toBe(3);
    expect(t.snapshot().map(({ path }) => path)).toEqual(['a', 'pool/p1/ops/y', 'pool/p1/x']);
  });

  it('is deleted with all that is in it, and may be created again', () => {
    const t = new Telemetry();
    t.addEphemeralDirectory('pool/p1');
    t.counter('pool/p1/x').increment();
    t.deleteEphemeralDirectory('pool/p1');
    expect(t.find('pool/p1')).toBeUndefined();
    expect(t.snapshot()).toEqual([]);
    t.addEphemeralDirectory('pool/p1');
    expect(t.counter('pool/p1/x').snapshot().value).toBe(0);
  });

  it('may be nested in another one, beside siblings', () => {
    const t = new Telemetry();
    t.addEphemeralDirectory('pool/p1', 1);
    t.addEphemeralDirectory('pool/p1/cont/c1', 1);
    t.addEphemeralDirectory('pool/p1/cont/c2', 1);
    for (const path of ['pool/p1/a', 'pool/p1/cont/c1/a', 'pool/p1/cont/c2/a']) t.counter(path);
    t.deleteEphemeralDirectory('pool/p1/cont/c1');
    expect(t.snapshot().map(({ path }) => path)).toEqual(['pool/p1/a', 'pool/p1/cont/c2/a']);
    t.deleteEphemeralDirectory('pool/p1');
    expect(t.snapshot()).toEqual([]);
    expect(t.find('pool')?.list()).toEqual([]);
  });

  it('takes no place that is taken, and is deleted only where it is', () => {
    const t = new Telemetry();
    t.counter('a/b');
    t.addEphemeralDirectory('e');
    expect(() => t.addEphemeralDirectory('a')).toThrow(error('EXIST'));
    expect(() => t.addEphemeralDirectory('e')).toThrow(error('EXIST'));
    expect(() => t.deleteEphemeralDirectory('a')).toThrow(error('METRIC_NOT_FOUND'));
    expect(() => t.deleteEphemeralDirectory('none')).toThrow(error('METRIC_NOT_FOUND'));
    expect(() => t.counter('e')).toThrow(error('OP_NOT_PERMITTED'));
  });
});
