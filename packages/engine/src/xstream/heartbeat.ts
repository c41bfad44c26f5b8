/** Counters of all watched threads in shared memory: 0 is the system xstream's, 1 + t target t's. */
export class Heartbeats {
  private readonly counts: Int32Array;

  constructor(readonly memory: SharedArrayBuffer) {
    this.counts = new Int32Array(memory);
  }

  static create(targetCount: number): Heartbeats {
    return new Heartbeats(new SharedArrayBuffer((1 + targetCount) * Int32Array.BYTES_PER_ELEMENT));
  }

  get length(): number {
    return this.counts.length;
  }

  count(index: number): number {
    return Atomics.load(this.counts, index);
  }

  beat(index: number): void {
    Atomics.add(this.counts, index, 1);
  }

  /** Counts from now on as long as the calling thread's event loop turns. Does not keep it alive. */
  start(index: number, periodMs: number): NodeJS.Timeout {
    return setInterval(() => this.beat(index), periodMs).unref();
  }
}
