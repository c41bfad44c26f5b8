const PAUSE_MS_FIRST = 0.5;
const PAUSE_MS_MAX = 1000;
/** A transaction that has lost often shall not wait for ever longer than new ones. */
const DOUBLINGS_MAX = 4;

/**
 * How long a transaction waits that begins anew for the n-th time (from 0), after a try that took so long: random, so that those which hinder
 * each other part.
 */
export function restartPauseMs(restarts: number, triedMs: number): number {
  if (restarts === 0) return 0;
  return Math.random() * Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_FIRST, triedMs / 2) * 2 ** Math.min(restarts, DOUBLINGS_MAX));
}
