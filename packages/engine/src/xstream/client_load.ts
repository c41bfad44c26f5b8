import { IdleWatch } from './idle_watch.js';

/** Each counter has a cache line of its own. */
const STRIDE = 8;

/** Counts the client requests of an engine's targets in shared memory. Targets share CPUs and disks, so each yields to the clients of all. */
export class ClientLoad {
  private readonly counts: Float64Array;
  private readonly watches: readonly IdleWatch[];

  constructor(memory: SharedArrayBuffer, nowMs?: () => number) {
    const counts = (this.counts = new Float64Array(memory));
    this.watches = Array.from({ length: counts.length / STRIDE }, (_, target) => {
      const counter = {
        get requestCount(): number {
          return counts[target * STRIDE] as number;
        },
      };
      return new IdleWatch(counter, nowMs);
    });
  }

  static allocate(targetCount: number): SharedArrayBuffer {
    return new SharedArrayBuffer(targetCount * STRIDE * Float64Array.BYTES_PER_ELEMENT);
  }

  /** Called only by the target's own thread. */
  count(target: number): void {
    this.counts[target * STRIDE] = (this.counts[target * STRIDE] as number) + 1;
  }

  isIdle(): boolean {
    // A watch that was skipped would later take old requests for current ones.
    return this.watches.filter((watch) => !watch.isIdle()).length === 0;
  }
}
