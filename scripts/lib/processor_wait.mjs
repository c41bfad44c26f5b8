// How long a process and those that it has started could have run, and found no processor.
import { readFileSync, readdirSync } from 'node:fs';

const NS_PER_MS = 1e6;

/** Adds up, from one look to the next, the wait of the thread that has waited longest. */
export class ProcessorWait {
  waitedMs = 0;
  #before = new Map();
  #beforeMs = performance.now();

  /** `pids`: the processes as they are now. */
  look(pids) {
    const now = new Map(pids.flatMap(waitsOf));
    const nowMs = performance.now();
    const longest = Math.max(0, ...[...now].map(([thread, ms]) => ms - (this.#before.get(thread) ?? ms)));
    this.waitedMs += Math.min(longest, nowMs - this.#beforeMs);
    this.#before = now;
    this.#beforeMs = nowMs;
  }
}

/** Each thread with all its waiting so far. None where the process has ended, or the kernel does not count. */
function waitsOf(pid) {
  try {
    const waitOf = (thread) => Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1').split(' ')[1]) / NS_PER_MS;
    return readdirSync(`/proc/${pid}/task`).map((thread) => [thread, waitOf(thread)]);
  } catch {
    return [];
  }
}
