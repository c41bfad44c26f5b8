import { spawn } from 'node:child_process';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { programScript } from '@daos/common';

import { CONTAINER_LABEL, LocalSystem, POOL_LABEL } from './local_system.js';
import { compareTrees, treeSize, type TreeSize } from './tree.js';

const MB = 1e6;
/** Two are lost, and two hold the replicas then. */
const ENGINES_MIN = 4;
const COPIES_LABEL = 'copies';
const POLL_MS = 1000;
const RESTORED_MS_MAX = 300_000;

/**
 * The main job as one program: copies a folder into a new system, kills every process with SIGKILL, starts the
 * system again, copies the folder out and compares. Returns the exit code: 0 only when both trees are equal.
 *
 * With several engines it keeps a replica more of everything, and loses engines for good: after each, the pool restores its replicas by itself.
 */
export async function runDemo(source: string, options: { keep?: boolean; engines?: number }): Promise<number> {
  const { engines = 1 } = options;
  if (engines !== 1 && engines < ENGINES_MIN) throw new Error(`a system that loses two engines needs ${ENGINES_MIN}, not ${engines}`);
  const folder = resolve(source);
  if (!(await stat(folder).catch(() => undefined))?.isDirectory())
    throw new Error(`${source} is not a directory; name a directory to copy`);
  const work = await mkdtemp(join(tmpdir(), 'daos-demo-'));
  const demo = new Demo(folder, work, engines);
  const onSignal = () => demo.interrupt();
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal);
  try {
    return await demo.run();
  } finally {
    await demo.cleanUp(options.keep === true);
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal);
  }
}

class Demo {
  private readonly controller = new AbortController();
  private system: LocalSystem | undefined;

  constructor(
    private readonly source: string,
    private readonly work: string,
    private readonly engines: number,
  ) {}

  interrupt(): void {
    this.controller.abort(new Error('interrupted'));
    this.system?.cancelStart();
  }

  async run(): Promise<number> {
    const size = await treeSize(this.source);
    say(
      `Source: ${this.source}: ${size.files} files, ${size.folders} directories, ${size.symlinks} symlinks, ${(size.bytes / MB).toFixed(1)} MB`,
    );
    const outside = join(this.work, 'out');
    if (this.engines > 1) return this.loseEngines(size, outside);
    const inside = `daos://${POOL_LABEL}/${CONTAINER_LABEL}/${basename(this.source)}`;

    await this.startSystem('Starting a DAOS system');
    await this.copy('Copied in ', size, this.source, inside);
    say('Killing every process with SIGKILL');
    await this.system?.killAll();
    await this.startSystem('Starting it again on the same storage');
    await this.copy('Copied out', size, inside, outside);
    return this.compare(outside, size);
  }

  private async loseEngines(size: TreeSize, outside: string): Promise<number> {
    const inside = `daos://${POOL_LABEL}/${COPIES_LABEL}/${basename(this.source)}`;
    await this.startSystem(`Starting a DAOS system of ${this.engines} engines`);
    await this.daos(['container', 'create', POOL_LABEL, COPIES_LABEL, '--type=POSIX', '--properties=rd_fac:1,rd_lvl:rank']);
    await this.copy('Copied in, everything twice', size, this.source, inside);
    for (const rank of [1, 2]) {
      const killed = Date.now();
      await this.dmg(['system', 'stop', `--ranks=${rank}`, '--force']);
      say(`Killed engine ${rank} permanently`);
      await this.waitRestored();
      say(`All replicas were rebuilt in ${seconds(killed)} s`);
    }
    await this.copy('Copied out', size, inside, outside);
    return this.compare(outside, size);
  }

  /** The pool misses the engine after some 20 s, and excludes it when no other has followed for 10 s. */
  private async waitRestored(): Promise<void> {
    const deadline = Date.now() + RESTORED_MS_MAX;
    for (;;) {
      const text = await this.dmg(['pool', 'query', '--health-only', '--watch', POOL_LABEL]);
      if (!text.includes('Dead ranks') && text.includes('Rebuild done')) return;
      if (Date.now() > deadline) throw new Error(`replicas are not restored:\n${text}`);
      await pause(POLL_MS, undefined, { signal: this.controller.signal });
    }
  }

  async cleanUp(keep: boolean): Promise<void> {
    await this.system?.stop();
    if (keep) say(`Kept ${this.work}`);
    else await rm(this.work, { recursive: true, force: true });
  }

  private async startSystem(title: string): Promise<void> {
    this.controller.signal.throwIfAborted();
    const started = Date.now();
    this.system ??= new LocalSystem({ dir: join(this.work, 'system'), engines: this.engines });
    await this.system.start();
    say(`${title}: ready in ${seconds(started)} s`);
  }

  private async copy(title: string, size: TreeSize, from: string, to: string): Promise<void> {
    const started = Date.now();
    await this.daos(['filesystem', 'copy', '--src', from, '--dst', to]);
    const elapsed = (Date.now() - started) / 1000;
    say(`${title}: ${size.files} files, ${size.bytes} bytes in ${elapsed.toFixed(2)} s = ${(size.bytes / MB / elapsed).toFixed(1)} MB/s`);
  }

  private async compare(outside: string, size: TreeSize): Promise<number> {
    this.controller.signal.throwIfAborted();
    const copied = join(outside, basename(this.source));
    const result = (await stat(copied).catch(() => undefined)) ? copied : outside;
    const differences = await compareTrees(this.source, result);
    for (const difference of differences) say(difference);
    say(
      differences.length === 0 ? `EQUAL: names, modes, symlinks and contents of all ${size.files} files` : 'DIFFERENT: see the lines above',
    );
    return differences.length === 0 ? 0 : 1;
  }

  private async daos(args: string[]): Promise<void> {
    await this.command('daos', args);
  }

  private dmg(args: string[]): Promise<string> {
    return this.command('dmg', ['-o', this.system?.controlConfig ?? '', ...args]);
  }

  /** Runs a command; its progress bar goes to the terminal. Resolves with its output. */
  private command(program: string, args: string[]): Promise<string> {
    return new Promise((done, fail) => {
      const child = spawn(process.execPath, [programScript(program, program), ...args], {
        stdio: ['ignore', 'pipe', process.stderr.isTTY ? 'inherit' : 'pipe'],
        env: { ...process.env, DAOS_AGENT_DRPC_DIR: this.system?.agentDir ?? '' },
        signal: this.controller.signal,
      });
      const output: Buffer[] = [];
      child.stdout?.on('data', (chunk: Buffer) => output.push(chunk));
      child.stderr?.on('data', (chunk: Buffer) => output.push(chunk));
      child.once('error', fail);
      child.once('exit', (code) => {
        if (code === 0) done(Buffer.concat(output).toString());
        else fail(new Error(`${program} ${args.join(' ')} exited with code ${code}:\n${Buffer.concat(output).toString()}`));
      });
    });
  }
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function seconds(since: number): string {
  return ((Date.now() - since) / 1000).toFixed(1);
}
