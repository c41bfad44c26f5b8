import { pollUntil } from '../poll.js';

/** Usually the test's own timeout comes first; this one ends a wait in a longer test, or outside jest. */
const TIMEOUT_MS = 600_000;
/**
 * The waits in progress, each as the error with which it would fail. When a test times out, scripts/jest/environment.mjs reports them and
 * empties the set, which ends them.
 */
const PENDING = Symbol.for('daos.pendingWaits');

/** Resolves when a condition holds, which is checked at the given interval. A failure names the condition and the caller. */
export async function until(condition: () => boolean | Promise<boolean>, everyMs = 10): Promise<void> {
  const unmet = new Error(`condition not met: ${String(condition)}`);
  Error.captureStackTrace(unmet, until);
  const pending = ((globalThis as { [PENDING]?: Set<Error> })[PENDING] ??= new Set());
  pending.add(unmet);
  try {
    const isOver = await pollUntil(() => !pending.has(unmet) || condition(), { everyMs, timeoutMs: TIMEOUT_MS });
    if (!isOver || !pending.has(unmet)) throw unmet;
  } finally {
    pending.delete(unmet);
  }
}
