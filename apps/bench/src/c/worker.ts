import { execFile, spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import type { Round } from '../measure/in_turns.js';

const WORKSPACE = fileURLToPath(new URL('../../../../..', import.meta.url));
const run = promisify(execFile);

export interface Workload {
  readonly isWrite: boolean;
  readonly bytes: number;
  /** Calls in flight; 1 stands for blocking calls. */
  readonly depth: number;
}

export interface CpuRound extends Round {
  /** Of the client's processes, without the engine. */
  readonly cpuSeconds: number;
}

/** Compiles worker.c in a directory, with an SDK or else one that is built there, and returns the program. */
export async function compileWorker(directory: string, givenSdk: string | undefined): Promise<string> {
  const [program, sdk] = [join(directory, 'worker'), givenSdk ?? join(directory, 'sdk')];
  if (givenSdk === undefined) await run(process.execPath, [join(WORKSPACE, 'scripts/sdk.mjs'), '--built', '--to', sdk]);
  const libraries = [`-L${sdk}/lib64`, `-Wl,-rpath,${sdk}/lib64`, '-ldfs', '-ldaos', '-lgurt'];
  await run('cc', ['-O2', `-I${sdk}/include`, join(WORKSPACE, 'apps/bench/src/c/worker.c'), '-o', program, ...libraries]);
  return program;
}

/** A running worker.c, with its bridge. */
export class CWorker {
  firstCallSeconds = 0;
  private bridge = 0;
  private readonly lines: AsyncIterator<string, undefined>;
  private readonly exited: Promise<unknown>;

  private constructor(private readonly child: ChildProcessByStdio<Writable, Readable, null>) {
    this.lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    this.exited = once(child, 'close');
    // The end of its output reports its failure.
    child.stdin.on('error', () => undefined);
  }

  static async start(program: string, args: readonly string[], agentDir: string): Promise<CWorker> {
    const env = { ...process.env, DAOS_AGENT_DRPC_DIR: agentDir };
    const worker = new CWorker(spawn(program, args, { env, stdio: ['pipe', 'pipe', 'inherit'] }));
    [worker.bridge = 0, worker.firstCallSeconds = 0] = await worker.numbers();
    return worker;
  }

  async round({ isWrite, bytes, depth }: Workload, ms: number): Promise<CpuRound> {
    this.child.stdin.write(`${Number(isWrite)} ${bytes} ${depth} ${ms}\n`);
    const [operations = 0, seconds = 0, cpuSeconds = 0] = await this.numbers();
    return { operations, seconds, cpuSeconds };
  }

  /** Anonymous resident memory: neither the code that all bridges share, nor the memory shared with the application. */
  bridgePrivateBytes(): number {
    return Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${this.bridge}/status`, 'utf8'))?.[1]) * 1024;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.child.stdin.end();
    await this.exited;
  }

  private async numbers(): Promise<number[]> {
    const { value } = await this.lines.next();
    if (value === undefined) throw new Error('the C program has failed');
    return value.split(' ').map(Number);
  }
}
