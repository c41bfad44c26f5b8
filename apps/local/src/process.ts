import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync, readSync, readdirSync } from 'node:fs';
import type { Duplex } from 'node:stream';

import { pollUntil } from '@daos/gurt';
import { HEARTBEAT_VARIABLE } from '@daos/gurt/internal';

import { Heartbeat, mainThreadOf } from './clients/heartbeat.js';

const READY_TIMEOUT_MS = 180_000;
const STOP_TIMEOUT_MS = 30_000;
const HEARTBEAT_FD = 3;
const POLL_MS = 20;
const TAIL_BYTES = 16 * 1024;

/** A child process of the local system, with its output in a log file. */
export class ManagedProcess {
  readonly pid: number;
  /** Resolves when the process has ended. */
  readonly exited: Promise<{ code: number | null; signal: NodeJS.Signals | null }>;
  /** The start of its standard output, with `readsOutput`. */
  output = '';
  /** With `hasHeartbeat`. */
  readonly heartbeat: Heartbeat | undefined;
  private running = true;
  private isTerminated = false;

  private constructor(
    readonly name: string,
    readonly logFile: string,
    private readonly child: ChildProcess,
  ) {
    child.on('error', () => undefined);
    if (child.pid === undefined) throw new Error(`${name} could not be started`);
    this.pid = child.pid;
    const channel = child.stdio[HEARTBEAT_FD] as Duplex | undefined;
    this.heartbeat = channel ? new Heartbeat(channel, () => mainThreadOf(this.pid)) : undefined;
    child.stdout?.on('data', (chunk: Buffer) => (this.output = (this.output + chunk.toString()).slice(0, TAIL_BYTES)));
    this.exited = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        this.running = false;
        channel?.destroy();
        resolve({ code, signal });
      });
    });
  }

  /**
   * Starts a Node program in a session of its own, so that Ctrl-C in the terminal reaches only the caller. It ends in order when
   * the caller is gone, however that ended.
   */
  static start(
    name: string,
    [command, ...args]: readonly [string, ...string[]],
    options: { cwd: string; logFile: string; env?: NodeJS.ProcessEnv; readsOutput?: boolean; hasHeartbeat?: boolean },
  ): ManagedProcess {
    const log = openSync(options.logFile, 'a');
    try {
      const child = spawn(command, args, {
        cwd: options.cwd,
        env: {
          ...process.env,
          DAOS_PARENT_WATCH: '1',
          ...(options.hasHeartbeat && { [HEARTBEAT_VARIABLE]: String(HEARTBEAT_FD) }),
          ...options.env,
        },
        stdio: ['pipe', options.readsOutput ? 'pipe' : log, log, options.hasHeartbeat ? 'pipe' : 'ignore'],
        detached: true,
      });
      child.stdin?.on('error', () => undefined);
      return new ManagedProcess(name, options.logFile, child);
    } finally {
      closeSync(log);
    }
  }

  get isRunning(): boolean {
    return this.running;
  }

  /** If it does not get ready, it is stopped, and the error has `failure` and the end of its log. */
  async untilReady(isReady: () => boolean, failure: string, signal?: AbortSignal): Promise<void> {
    await pollUntil(() => !this.running || signal?.aborted === true || isReady(), { everyMs: POLL_MS, timeoutMs: READY_TIMEOUT_MS });
    if (this.running && isReady()) return;
    const reason = this.running ? `no response from ${this.name}; see ${this.logFile}` : this.logTail(1);
    await this.stop();
    throw new Error(`${failure}: ${reason}`);
  }

  /** Resolves when the process has ended. */
  async describeEnd(): Promise<string> {
    const { code, signal } = await this.exited;
    return `${this.name} exited with ${signal ?? `code ${code}`}; see ${this.logFile}`;
  }

  kill(signal: NodeJS.Signals): void {
    if (this.running) this.child.kill(signal);
  }

  /** Asks it to end, also if it is stopped. */
  terminate(): void {
    // At a second signal, a mount discards its buffered writes.
    if (!this.isTerminated) this.kill('SIGTERM');
    this.isTerminated = true;
    this.kill('SIGCONT');
  }

  /** SIGTERM, then SIGKILL when the process has not ended after `timeoutMs`. True when it ended by itself with 0. */
  async stop(timeoutMs = STOP_TIMEOUT_MS): Promise<boolean> {
    if (!this.running) return false;
    this.terminate();
    const timer = setTimeout(() => this.kill('SIGKILL'), timeoutMs);
    const { code } = await this.exited;
    clearTimeout(timer);
    return code === 0;
  }

  /** Last lines of the log, for an error message. */
  logTail(lines = 5): string {
    try {
      return readTail(this.logFile).trimEnd().split('\n').slice(-lines).join('\n');
    } catch {
      return '';
    }
  }
}

function readTail(path: string): string {
  const [file, buffer] = [openSync(path, 'r'), Buffer.alloc(TAIL_BYTES)];
  try {
    return buffer.toString('utf8', 0, readSync(file, buffer, 0, TAIL_BYTES, Math.max(0, fstatSync(file).size - TAIL_BYTES)));
  } finally {
    closeSync(file);
  }
}

/** Pids of the direct children of a process, from /proc. */
export function childPids(parent: number): number[] {
  const pids: number[] = [];
  for (const entry of readdirSync('/proc')) {
    if (!/^\d+$/.test(entry)) continue;
    try {
      const stat = readFileSync(`/proc/${entry}/stat`, 'utf8');
      const afterName = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      if (Number(afterName[1]) === parent) pids.push(Number(entry));
    } catch {
      // The process ended while the list was read.
    }
  }
  return pids;
}
