/** A run in which more calls fail checks little, since a failed call allows almost any outcome. */
export const SUCCESS_SHARE_MIN = 0.8;
const BACKOFF_MS = { first: 500, max: 8000 };

export interface CallCounts {
  readonly succeeded: number;
  readonly failed: number;
}

/** Counts the calls of users, commands and checks. Every error counts, whatever explains it. */
export class Calls implements CallCounts {
  succeeded = 0;
  failed = 0;
  private readonly backoffMs = new Map<string, number>();

  /** How long a user waits after a call: twice as long with each failure in a row. */
  pauseAfter(user: string, hasSucceeded: boolean): number {
    const ms = hasSucceeded ? 0 : Math.min(2 * (this.backoffMs.get(user) ?? 0) || BACKOFF_MS.first, BACKOFF_MS.max);
    this.backoffMs.set(user, ms);
    return ms;
  }
}

export function totalOf(all: readonly CallCounts[]): CallCounts {
  return { succeeded: all.reduce((sum, one) => sum + one.succeeded, 0), failed: all.reduce((sum, one) => sum + one.failed, 0) };
}

export function hasEnoughSuccess({ succeeded, failed }: CallCounts): boolean {
  return succeeded >= SUCCESS_SHARE_MIN * (succeeded + failed);
}

export function shareText({ succeeded, failed }: CallCounts): string {
  const all = succeeded + failed;
  return all === 0 ? 'no calls' : `${succeeded} of ${all} calls succeeded (${Math.floor((100 * succeeded) / all)} %)`;
}
