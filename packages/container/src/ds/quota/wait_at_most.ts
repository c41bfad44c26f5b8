import { pause } from '@daos/common';

/** Resolves when `work` has ended in any way, or after `ms`. The work goes on. */
export function waitAtMost(work: Promise<unknown>, ms: number): Promise<void> {
  const ended = new AbortController();
  void Promise.allSettled([work]).then(() => ended.abort());
  return pause(ms, ended.signal);
}
