import type { Epoch } from '@daos/common';

import type { IncarnationLog, LogEntry } from './incarnation_log.js';

/**
 * True for an update of something that exists at its epoch anyway, so that no operation can tell whether `log` has the entry. `parents`
 * are the logs of the levels above.
 *
 * Replicas differ in such entries all the time: whether an update is logged, and with which minor epoch, depends on when each replica
 * learns of a commit.
 */
export function isRedundant({ epoch, punchMinor }: LogEntry, log: IncarnationLog, parents: readonly IncarnationLog[]): boolean {
  if (punchMinor > 0) return false;
  const at = newestUpTo(log, epoch);
  if (at < 0) return false;
  const latest = log.entry(at);
  if (latest.owner !== 0 || latest.updateMinor <= latest.punchMinor) return false;
  return !parents.some((parent) => hasPunch(parent, latest.epoch, epoch));
}

function hasPunch(log: IncarnationLog, lo: Epoch, hi: Epoch): boolean {
  for (let at = newestUpTo(log, hi); at >= 0; at--) {
    const { epoch, punchMinor } = log.entry(at);
    if (epoch < lo) break;
    if (punchMinor > 0) return true;
  }
  return false;
}

/** The index of the newest entry that is not newer than `epoch`, or -1. */
function newestUpTo(log: IncarnationLog, epoch: Epoch): number {
  let lo = 0;
  for (let hi = log.count; lo < hi;) {
    const middle = (lo + hi) >>> 1;
    if (log.entry(middle).epoch <= epoch) lo = middle + 1;
    else hi = middle;
  }
  return lo - 1;
}
