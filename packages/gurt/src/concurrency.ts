/** A counting semaphore. Waiters are admitted in the order of their arrival. */
export class Semaphore {
  private readonly waiting: (() => void)[] = [];

  constructor(private free: number) {}

  /** Resolves with true when the caller has a permit, which it must `release`; with false if `signal` aborts before that. */
  acquire(signal?: AbortSignal): Promise<boolean> {
    if (signal?.aborted) return Promise.resolve(false);
    if (this.free > 0) {
      this.free--;
      return Promise.resolve(true);
    }
    return new Promise((resolve) => {
      const leave = (): void => {
        this.waiting.splice(this.waiting.indexOf(enter), 1);
        resolve(false);
      };
      const enter = (): void => {
        signal?.removeEventListener('abort', leave);
        resolve(true);
      };
      this.waiting.push(enter);
      signal?.addEventListener('abort', leave, { once: true });
    });
  }

  release(): void {
    const next = this.waiting.shift();
    if (next) next();
    else this.free++;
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
  let running = 0;
  let wake: (() => void) | undefined;
  let failure: { readonly error: unknown } | undefined;
  const oneEnds = (): Promise<void> => new Promise((resolve) => (wake = resolve));
  const run = async (item: T): Promise<void> => {
    running++;
    try {
      await work(item);
    } catch (error) {
      failure ??= { error };
    }
    running--;
    wake?.();
  };
  try {
    for await (const item of items) {
      if (running >= Math.max(1, limit)) await oneEnds();
      if (failure) break;
      void run(item);
    }
  } finally {
    while (running > 0) await oneEnds();
  }
  if (failure) throw failure.error;
}
