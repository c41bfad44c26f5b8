import { IoMeter } from '../src/io_meter.js';

/** An engine that has served so many updates of 100 bytes. */
const reading = (rank: number, readAtMs: number, updates: number, latencyUs = 50) => ({
  rank,
  readAtMs,
  totals: [
    { name: 'engine_pool_ops_update', value: updates, sum: 0, samples: 0 },
    { name: 'engine_pool_xferred_update', value: updates * 100, sum: 0, samples: 0 },
    { name: 'engine_io_latency_update', value: 0, sum: updates * latencyUs, samples: updates },
  ],
});

let meter: IoMeter;
beforeEach(() => {
  meter = new IoMeter();
});

it("adds the rates of the engines, each by its server's clock, and weights latency by requests", () => {
  expect(meter.add(0, [reading(0, 1000, 10, 100), reading(1, 9000, 0, 500)])).toEqual([{ timeMs: 0 }]);
  expect(meter.add(2000, [reading(0, 3000, 40, 100), reading(1, 10_000, 10, 500)]).at(-1)?.rates).toEqual({
    read: { opsPerSecond: 0, bytesPerSecond: 0, latencyUs: undefined },
    write: { opsPerSecond: 25, bytesPerSecond: 2500, latencyUs: 200 },
  });
});

it('shows neither a spike nor a negative rate when an engine returns or restarts', () => {
  meter.add(0, [reading(0, 0, 1000)]);
  expect(meter.add(1000, [reading(0, 1000, 3), reading(1, 1000, 5000)]).at(-1)?.rates?.write.opsPerSecond).toBe(0);
});

it('leaves a gap where nothing was measured, and keeps an hour', () => {
  meter.add(0, [reading(0, 0, 0)]);
  expect(meter.add(60_000, [reading(0, 60_000, 600)])).toEqual([{ timeMs: 0 }, { timeMs: 60_000 }]);
  expect(meter.add(3_601_000, [])).toEqual([{ timeMs: 60_000 }, { timeMs: 3_601_000 }]);
});

it('thins the samples that are older than five minutes', () => {
  let samples: readonly unknown[] = [];
  for (let ms = 0; ms < 3_600_000; ms += 2000) samples = meter.add(ms, []);
  expect(samples).toHaveLength(55 * 6 + 5 * 30);
});
