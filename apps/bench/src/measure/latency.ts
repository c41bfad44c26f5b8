/** Latencies of a run, kept whole up to a bound and sampled evenly beyond it (reservoir of the newest per slot). */
const SAMPLES_MAX = 1 << 20;
/** Synchronous operations between two looks at the clock. */
const SYNC_SLICE = 16;

export class LatencyRecorder {
  private readonly samples = new Float64Array(SAMPLES_MAX);
  private count = 0;

  /** Adds one latency in microseconds. */
  add(us: number): void {
    this.samples[this.count % SAMPLES_MAX] = us;
    this.count++;
  }

  addAll(other: LatencyRecorder): void {
    for (const us of other.samples.subarray(0, other.count)) this.add(us);
  }

  /** Forgets everything. */
  reset(): void {
    this.count = 0;
  }

  /** Percentile 0-100 in microseconds; 0 when nothing was recorded. */
  percentile(percent: number): number {
    const length = Math.min(this.count, SAMPLES_MAX);
    if (length === 0) return 0;
    const sorted = this.samples.slice(0, length).sort();
    return sorted[Math.min(length - 1, Math.floor((percent / 100) * length))] ?? 0;
  }
}

export interface Measured {
  readonly operations: number;
  readonly seconds: number;
  readonly latency: LatencyRecorder;
}

export interface MeasureLimits {
  /** Stops early after this time. */
  readonly secondsMax?: number;
  /** Goes on with higher numbers until this time has passed, up to `countMax` of them. */
  readonly secondsMin?: number;
  readonly countMax?: number;
  /** Goes on with this recorder. */
  readonly latency?: LatencyRecorder;
}

/**
 * Runs `operation(i)` for i = 0 .. count-1 with at most `inFlight` at a time and measures it; the count in the result
 * says how many ran.
 */
export async function measure(
  count: number,
  inFlight: number,
  operation: (i: number) => Promise<unknown>,
  { secondsMax = Infinity, secondsMin = 0, countMax = Infinity, latency = new LatencyRecorder() }: MeasureLimits = {},
): Promise<Measured> {
  const started = performance.now();
  const deadline = started + secondsMax * 1000;
  const enough = started + secondsMin * 1000;
  let next = 0;
  let done = 0;
  const worker = async () => {
    for (;;) {
      const begun = performance.now();
      if (begun > deadline || (next >= count && (begun >= enough || next >= countMax))) return;
      await operation(next++);
      latency.add((performance.now() - begun) * 1000);
      done++;
    }
  };
  await Promise.all(Array.from({ length: Math.min(inFlight, count) }, worker));
  return { operations: done, seconds: (performance.now() - started) / 1000, latency };
}

/**
 * As `measure` for operations that mostly need no wait, one after the other: the clock must not cost more
 * than they do.
 */
export async function measureSync(
  count: number,
  operation: (i: number) => unknown,
  { secondsMin = 0, latency = new LatencyRecorder() }: MeasureLimits,
): Promise<Measured> {
  const started = performance.now();
  let operations = 0;
  do {
    for (let i = 0; i < count;) {
      const begun = performance.now();
      const end = Math.min(count, i + SYNC_SLICE);
      const slice = end - i;
      for (; i < end; i++) {
        const result = operation(i);
        if (result instanceof Promise) await result;
      }
      latency.add(((performance.now() - begun) * 1000) / slice);
    }
    operations += count;
  } while (performance.now() - started < secondsMin * 1000);
  return { operations, seconds: (performance.now() - started) / 1000, latency };
}
