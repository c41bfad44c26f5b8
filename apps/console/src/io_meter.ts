import type { HostActivityResp_Engine as Reading } from '@daos/proto/ctl/activity';

import type { IoRate, IoSample } from './reports.js';

/** The metrics behind each direction. Transactions and conditional file operations are `compound` RPCs. */
const METRICS = {
  read: { ops: ['engine_pool_ops_fetch'], bytes: ['engine_pool_xferred_fetch'], latency: ['engine_io_latency_fetch'] },
  write: {
    ops: ['engine_pool_ops_update', 'engine_pool_ops_compound'],
    bytes: ['engine_pool_xferred_update'],
    latency: ['engine_io_latency_update', 'engine_io_ops_compound_latency'],
  },
};
export const IO_METRICS: readonly string[] = Object.values(METRICS).flatMap((direction) => Object.values(direction).flat());

const HISTORY_MS = 60 * 60_000;
/** Older samples are thinned to one per `SPARSE_MS`. */
const DENSE_MS = 5 * 60_000;
const SPARSE_MS = 10_000;
/** An average over a longer pause would hide that a server was not responding. */
const INTERVAL_MS_MAX = 20_000;

type Interval = readonly [before: Reading, after: Reading];

/** Turns the cumulative counters of the engines into the rates of the system, and keeps those of the last hour. */
export class IoMeter {
  private previous = new Map<number, Reading>();
  private history: readonly IoSample[] = [];

  /** Returns the history, which ends with the sample of these readings. */
  add(timeMs: number, readings: readonly Reading[]): readonly IoSample[] {
    // A server can be listed under two names.
    const current = new Map(readings.map((reading) => [reading.rank, reading]));
    const intervals = [...current.values()].flatMap((after): Interval[] => {
      const before = this.previous.get(after.rank);
      return before && isContinuous([before, after]) ? [[before, after]] : [];
    });
    this.previous = current;
    const rates = { read: rateOf(intervals, METRICS.read), write: rateOf(intervals, METRICS.write) };
    const recent = this.history.filter((sample) => sample.timeMs > timeMs - HISTORY_MS && sample.timeMs < timeMs);
    const slotOf = (sample: IoSample | undefined): number | undefined => sample && Math.floor(sample.timeMs / SPARSE_MS);
    const kept = recent.filter((sample, i) => sample.timeMs > timeMs - DENSE_MS || slotOf(sample) !== slotOf(recent[i + 1]));
    this.history = [...kept, intervals.length > 0 ? { timeMs, rates } : { timeMs }];
    return this.history;
  }
}

function isContinuous([before, after]: Interval): boolean {
  const elapsedMs = after.readAtMs - before.readAtMs;
  return elapsedMs > 0 && elapsedMs <= INTERVAL_MS_MAX;
}

function rateOf(intervals: readonly Interval[], { ops, bytes, latency }: typeof METRICS.read): IoRate {
  const sum = (valueOf: (interval: Interval) => number): number => intervals.reduce((total, interval) => total + valueOf(interval), 0);
  const perSecond = (names: readonly string[]): number =>
    sum(([before, after]) => (increase([before, after], names, 'value') * 1000) / (after.readAtMs - before.readAtMs));
  const samples = sum((interval) => increase(interval, latency, 'samples'));
  return {
    opsPerSecond: perSecond(ops),
    bytesPerSecond: perSecond(bytes),
    latencyUs: samples > 0 ? sum((interval) => increase(interval, latency, 'sum')) / samples : undefined,
  };
}

/** A total falls when its engine restarts or a pool is destroyed. */
function increase([before, after]: Interval, names: readonly string[], field: 'value' | 'sum' | 'samples'): number {
  const total = ({ totals }: Reading): number => totals.reduce((sum, one) => sum + (names.includes(one.name) ? one[field] : 0), 0);
  return Math.max(0, total(after) - total(before));
}
