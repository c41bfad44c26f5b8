import { Semaphore as Permits } from 'async-mutex';

/** A counting semaphore. Waiters are admitted in the order of their arrival. */
export class Semaphore {
  /** A release takes time in proportion to the free permits, so they are issued only when needed. */
  private readonly permits = new Permits(0);

  constructor(private unissued: number) {}

  /** Resolves with true when the caller has a permit, which it must `release`; with false if `signal` aborts before that. */
  acquire(signal?: AbortSignal): Promise<boolean> {
    if (signal?.aborted) return Promise.resolve(false);
    if (this.permits.isLocked() && this.unissued > 0) {
      this.unissued--;
      return Promise.resolve(true);
    }
    return new Promise((resolve) => {
      const leave = (): void => resolve(false);
      signal?.addEventListener('abort', leave, { once: true });
      void this.permits.acquire().then(() => {
        signal?.removeEventListener('abort', leave);
        if (signal?.aborted) this.release();
        else resolve(true);
      });
    });
  }

  release(): void {
    this.permits.release();
  }

  /** Runs `work` with a permit. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    await this.acquire();
    try {
      return await work();
    } finally {
      this.release();
    }
  }
}

/** Runs `work` for every item, at most `limit` at a time. The first failure stops new work, and is thrown when all started work has ended. */
export async function forEachLimit<T>(
  items: AsyncIterable<T> | Iterable<T>,
  limit: number,
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  const permits = new Semaphore(Math.max(1, limit));
  const running = new Set<Promise<void>>();
  let failure: { readonly error: unknown } | undefined;
  const run = async (item: T): Promise<void> => {
    try {
      await work(item);
    } catch (error) {
      failure ??= { error };
    }
    permits.release();
  };
  try {
    for await (const item of items) {
      await permits.acquire();
      if (failure) break;
      const task = run(item).then(() => void running.delete(task));
      running.add(task);
    }
  } finally {
    await Promise.all(running);
  }
  if (failure) throw failure.error;
}
