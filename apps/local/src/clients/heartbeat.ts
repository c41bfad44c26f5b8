import { readFileSync } from 'node:fs';
import type { Duplex } from 'node:stream';

/** Counted in samples rather than by the clock, so that a suspended host or a paused container counts for nothing. */
const IDLE_SAMPLES_MAX = 15;
/** A minute of CPU time, in the kernel's ticks. */
const BUSY_TICKS_MAX = 60 * 100;

/** Of the main thread, as in proc_pid_stat(5). */
export interface ThreadState {
  readonly state: string;
  readonly cpuTicks: number;
}

/**
 * Tells a hung process from a slow one. One that waits for the servers still turns its event loop, which echoes the heartbeat. Without an echo,
 * a process is hung if it is stopped, blocked or spinning, but not if it waits for a CPU, a disk or a debugger.
 */
export class Heartbeat {
  /** The programs of earlier releases never echo. */
  private hasEchoed = false;
  private isAwaited = false;
  private silence: { readonly firstTicks: number; lastTicks: number; idleSamples: number } | undefined;

  constructor(
    private readonly channel: Duplex,
    private readonly readThread: () => ThreadState | undefined,
  ) {
    channel.on('error', () => undefined);
    channel.on('data', () => ([this.hasEchoed, this.isAwaited, this.silence] = [true, false, undefined]));
    this.sample();
  }

  /** Call it once a second. True when the process is found hung; the next verdict needs new evidence. */
  sample(): boolean {
    if (!this.isAwaited) {
      this.isAwaited = true;
      this.channel.write('.');
      return false;
    }
    const thread = this.hasEchoed ? this.readThread() : undefined;
    if (!thread) return false;
    const { state, cpuTicks } = thread;
    const silence = (this.silence ??= { firstTicks: cpuTicks, lastTicks: cpuTicks, idleSamples: 0 });
    silence.idleSamples = ['S', 'T'].includes(state) && cpuTicks === silence.lastTicks ? silence.idleSamples + 1 : 0;
    silence.lastTicks = cpuTicks;
    if (silence.idleSamples < IDLE_SAMPLES_MAX && cpuTicks - silence.firstTicks < BUSY_TICKS_MAX) return false;
    this.silence = undefined;
    return true;
  }
}

/** Undefined when the process has ended. */
export function mainThreadOf(pid: number): ThreadState | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return { state: fields[0] ?? '', cpuTicks: Number(fields[11]) + Number(fields[12]) };
  } catch {
    return undefined;
  }
}
