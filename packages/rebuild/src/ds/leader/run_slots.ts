import { Semaphore } from '@daos/gurt';

/** So many runs go on at a time that an engine leads, whatever the number of pools. */
export const RUNS_MAX = 10;

/** Bounds the runs of all pools that an engine leads; they begin in the order in which they come. */
export class RunSlots {
  private readonly permits: Semaphore;

  constructor(count = RUNS_MAX) {
    this.permits = new Semaphore(count);
  }

  /** Resolves with what gives the place back; undefined when the signal aborts before there is one. */
  async take(signal: AbortSignal): Promise<(() => void) | undefined> {
    return (await this.permits.acquire(signal)) ? () => this.permits.release() : undefined;
  }
}
