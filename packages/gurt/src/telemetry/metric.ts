/** Facts about a metric that do not change. */
export interface MetricInfo {
  /** At most 128 characters; the rest is cut off. */
  readonly description?: string;
  /** At most 32 characters; the rest is cut off. */
  readonly unit?: string;
}

export type MetricType = 'counter' | 'timestamp' | 'timer_snapshot' | 'duration' | 'gauge' | 'stats_gauge' | 'meminfo';

/** What a place of the tree holds. */
export type MetricNodeType = MetricType | 'directory' | 'link';

/** DAOS's numbers for the types. */
export const METRIC_TYPE_CODES = {
  directory: 0x1,
  counter: 0x2,
  timestamp: 0x4,
  timer_snapshot: 0x8,
  duration: 0x10,
  gauge: 0x20,
  stats_gauge: 0x40,
  link: 0x400,
  meminfo: 0x800,
} as const satisfies Record<MetricNodeType, number>;

/** A metric's value at one moment. Passes between threads and processes. */
export interface MetricSnapshot {
  readonly path: string;
  readonly type: MetricType;
  readonly description: string;
  readonly unit: string;
  /** Count, present value, microseconds, bytes, or Unix time in seconds. */
  readonly value: number;
  /** Of a stats gauge or a duration. */
  readonly stats?: MetricStats;
  /** Of one with a histogram: values below each upper bound (the last is open), not cumulated. */
  readonly buckets?: readonly MetricBucket[];
  /** Of memory: bytes of each part. */
  readonly parts?: Readonly<Record<string, number>>;
}

export interface MetricBucket {
  /** Infinite for the last. */
  readonly below: number;
  readonly count: number;
}

export interface MetricStats {
  readonly min: number;
  readonly max: number;
  readonly sum: number;
  readonly mean: number;
  readonly stddev: number;
  readonly sumOfSquares: number;
  readonly sampleSize: number;
}

const DESCRIPTION_LENGTH_MAX = 128;
const UNIT_LENGTH_MAX = 32;

/** What all kinds of metrics have in common. */
export abstract class Metric {
  abstract readonly type: MetricType;
  readonly description: string;
  readonly unit: string;

  constructor(
    readonly path: string,
    { description = '', unit = '' }: MetricInfo,
  ) {
    this.description = description.slice(0, DESCRIPTION_LENGTH_MAX);
    this.unit = unit.slice(0, UNIT_LENGTH_MAX);
  }

  /** Back to the value of a new metric. */
  abstract reset(): void;

  /**
   * From now on the metric's numbers are those that `cells` begins with, where others may see them. Returns how many
   * they are; 0 for a kind of metric that cannot be kept elsewhere.
   */
  keepIn(_cells: Float64Array): number {
    return 0;
  }

  protected abstract value(): number;

  snapshot(): MetricSnapshot {
    return { path: this.path, type: this.type, description: this.description, unit: this.unit, value: this.value() };
  }
}

/** A metric that is one number. */
abstract class NumberMetric extends Metric {
  private cells: Float64Array = new Float64Array(1);

  override keepIn(cells: Float64Array): number {
    this.cells = cells;
    return 1;
  }

  override reset(): void {
    this.cells[0] = 0;
  }

  protected override value(): number {
    return this.cells[0] as number;
  }

  protected become(value: number): void {
    this.cells[0] = value;
  }
}

/** Only grows. */
export class Counter extends NumberMetric {
  readonly type = 'counter';

  get total(): number {
    return this.value();
  }

  increment(by = 1): void {
    this.become(this.value() + by);
  }

  /** For a total that is kept elsewhere. */
  set(total: number): void {
    this.become(total);
  }
}

/** Goes up and down. */
export class Gauge extends NumberMetric {
  readonly type = 'gauge';

  set(value: number): void {
    this.become(value);
  }

  add(by: number): void {
    this.become(this.value() + by);
  }
}

/** A moment in wall-clock time. */
export class Timestamp extends NumberMetric {
  readonly type = 'timestamp';

  /** Kept as Unix time in seconds. */
  record(nowMs = Date.now()): void {
    this.become(Math.floor(nowMs / 1000));
  }
}

/** Memory of the process, in bytes, as it is when the snapshot is taken. */
export class MemoryInfo extends Metric {
  readonly type = 'meminfo';

  override reset(): void {
    // There is nothing to forget: the value is read anew each time.
  }

  override snapshot(): MetricSnapshot {
    const { rss, heapTotal, heapUsed, external, arrayBuffers } = process.memoryUsage();
    const parts = { rss, heap_total: heapTotal, heap_used: heapUsed, external, array_buffers: arrayBuffers };
    return { ...super.snapshot(), value: rss, parts };
  }

  protected override value(): number {
    return 0;
  }
}
