import type { Epoch } from '@daos/common';

/** When an object or a key was made and punched. */
export type Log = Map<Epoch, Entry>;

/** An update or a punch; `tx`: of a transaction that is not decided. */
export interface Entry {
  kind: 'U' | 'P';
  tx: number;
}

export interface Seen {
  exists: boolean;
  punch: Epoch;
  /** Newest punch, those of open transactions included: what writers go by. */
  anyPunch: Epoch;
  create: Epoch;
}

export const TOP: Seen = { exists: true, punch: 0n, anyPunch: 0n, create: 0n };

/** What of a log is seen at `hi` below a parent by transaction `own`; nothing exists under what does not exist. */
export function see(log: Log | undefined, hi: Epoch, parent: Seen, own: number): Seen {
  let create = 0n;
  let { punch, anyPunch } = parent;
  if (!log || log.size === 0) return { exists: false, punch, anyPunch, create };
  const newestFirst = log.size > 1 ? [...log].sort((a, b) => (a[0] < b[0] ? 1 : -1)) : log;
  for (const [epoch, { kind, tx }] of newestFirst) {
    if (epoch > hi) continue;
    if (epoch <= parent.punch) break;
    if (kind === 'P' && epoch > anyPunch) anyPunch = epoch;
    if (tx !== 0 && tx !== own) continue;
    if (kind === 'P') {
      punch = epoch;
      break;
    }
    create = epoch;
  }
  return { exists: create !== 0n && parent.exists, punch, anyPunch, create };
}

/** True for whoever writes: what open transactions punch is gone for them, what they make is not there yet. */
export function existsForWriter(seen: Seen): boolean {
  return seen.exists && seen.create > seen.anyPunch;
}
