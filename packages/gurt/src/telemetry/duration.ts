import { GurtError } from '../error.js';
import { Metric, type MetricInfo } from './metric.js';
import type { MetricClock, ReadMetricClock } from './metric_clock.js';
import { StatsMetric } from './stats.js';

const UNIT = 'us';

/** How long something took, in microseconds, with statistics of all such times. */
export class Duration extends StatsMetric {
  readonly type = 'duration';
  private startedAt: number | undefined;

  constructor(
    path: string,
    info: MetricInfo,
    readonly clock: MetricClock,
    private readonly read: ReadMetricClock,
  ) {
    super(path, { unit: UNIT, ...info });
  }

  /** Begins a measurement; one that was begun and not ended is forgotten. */
  markStart(): void {
    this.startedAt = this.read(this.clock);
  }

  /** Ends the measurement. Throws DURATION_MISMATCH when none was begun, or one by another clock is meant. */
  markEnd(clock = this.clock): void {
    if (this.startedAt === undefined) throw new GurtError('DURATION_MISMATCH', `duration ${this.path} was ended without being started`);
    if (clock !== this.clock) {
      throw new GurtError('DURATION_MISMATCH', `duration ${this.path} uses clock ${this.clock}, not ${clock}`);
    }
    this.set(Math.round(this.read(clock) - this.startedAt));
    this.startedAt = undefined;
  }

  /** Adds a time that was measured elsewhere. */
  addMs(ms: number): void {
    this.set(Math.round(ms * 1000));
  }

  override reset(): void {
    super.reset();
    this.startedAt = undefined;
  }
}

/** The reading of a clock at one moment, in microseconds. */
export class TimerSnapshot extends Metric {
  readonly type = 'timer_snapshot';
  private micros = 0;

  constructor(
    path: string,
    info: MetricInfo,
    readonly clock: MetricClock,
    private readonly read: ReadMetricClock,
  ) {
    super(path, { unit: UNIT, ...info });
  }

  take(): void {
    this.micros = Math.round(this.read(this.clock));
  }

  override reset(): void {
    this.micros = 0;
  }

  protected override value(): number {
    return this.micros;
  }
}
