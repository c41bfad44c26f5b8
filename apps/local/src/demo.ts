import { spawn } from 'node:child_process';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';

import { programScript } from '@daos/common';
import { ControlClient, loadControlConfig } from '@daos/control';

import { CONTAINER_LABEL, LocalSystem, POOL_LABEL } from './local_system.js';
import { timeRecovery } from './recovery_times.js';
import { compareTrees, treeSize, type TreeSize } from './tree.js';

const MB = 1e6;
const ENGINES_LOST = 2;
/** Two hold the replicas in the end. */
const ENGINES_MIN = ENGINES_LOST + 2;
const COPIES_LABEL = 'copies';

/**
 * The main job as one program: copies a folder into a new system, kills every process with SIGKILL, starts the
 * system again, copies the folder out and compares. Returns the exit code: 0 only when both trees are equal.
 *
 * With several engines it keeps a replica more of everything, and loses engines for good: after each, the pool restores its replicas by itself.
 */
export async function runDemo(source: string, options: { keep?: boolean; engines?: number; provider?: string }): Promise<number> {
  const { engines = 1 } = options;
  if (engines !== 1 && engines < ENGINES_MIN) throw new Error(`a system that loses two engines needs ${ENGINES_MIN}, not ${engines}`);
  const folder = resolve(source);
  if (!(await stat(folder).catch(() => undefined))?.isDirectory())
    throw new Error(`${source} is not a directory; name a directory to copy`);
  const work = await mkdtemp(join(tmpdir(), 'daos-demo-'));
  const demo = new Demo(folder, work, engines, options.provider);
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
    private readonly provider: string | undefined,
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
    for (let lost = 0; lost < ENGINES_LOST; lost++) await this.loseEngine();
    await this.copy('Copied out', size, inside, outside);
    return this.compare(outside, size);
  }

  private async loseEngine(): Promise<void> {
    const { signal } = this.controller;
    const pid = this.system?.enginePids().at(-1);
    if (!this.system || pid === undefined) throw new Error('no engine is running; use --keep and see the logs');
    const kill = (): void => {
      process.kill(pid, 'SIGKILL');
      say(`Killed an engine (process ${pid}) with SIGKILL; it does not return`);
    };
    using client = new ControlClient(await loadControlConfig(this.system.controlConfig), { signal });
    const { detectionMs, waitingMs, copyingMs } = await timeRecovery(client, POOL_LABEL, kill, signal);
    say(
      `All replicas were rebuilt: detection ${seconds(detectionMs)} s, waiting for its return ${seconds(waitingMs)} s, ` +
        `copying ${seconds(copyingMs)} s`,
    );
  }

  async cleanUp(keep: boolean): Promise<void> {
    await this.system?.stop();
    if (keep) say(`Kept ${this.work}`);
    else await rm(this.work, { recursive: true, force: true });
  }

  private async startSystem(title: string): Promise<void> {
    this.controller.signal.throwIfAborted();
    const started = Date.now();
    this.system ??= new LocalSystem({
      dir: join(this.work, 'system'),
      secure: true,
      provider: this.provider,
      engines: this.engines,
      restartsEngines: this.engines === 1,
    });
    await this.system.start();
    say(`${title}: ready in ${seconds(Date.now() - started)} s`);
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

  /** Runs `daos`; its progress bar goes to the terminal. */
  private daos(args: string[]): Promise<void> {
    return new Promise((done, fail) => {
      const child = spawn(process.execPath, [programScript('daos', 'daos'), ...args], {
        stdio: ['ignore', 'pipe', process.stderr.isTTY ? 'inherit' : 'pipe'],
        env: { ...process.env, DAOS_AGENT_DRPC_DIR: this.system?.agentDir ?? '' },
        signal: this.controller.signal,
      });
      const output: Buffer[] = [];
      child.stdout?.on('data', (chunk: Buffer) => output.push(chunk));
      child.stderr?.on('data', (chunk: Buffer) => output.push(chunk));
      child.once('error', fail);
      child.once('exit', (code) => {
        if (code === 0) done();
        else fail(new Error(`daos ${args.join(' ')} exited with code ${code}:\n${Buffer.concat(output).toString()}`));
      });
    });
  }
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}
