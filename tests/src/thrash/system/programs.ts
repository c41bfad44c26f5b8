import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, openSync, closeSync } from 'node:fs';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';

export interface RunOptions {
  readonly input?: Uint8Array;
  readonly interrupt?: { readonly signal: NodeJS.Signals; readonly afterMs: number };
}

export class Interrupted extends Error {
  constructor(readonly signal: NodeJS.Signals) {
    super(`interrupted by ${signal}`);
  }
}

export function programsOf(checkout: string): string {
  return join(checkout, 'node_modules/.bin');
}

/** Whether the checkout has `dmg pool scrub`. */
export function hasVerifier(checkout: string): boolean {
  return /^\s+scrub\b/m.test(execFileSync(join(programsOf(checkout), 'dmg'), ['pool', '--help'], { encoding: 'utf8' }));
}

/** Starts the client programs of the checkout under test, and ends those that are left. */
export class Programs {
  private readonly children = new Set<ChildProcess>();
  private readonly env: NodeJS.ProcessEnv;
  private isClosed = false;

  constructor(
    checkout: string,
    private readonly paths: { readonly runDir: string; readonly logDir: string; readonly controlConfig: string },
  ) {
    const PATH = `${programsOf(checkout)}:${process.env['PATH']}`;
    this.env = { ...process.env, PATH, NODE_OPTIONS: '', D_BUSY_POLL: '0', DAOS_AGENT_DRPC_DIR: paths.runDir };
  }

  /** Returns its output, or throws its error. A string is split at spaces. */
  async run(line: string | readonly string[], { input, interrupt }: RunOptions = {}): Promise<Buffer> {
    const [program = '', ...args] = typeof line === 'string' ? line.split(' ') : line;
    const words = program === 'dmg' ? ['-o', this.paths.controlConfig, ...args] : args;
    const child = this.track(() => spawn(program, words, { env: this.env, detached: true }));
    child.stdin.on('error', () => undefined).end(input);
    const timer = interrupt && setTimeout(() => child.kill(interrupt.signal), interrupt.afterMs);
    const [output, errors] = await Promise.all([buffer(child.stdout), text(child.stderr), once(child, 'close')]);
    clearTimeout(timer);
    if (child.exitCode === 0) return output;
    if (interrupt && child.killed) throw new Interrupted(interrupt.signal);
    const printed = output.includes(0) ? '' : output.toString('utf8', 0, 2000);
    throw new Error(`${[program, ...args].join(' ')} ended with ${child.exitCode ?? child.signalCode}: ${errors}${printed}`.trim());
  }

  /** Starts a program that prints a line when it serves, and ends with this process. */
  async serve(name: string, [program = '', ...args]: readonly string[], hasChannel = false): Promise<[ChildProcess, string]> {
    const log = openSync(join(this.paths.logDir, `${name}.out`), 'a');
    const stdio = ['pipe' as const, 'pipe' as const, log, ...(hasChannel ? ['ipc' as const] : [])];
    const env = { ...this.env, DAOS_PARENT_WATCH: '1' };
    const child = this.track(() => spawn(program, args, { env, stdio, detached: true, serialization: 'advanced' }));
    closeSync(log);
    return new Promise((resolve, reject) => {
      child.stdout?.on('data', (line: Buffer) => resolve([child, line.toString()]));
      child.on('error', reject).once('exit', (code) => reject(new Error(`${name} did not start (${code}): see ${name}.out`)));
    });
  }

  /** For the check of the logs, which finds crashes there. */
  logEnd(line: string): void {
    appendFileSync(join(this.paths.logDir, 'ended.log'), `${line}\n`);
  }

  close(): void {
    this.isClosed = true;
    this.killAll();
  }

  killAll(): void {
    for (const child of this.children) child.kill('SIGKILL');
  }

  private track<C extends ChildProcess>(start: () => C): C {
    if (this.isClosed) throw new Error('the run has ended');
    const child = start();
    this.children.add(child);
    return child.once('exit', (_, signal) => {
      this.children.delete(child);
      if (signal && !this.isClosed) this.logEnd(`${child.spawnargs.join(' ')} ended with ${signal}`);
    });
  }
}

export function isRunning(child: ChildProcess | undefined): child is ChildProcess {
  return child?.exitCode === null && child.signalCode === null;
}

/** For a process that may have ended meanwhile. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
