import { plural } from '@daos/console-app/web/format';

import { S3Error } from './client';

/** Browsers open six connections to a host, and browsing needs some. */
export const FILES_IN_FLIGHT = 4;

/** What a long operation runs under. */
export interface Work {
  readonly signal: AbortSignal;
  /** Shows how far it is. */
  readonly report: (progress: string) => void;
}

/** Counts and reports what an operation on many keys has done. A key that is refused does not stop the others. */
export class Tally {
  private count = 0;
  private failedCount = 0;
  private firstFailure: string | undefined;

  constructor(
    private readonly work: Work,
    private readonly noun: string,
    /** Such as "deleted". */
    private readonly participle: string,
  ) {}

  add(count: number): void {
    this.count += count;
    this.work.report(this.done);
  }

  fail(key: string, message: string): void {
    this.failedCount++;
    this.firstFailure ??= `${key} was not ${this.participle}. ${message}`;
  }

  /** `change` returns false for a key that it has left alone. A failure that would recur for all keys ends the operation. */
  each<T extends { readonly key: string }>(items: readonly T[], change: (item: T) => Promise<unknown>): Promise<void> {
    return forEachLimit(items, FILES_IN_FLIGHT, async (item) => {
      this.work.signal.throwIfAborted();
      try {
        if ((await change(item)) !== false) this.add(1);
      } catch (error) {
        if (!(error instanceof S3Error && error.isOfOneKey)) throw error;
        this.fail(item.key, error.message);
      }
    });
  }

  /** Returns the result, or throws it if a key was refused. */
  end(): string {
    if (this.firstFailure === undefined) return `${this.done}.`;
    throw new Error(`${this.done}, ${this.failedCount} failed. ${this.firstFailure}`);
  }

  private get done(): string {
    return `${plural(this.count, this.noun)} ${this.participle}`;
  }
}

/** After a failure it starts no further item, and rejects when those in progress have ended. */
export async function forEachLimit<T>(items: readonly T[], limit: number, work: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values();
  const failures: unknown[] = [];
  const run = async (): Promise<void> => {
    for (const item of queue) if (failures.length === 0) await work(item).catch((error: unknown) => failures.push(error));
  };
  await Promise.all(Array.from({ length: limit }, run));
  if (failures.length > 0) throw failures[0];
}
