import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

import type { Round } from '../measure/in_turns.js';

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
