import type { EngineStatus, RebuildCounts } from './types.js';

/** The sum of the latest status of each engine. A report takes constant time, whatever the number of engines. */
export class RunTally {
  private readonly latest = new Map<number, EngineStatus>();
  private readonly total = { found: 0, objects: 0, records: 0, bytes: 0, scanned: 0 };

  constructor(private readonly engineCount: number) {}

  get counts(): RebuildCounts {
    const { found, objects, records, bytes } = this.total;
    return { found, objects, records, bytes };
  }

  /** Every engine has finished its scan. */
  get isScanned(): boolean {
    return this.total.scanned === this.engineCount;
  }

  /** Every engine has finished its part. It takes time in proportion to the engines. */
  get isDone(): boolean {
    return this.latest.size === this.engineCount && [...this.latest.values()].every(({ isDone }) => isDone);
  }

  report(rank: number, status: EngineStatus): void {
    const previous = this.latest.get(rank);
    if (previous) this.add(previous, -1);
    this.add(status, 1);
    this.latest.set(rank, status);
  }

  private add({ found, objects, records, bytes, isScanned }: EngineStatus, sign: 1 | -1): void {
    const { total } = this;
    total.found += sign * found;
    total.objects += sign * objects;
    total.records += sign * records;
    total.bytes += sign * bytes;
    if (isScanned) total.scanned += sign;
  }
}
