import { spawn, spawnSync, type ChildProcess, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

import type { Credentials } from '@daos/s3/testing';

import { WORKSPACE } from '../commands.js';
import { S3Endpoint } from '../s3.js';
import { isRunning, programsOf, sendSignal } from '../thrash/system/programs.js';

/** `daos_local status --json`, and its exit status. */
export interface LocalStatus {
  readonly code: number | null;
  readonly state: string;
  readonly disks: readonly { path: string; state: string; free_bytes: number | null; total_bytes: number | null }[];
  readonly failures_tolerated: number;
  readonly next: string | null;
}

export interface Daemon {
  readonly name: string;
  readonly pid: number;
}

/** `daos_local start` in a process of its own, as a service manager runs it. Its output goes to `log/daos_local.out`. */
export class LocalService {
  private child: ChildProcess | undefined;

  constructor(
    readonly dir: string,
    private readonly checkout = WORKSPACE,
  ) {}

  get isRunning(): boolean {
    return isRunning(this.child);
  }

  get key(): Credentials {
    return { id: this.s3Variable('ACCESS_KEY_ID'), secret: this.s3Variable('SECRET_ACCESS_KEY') };
  }

  s3(key = this.key): S3Endpoint {
    return new S3Endpoint(this.s3Variable('ENDPOINT_URL'), key);
  }

  /** Resolves when the system is ready. */
  start(args: readonly string[]): Promise<void> {
    mkdirSync(join(this.dir, 'log'), { recursive: true });
    const child = (this.child = this.spawn('start', args));
    let output = '';
    return new Promise((resolve, reject) => {
      const onData = (chunk: Buffer | string): void => {
        appendFileSync(join(this.dir, 'log/daos_local.out'), chunk);
        if ((output += String(chunk)).includes('DAOS system ready')) resolve();
      };
      for (const stream of [child.stdout, child.stderr]) stream.on('data', onData);
      child.once('close', (code, signal) => {
        onData(`daos_local start ended with ${code ?? signal}\n`);
        reject(new Error(output));
      });
    });
  }

  async status(): Promise<LocalStatus> {
    const child = this.spawn('status', ['--json']);
    const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
    if (output === '') throw new Error(`daos_local status ended with ${child.exitCode}: ${errors}`);
    return { ...(JSON.parse(output) as LocalStatus), code: child.exitCode };
  }

  /** It and its descendants, as the kernel knows them. */
  processes(): Daemon[] {
    if (!isRunning(this.child)) return [];
    const table = spawnSync('ps', ['-eww', '-o', 'pid=,ppid=,args='], { encoding: 'utf8' }).stdout;
    const all = [...table.matchAll(/^ *(\d+) +(\d+) .*?\b(daos_[a-z3]+|dfuse)\b/gm)].map(([, pid, parent, name = '']) => ({
      name,
      pid: Number(pid),
      parent: Number(parent),
    }));
    const found = all.filter(({ pid }) => pid === this.child?.pid);
    for (const { pid } of found) found.push(...all.filter(({ parent }) => parent === pid));
    return found;
  }

  async stop(): Promise<void> {
    if (this.child?.kill('SIGTERM')) await once(this.child, 'close');
  }

  /** SIGKILL for all processes at once. */
  async kill(): Promise<void> {
    if (!isRunning(this.child)) return;
    // A stopped process starts no other, which the second listing could miss.
    for (const signal of ['SIGSTOP', 'SIGKILL'] as const) for (const { pid } of this.processes()) sendSignal(pid, signal);
    await once(this.child, 'close');
  }

  private spawn(verb: string, args: readonly string[]): ChildProcessWithoutNullStreams {
    const env = { ...process.env, NODE_OPTIONS: '', D_BUSY_POLL: '0' };
    const command = [join(programsOf(this.checkout), 'daos_local'), verb, '--dir', this.dir, ...args];
    return spawn('setpriv', ['--pdeathsig', 'TERM', ...command], { env, detached: true });
  }

  private s3Variable(name: string): string {
    return new RegExp(`AWS_${name}='?([^'\\s]+)`).exec(readFileSync(join(this.dir, 's3.env'), 'utf8'))?.[1] ?? '';
  }
}
