import { fork, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import type { Figure } from '../measure/report.js';
import type { Workload } from './workloads.js';

const WORKER = fileURLToPath(new URL('worker.js', import.meta.url));
const LOCAL = 'apps/local/bin/daos_local.mjs';
const READY = 'DAOS system ready';
const READY_WITHIN_S = 180;

/** Throws unless a folder holds a checkout that was built. */
export function checkBuilt(checkout: string): void {
  if (existsSync(join(checkout, 'apps/local/dist/src/main.js'))) return;
  throw new Error(`${checkout} is not a built checkout: clone this repository there, and run "npm run build" in it`);
}

/** A system that runs the programs of a checkout. */
export class CheckoutSystem {
  private constructor(
    private readonly checkout: string,
    private readonly dir: string,
    private readonly local: ChildProcess,
  ) {}

  static start(checkout: string, dir: string, targets: number): Promise<CheckoutSystem> {
    const args = [join(checkout, LOCAL), 'start', '--dir', dir, '--targets', String(targets)];
    const local = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    return new Promise((resolve, reject) => {
      const late = setTimeout(() => {
        reject(new Error(`the system of ${checkout} was not ready within ${READY_WITHIN_S} s`));
        local.kill('SIGINT');
      }, READY_WITHIN_S * 1000).unref();
      let output = '';
      local.stdout.on('data', (chunk: Buffer) => {
        output += chunk.toString();
        if (!output.includes(READY)) return;
        clearTimeout(late);
        resolve(new CheckoutSystem(checkout, dir, local));
      });
      local.once('exit', () => reject(new Error(`the system of ${checkout} did not start`)));
    });
  }

  /** A new process with the checkout's library, ready for its first turn. */
  async newWorker({ name }: Workload): Promise<Worker> {
    const env = { ...process.env, DAOS_AGENT_DRPC_DIR: join(this.dir, 'run') };
    const worker = new Worker(fork(WORKER, [this.checkout, name], { env }));
    await worker.answer();
    return worker;
  }

  stop(): Promise<void> {
    return end(this.local, () => this.local.kill('SIGINT'));
  }
}

export class Worker {
  constructor(private readonly child: ChildProcess) {}

  turn(): Promise<Figure[]> {
    this.child.send('turn');
    return this.answer();
  }

  answer(): Promise<Figure[]> {
    const { child } = this;
    return new Promise((resolve, reject) => {
      const ended = (): void => reject(new Error('a benchmark worker exited unexpectedly'));
      child.once('exit', ended).once('message', (figures) => {
        child.off('exit', ended);
        resolve(figures as Figure[]);
      });
    });
  }

  close(): Promise<void> {
    return end(this.child, () => this.child.connected && this.child.disconnect());
  }
}

async function end(child: ChildProcess, ask: () => unknown): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, 'exit');
  ask();
  await ended;
}
