import { readFileSync } from 'node:fs';

/**
 * The mode of a new entry under the process's umask. `process.umask()` is only the fallback: it clears the mask for a moment, and a local
 * file that another thread creates just then becomes world-writable.
 */
export function underUmask(mode: number): number {
  return mode & ~(umaskOfProc() ?? process.umask());
}

function umaskOfProc(): number | undefined {
  try {
    const digits = /^Umask:\s*([0-7]+)$/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1];
    return digits === undefined ? undefined : parseInt(digits, 8);
  } catch {
    // /proc is not mounted
    return undefined;
  }
}
