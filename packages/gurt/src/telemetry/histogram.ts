import { GurtError } from '../error.js';
import type { Counter, MetricBucket } from './metric.js';

/** Buckets: [0, initialWidth), then each `multiplier` times wider than the one before, the last open-ended. */
export interface HistogramShape {
  /** At least two. */
  readonly buckets: number;
  readonly initialWidth: number;
  readonly multiplier: number;
}

/** Upper bounds of the buckets, each above the values that it takes. Throws INVAL for a shape that makes no buckets. */
export function bucketBounds(path: string, { buckets, initialWidth, multiplier }: HistogramShape): number[] {
  if (!(Number.isInteger(buckets) && buckets > 1 && initialWidth > 0 && multiplier > 0)) {
    throw new GurtError('INVAL', `${path}: a histogram needs at least two buckets of positive width`);
  }
  const bounds: number[] = [];
  let bound = 0;
  let width = initialWidth;
  for (let i = 0; i < buckets - 1; i++, width *= multiplier) bounds.push((bound += width));
  return [...bounds, Number.POSITIVE_INFINITY];
}

/** Counts values in buckets. */
export class Histogram {
  constructor(
    private readonly bounds: readonly number[],
    private readonly counters: readonly Counter[],
  ) {}

  record(value: number): void {
    const { bounds } = this;
    let i = 0;
    while (value >= (bounds[i] ?? Number.POSITIVE_INFINITY)) i++;
    this.counters[Math.min(i, this.counters.length - 1)]?.increment();
  }

  snapshot(): MetricBucket[] {
    return this.counters.map((counter, i) => ({ below: this.bounds[i] ?? Number.POSITIVE_INFINITY, count: counter.snapshot().value }));
  }
}
