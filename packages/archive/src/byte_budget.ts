import { Semaphore } from 'async-mutex';

/** The budget is divided into this many. A release takes time in proportion to it. */
const PERMITS = 1000;

/** Bounds the memory of concurrent transfers. Callers are admitted in order; one that needs more than the whole budget runs alone. */
export class ByteBudget {
  private readonly permits = new Semaphore(PERMITS);

  constructor(private readonly limitBytes: number) {}

  async acquire(bytes: number): Promise<void> {
    await this.permits.acquire(this.permitsFor(bytes));
  }

  release(bytes: number): void {
    this.permits.release(this.permitsFor(bytes));
  }

  run(bytes: number, work: () => Promise<void>): Promise<void> {
    return this.permits.runExclusive(work, this.permitsFor(bytes));
  }

  /** Resolves when everything that was acquired before has been released. */
  drained(): Promise<void> {
    return this.run(this.limitBytes, () => Promise.resolve());
  }

  private permitsFor(bytes: number): number {
    return Math.min(PERMITS, Math.ceil((bytes * PERMITS) / this.limitBytes) || 1);
  }
}
