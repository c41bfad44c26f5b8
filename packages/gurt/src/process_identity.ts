import { readFileSync } from 'node:fs';

import { pollUntil } from './poll.js';

/** A process of this host that cannot be mistaken for another one that got its pid later, until the next boot. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Start time in clock ticks since boot, as /proc tells it. */
  readonly startTicks: string;
}

/**
 * `ending`: killed, but threads of it still wait for a disk. What they write may still come, and its files and locks are in
 * use. On a busy disk this lasts for seconds.
 */
export type ProcessState = 'running' | 'ending' | 'ended';

/** PF_EXITING of Linux. */
const FLAG_EXITING = 0x4;
/** SIGKILL in a mask of pending signals. */
const SIGNAL_KILL = 0x100;
const POLL_MS = 20;

interface ProcessStat {
  readonly startTicks: string;
  readonly state: ProcessState;
}

/** Identity of a process; undefined when there is none, or when all of it has ended. */
export function identifyProcess(pid: number): ProcessIdentity | undefined {
  const found = readStat(pid);
  return found && found.state !== 'ended' ? { pid, startTicks: found.startTicks } : undefined;
}

export function processState({ pid, startTicks }: ProcessIdentity): ProcessState {
  const found = readStat(pid);
  return found?.startTicks === startTicks ? found.state : 'ended';
}

/** Resolves to true when all of a process has ended, to false when it has not after `timeoutMs`. */
export function waitForProcessEnd(process: ProcessIdentity, timeoutMs: number): Promise<boolean> {
  return pollUntil(() => processState(process) === 'ended', { everyMs: POLL_MS, timeoutMs });
}

function readStat(pid: number): ProcessStat | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return undefined;
  }
  // The second field, a name in brackets, may hold blanks: the others are counted behind it.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const [state, flags, threads, startTicks = '', pending] = [fields[0], fields[6], fields[17], fields[19], fields[28]];
  // The first thread is a zombie as soon as it has ended, and the process has ended when no other is left.
  const isZombie = state === 'Z' || state === 'X';
  if (isZombie && Number(threads) <= 1) return { startTicks, state: 'ended' };
  const isKilled = (Number(flags) & FLAG_EXITING) !== 0 || (Number(pending) & SIGNAL_KILL) !== 0;
  return { startTicks, state: isZombie || isKilled ? 'ending' : 'running' };
}
