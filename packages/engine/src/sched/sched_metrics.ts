import { telemetry, type Counter, type Gauge, type StatsGauge } from '@daos/gurt';

/** Number of target 0's xstream: 0 to 2 are the system's. */
const FIRST_TARGET_XSTREAM = 3;

/** What one target's scheduler tells of itself, under DAOS's names. */
export class SchedMetrics {
  readonly totalMs: Counter;
  readonly relaxMs: Counter;
  readonly waiting: Gauge;
  readonly sleeping: Gauge;
  readonly cycleMs: StatsGauge;
  readonly cycleSize: StatsGauge;
  readonly rejected: Counter;

  constructor(target: number) {
    const path = (name: string): string => `sched/${name}/xs_${FIRST_TARGET_XSTREAM + target}`;
    this.totalMs = telemetry.counter(path('total_time'), { description: 'Total running time', unit: 'ms' });
    this.relaxMs = telemetry.counter(path('relax_time'), { description: 'Total relaxing time', unit: 'ms' });
    this.waiting = telemetry.gauge(path('wait_queue'), { description: 'Requests in the wait queue', unit: 'req' });
    this.sleeping = telemetry.gauge(path('sleep_queue'), { description: 'Sleeping background tasks', unit: 'req' });
    this.cycleMs = telemetry.statsGauge(path('cycle_duration'), { description: 'Schedule cycle duration', unit: 'ms' });
    this.cycleSize = telemetry.statsGauge(path('cycle_size'), { description: 'Schedule cycle size', unit: 'req' });
    this.rejected = telemetry.counter(path('total_reject'), { description: 'Total rejected requests', unit: 'req' });
  }
}
