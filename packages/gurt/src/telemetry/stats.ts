import { GurtError } from '../error.js';
import type { Histogram } from './histogram.js';
import { Metric, type MetricSnapshot, type MetricStats } from './metric.js';

/** Where each number lies. */
const [CURRENT, MIN, MAX, SUM, SUM_OF_SQUARES, SAMPLES] = [0, 1, 2, 3, 4, 5];
const CELLS = 6;

/** A metric that keeps statistics of all its values, and counts them in buckets if asked to. */
export abstract class StatsMetric extends Metric {
  private cells: Float64Array = new Float64Array(CELLS);
  private histogram: Histogram | undefined;

  /** From now on values are counted in the histogram, too. */
  useHistogram(histogram: Histogram): void {
    if (this.histogram) throw new GurtError('OP_NOT_PERMITTED', `metric ${this.path} already has a histogram`);
    this.histogram = histogram;
  }

  override keepIn(cells: Float64Array): number {
    this.cells = cells;
    return CELLS;
  }

  stats(): MetricStats {
    const [, min = 0, max = 0, sum = 0, sumOfSquares = 0, samples = 0] = this.cells;
    const mean = samples === 0 ? 0 : sum / samples;
    const variance = samples < 2 ? 0 : Math.max(0, (sumOfSquares - samples * mean * mean) / (samples - 1));
    return { min, max, sum, mean, stddev: Math.sqrt(variance), sumOfSquares, sampleSize: samples };
  }

  /** Forgets all values; the counters of a histogram are metrics of their own. */
  override reset(): void {
    this.cells.fill(0, 0, CELLS);
  }

  override snapshot(): MetricSnapshot {
    const buckets = this.histogram?.snapshot();
    return { ...super.snapshot(), stats: this.stats(), ...(buckets && { buckets }) };
  }

  /** Makes this the current value. */
  set(value: number): void {
    const { cells } = this;
    const isFirst = cells[SAMPLES] === 0;
    cells[CURRENT] = value;
    if (isFirst || value < (cells[MIN] as number)) cells[MIN] = value;
    if (isFirst || value > (cells[MAX] as number)) cells[MAX] = value;
    cells[SUM] = (cells[SUM] as number) + value;
    cells[SUM_OF_SQUARES] = (cells[SUM_OF_SQUARES] as number) + value * value;
    cells[SAMPLES] = (cells[SAMPLES] as number) + 1;
    this.histogram?.record(value);
  }

  protected override value(): number {
    return this.cells[CURRENT] as number;
  }
}

/** A gauge that keeps statistics of all values it was set to. */
export class StatsGauge extends StatsMetric {
  readonly type = 'stats_gauge';

  /** Sets it to a value that is higher (or lower) than the present one by so much. */
  add(by: number): void {
    this.set(this.value() + by);
  }
}
