import { readdir } from 'node:fs/promises';

import { addon } from './addon.js';

let isPinned = false;

/** Whether the calling thread has CPUs of its own, so that their number says nothing about the process. */
export function isThreadPinned(): boolean {
  return isPinned;
}

/** Restricts the calling thread, and those that it starts, to these CPUs. EINVAL if the cpuset has none of them. */
export function pinThread(cpus: readonly number[]): void {
  addon().setAffinity(0, cpus);
  isPinned = true;
}

/** As `pinThread`, for all threads. Reading them starts libuv's pool, so that it cannot inherit a narrower set later. */
export async function pinProcess(cpus: readonly number[]): Promise<void> {
  addon().setAffinity(0, cpus);
  for (const thread of await readdir('/proc/self/task')) {
    try {
      addon().setAffinity(Number(thread), cpus);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}
