import { readFileSync } from 'node:fs';

import type { User } from './rules/access.js';

export function effectiveUid(): number {
  return process.geteuid?.() ?? 0;
}

export function effectiveGid(): number {
  return process.getegid?.() ?? 0;
}

/** The effective IDs of this process. */
export function processUser(): User {
  return { uid: effectiveUid(), gid: effectiveGid(), gids: process.getgroups?.() ?? [] };
}

/** `process.umask()` is only the fallback: it clears the mask for a moment, and a file that another thread creates then is world-writable. */
export function processUmask(): number {
  try {
    const digits = /^Umask:\s*([0-7]+)$/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1];
    if (digits !== undefined) return parseInt(digits, 8);
  } catch {
    // /proc is not mounted
  }
  return process.umask();
}
