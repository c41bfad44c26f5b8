import { performance } from 'node:perf_hooks';

import { getLogger, RateLimit } from '@daos/gurt';

const COMPLAINT_INTERVAL_MS = 10_000;

/**
 * Reports each iteration of the calling thread's event loop that ran longer than `limitMs` (0: none), until the result is called. It wakes
 * no thread: an unreferenced immediate runs only in iterations that take place anyway.
 */
export function watchSlices(limitMs: number, report: (ms: number) => void): () => void {
  if (limitMs === 0) return () => undefined;
  const activeMs = (): number => performance.now() - performance.nodeTiming.idleTime;
  let lastMs = activeMs();
  const measure = (): void => {
    const nowMs = activeMs();
    if (nowMs - lastMs > limitMs) report(Math.round(nowMs - lastMs));
    lastMs = nowMs;
    next = setImmediate(measure).unref();
  };
  let next = setImmediate(measure).unref();
  return () => clearImmediate(next);
}

/** As `watchSlices`, with warnings in the log. */
export function warnOfLongSlices(name: string, limitMs: number): () => void {
  const complaints = new RateLimit(COMPLAINT_INTERVAL_MS);
  return watchSlices(limitMs, (ms) => {
    complaints.run(name, (suppressed) => {
      getLogger('server').warn(`${name} was blocked by a single task for ${ms} ms`, suppressed > 0 ? { suppressed } : undefined);
    });
  });
}
