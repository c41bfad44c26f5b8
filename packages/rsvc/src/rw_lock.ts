import { Semaphore } from 'async-mutex';

/** Further readers wait. A release takes time in proportion to this number. */
const READERS_MAX = 4096;

/**
 * Many readers or one writer. Waiters are served in order, so that a stream of readers cannot starve a writer.
 */
export class RwLock {
  private readonly permits = new Semaphore(READERS_MAX);

  /** Runs `work` beside other readers. */
  read<T>(work: () => T | Promise<T>): Promise<T> {
    return this.permits.runExclusive(() => work());
  }

  /** Runs `work` alone. Urgent work goes before all waiters that are not urgent. */
  write<T>(work: () => T | Promise<T>, { isUrgent = false } = {}): Promise<T> {
    return this.permits.runExclusive(() => work(), READERS_MAX, isUrgent ? 1 : 0);
  }
}
