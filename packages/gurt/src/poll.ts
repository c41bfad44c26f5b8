import { setTimeout as sleep } from 'node:timers/promises';

export interface PollOptions {
  /** The pause between two checks. */
  readonly everyMs: number;
  readonly timeoutMs: number;
}

/** Checks a condition until it holds. False if it still does not hold at a check after the timeout. */
export async function pollUntil(condition: () => boolean | Promise<boolean>, { everyMs, timeoutMs }: PollOptions): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() >= deadlineMs) return false;
    await sleep(everyMs);
  }
  return true;
}
