/** Fewer entries of logs are passed over in a fraction of a second. */
export const PASSED_MIN = 100_000;
/** Aggregating a modification takes about as long as passing over so many. */
export const PASSED_PER_WRITE = 32;

/**
 * What the history of a container has cost its requests since it was last aggregated. Listings pass over punched keys, and a key that is made and
 * punched again and again is stored with its whole log each time. So a folder that serves as a queue gets slower with each file that it has ever held.
 */
export class HistoryCost {
  private passedEntries = 0;
  private writes = 0;

  /** A request has read or stored a log. One entry of a key that exists is no history. */
  passed(entries: number, exists: boolean): void {
    this.passedEntries += exists ? entries - 1 : entries;
  }

  wrote(): void {
    this.writes++;
  }

  aggregated(): void {
    this.passedEntries = 0;
    this.writes = 0;
  }

  /** That cost, as a multiple of what an aggregation would take. */
  get slowdown(): number {
    return this.passedEntries / (PASSED_MIN + PASSED_PER_WRITE * this.writes);
  }
}
