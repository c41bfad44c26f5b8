import { pollUntil } from '../poll.js';

/** Usually the test's own timeout comes first; this one stops the polling that would outlive it. */
const TIMEOUT_MS = 600_000;

/** Resolves when a condition holds, which is checked at the given interval. */
export async function until(condition: () => boolean | Promise<boolean>, everyMs = 10): Promise<void> {
  const isMet = await pollUntil(condition, { everyMs, timeoutMs: TIMEOUT_MS });
  if (!isMet) throw new Error(`condition not met within ${TIMEOUT_MS / 1000} s: ${String(condition)}`);
}
