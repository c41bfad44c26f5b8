import { readFileSync } from 'node:fs';
import { constants } from 'node:os';

import { Opcode } from './opcodes.js';
import type { Request } from './request.js';

/** The kernel sends one INTERRUPT per request and none for a later SIGKILL, so the caller's state is polled. */
const CALLER_CHECK_MS = 1000;
/** The signal's number in a wait status. */
const TERM_SIGNAL_MASK = 0x7f;
/** Requests that test, take or release locks. */
const LOCKING = new Set<number>([Opcode.GETLK, Opcode.SETLK, Opcode.SETLKW, Opcode.FLUSH, Opcode.RELEASE]);
/** Signals whose default action does not terminate the process; see signal(7). */
const NOT_FATAL = maskOf('SIGCHLD', 'SIGCONT', 'SIGSTOP', 'SIGTSTP', 'SIGTTIN', 'SIGTTOU', 'SIGURG', 'SIGWINCH');

/**
 * Requests whose caller has received a signal. EINTR promises that nothing happened, and an RPC cannot be recalled. So, as with NFS:
 *
 * 1. The request is marked `isInterrupted`. A handler that waits for a lock fails with EINTR; all others run on and return their result.
 * 2. If the caller is being killed, the request is abandoned: the kernel gets a reply that no program sees, and the handler runs on.
 * 3. Until that handler ends, lock requests for the same file wait, so that a dead process neither writes nor locks after its unlock.
 */
export class Interrupts {
  private readonly timers = new Map<Request, NodeJS.Timeout>();
  /** With the callbacks to run when their handlers end. */
  private readonly abandoned = new Map<Request, (() => void)[]>();

  constructor(
    /** Releases the caller of a request. */
    private readonly release: (request: Request) => void,
    private readonly isKilled: (thread: number) => boolean = isThreadKilled,
    private readonly checkMs = CALLER_CHECK_MS,
  ) {}

  interrupt(request: Request): void {
    request.isInterrupted = true;
    this.watch(request);
  }

  /** Abandons the request if its caller is killed. */
  watch(request: Request): void {
    if (this.timers.has(request)) return;
    const timer = setInterval(() => {
      if (!this.isKilled(request.thread)) return;
      clearInterval(timer);
      request.isAbandoned = true;
      this.abandoned.set(request, []);
      this.release(request);
    }, this.checkMs);
    this.timers.set(request, timer.unref());
  }

  /** Resolves when the handler of a new request may start; undefined: now. */
  turnOf({ opcode, node }: Request): Promise<unknown> | undefined {
    if (this.abandoned.size === 0 || !LOCKING.has(opcode)) return undefined;
    const earlier = [...this.abandoned].filter(([request]) => request.node === node);
    return Promise.all(earlier.map(([, callbacks]) => new Promise<void>((resolve) => callbacks.push(resolve))));
  }

  /** The handler of a request has ended. */
  ended(request: Request): void {
    if (this.timers.size === 0) return;
    clearInterval(this.timers.get(request));
    this.timers.delete(request);
    for (const callback of this.abandoned.get(request) ?? []) callback();
    this.abandoned.delete(request);
  }
}

/** Whether the text of /proc/TID/status shows a pending signal that terminates the thread when its system call returns. */
export function hasFatalSignal(status: string): boolean {
  const field = (name: string): bigint => BigInt(`0x${new RegExp(`^${name}:\\s*([0-9a-f]+)$`, 'm').exec(status)?.[1] ?? 0}`);
  // a debugger can suppress any signal but SIGKILL
  const survived = field('TracerPid') === 0n ? field('SigBlk') | field('SigIgn') | field('SigCgt') | NOT_FATAL : ~maskOf('SIGKILL');
  return ((field('SigPnd') | field('ShdPnd')) & ~survived) !== 0n;
}

function isThreadKilled(thread: number): boolean {
  try {
    const status = readFileSync(`/proc/${thread}/status`, 'latin1');
    if (hasFatalSignal(status)) return true;
    // An exiting thread has no memory left. `stat` ends with its wait status, but reading that blocks while the thread is in execve(2).
    return (
      !status.includes('\nVmSize:') && (Number(readFileSync(`/proc/${thread}/stat`, 'latin1').split(' ').at(-1)) & TERM_SIGNAL_MASK) !== 0
    );
  } catch {
    // a caller outside this PID namespace may be alive, so it gets the true result
    return false;
  }
}

function maskOf(...signals: readonly NodeJS.Signals[]): bigint {
  return signals.reduce((mask, name) => mask | (1n << BigInt(constants.signals[name] - 1)), 0n);
}
