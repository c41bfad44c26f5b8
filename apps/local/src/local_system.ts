import { existsSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';

import { isDaosError, programScript } from '@daos/common';
import { formatBytes } from '@daos/control';
import { PortClaims, pollUntil } from '@daos/gurt';

import { Administrator, ensureContainer } from './administrator.js';
import { EngineWatch } from './engine_watch.js';
import { FolderLock } from './folder_lock.js';
import { SystemFolder, checkFolderOptions, type FolderOptions } from './folder.js';
import { planServers, replanServers } from './plan.js';
import { ManagedProcess, childPids } from './process.js';
import { tierRatioOf } from './sizes.js';

const READY_TIMEOUT_MS = 180_000;
/** More for each engine: they all start at once, and on a small machine one after another. */
const READY_TIMEOUT_PER_ENGINE_MS = 10_000;
/** A file system with less free space counts as full. */
const FREE_BYTES_MIN = 2 ** 20;
const STOP_TIMEOUT_MS = 30_000;
/** An agent that has ended sooner so often in a row would do so again. */
const AGENT_LIFE_MIN_MS = 5_000;
const AGENT_SOON_ENDS_MAX = 3;

export const POOL_LABEL = 'tank';
export const CONTAINER_LABEL = 'home';

export interface LocalSystemOptions extends FolderOptions {
  /** Bytes of the default pool, over all engines and tiers. An existing pool is grown to it; it cannot shrink. */
  readonly size?: bigint | undefined;
  /** Told about every step, for progress lines. */
  readonly onStep?: (step: string) => void;
  /** Environment of one server's process beside this one's; of it, its engines get `NODE_OPTIONS`. */
  readonly serverEnv?: (server: number) => NodeJS.ProcessEnv;
  /** Folder with the programs of a release (`usr/bin`). Default: those of this installation. */
  readonly programsDir?: string;
}

/**
 * A DAOS system on this host in one folder: daos_server (one, or several that stand for hosts), their engines and one
 * daos_agent, as real processes.
 *
 * 1. `start` takes the folder's lock, writes the configuration (first time) or reads it, starts servers and agent,
 *    formats storage (first time), waits until every engine has joined, and creates the pool and container.
 * 2. `stop` ends agent, engines and servers in order; `killAll` ends all of them with SIGKILL. `killServer`,
 *    `stopServer` and `startServer` do as much to one server.
 * 3. A later `start` on the same folder finds all data again.
 */
export class LocalSystem {
  readonly folder: SystemFolder;
  private lock: FolderLock | undefined;
  /** Held while the system runs: servers and engines that are started again find their ports free. */
  private readonly ports = new PortClaims();
  private servers: ManagedProcess[] = [];
  private serverCount = 0;
  private agent: ManagedProcess | undefined;
  private admin: Administrator | undefined;
  private isCancelled = false;
  private isStopping = false;

  constructor(private readonly options: LocalSystemOptions) {
    checkFolderOptions(options);
    this.folder = new SystemFolder(options.dir, options.certificates);
  }

  get controlConfig(): string {
    return this.folder.controlConfig;
  }

  /** Folder of the agent's socket (`DAOS_AGENT_DRPC_DIR`). */
  get agentDir(): string {
    return this.folder.runDir;
  }

  async start(): Promise<void> {
    this.isCancelled = false;
    this.isStopping = false;
    const socketDir = this.folder.prepare();
    this.reportFullDisk();
    this.lock = await FolderLock.take(socketDir, this.folder.dir);
    try {
      const engineCount = await this.configure(socketDir);
      await this.startServers(engineCount);
      await this.startAgent();
      await this.createDefaults();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Ends a start that is under way: it waits for nothing any more, stops what it has started, and rejects. */
  cancelStart(): void {
    this.isCancelled = true;
    this.admin?.[Symbol.dispose]();
  }

  /**
   * Resolves with a description when a process of the system ends that was not asked to. An agent is started again: it holds nothing, and
   * clients find the new one. It is told when it keeps ending.
   */
  unexpectedExit(): Promise<string> {
    return Promise.race([...this.servers.map(describeEnd), this.keepAgent()]);
  }

  /** Orderly: agent first, then the servers, which stop their engines. True when all ended by themselves with 0. */
  async stop(): Promise<boolean> {
    this.isStopping = true;
    const agentEnded = await stopOne(this.agent);
    const serversEnded = await Promise.all(this.servers.map(stopOne));
    await this.release();
    return agentEnded && serversEnded.every(Boolean);
  }

  /** SIGKILL for every process at once, as a power cut would. */
  async killAll(): Promise<void> {
    this.isStopping = true;
    const engines = this.enginePids();
    const processes = this.processes();
    for (const process of processes) process.kill('SIGKILL');
    for (const pid of engines) killPid(pid);
    await Promise.all(processes.map((process) => process.exited));
    await this.release();
  }

  /** SIGKILL for one server and its engines, as the loss of a host would. */
  async killServer(index: number): Promise<void> {
    const server = this.servers[index];
    if (!server) throw new Error(`there is no server ${index}`);
    const engines = childPids(server.pid);
    server.kill('SIGKILL');
    for (const pid of engines) killPid(pid);
    await server.exited;
  }

  /** Ends one server in order, with its engines. True when it ended by itself with 0. */
  stopServer(index: number): Promise<boolean> {
    return stopOne(this.servers[index]);
  }

  /** Starts the process of one server; returns at once. */
  startServer(index: number): void {
    if (this.servers[index]?.isRunning) throw new Error(`server ${index} is already running`);
    const name = index === 0 ? 'daos_server' : `daos_server.${index}`;
    const command = this.program('server', 'daos_server', 'start', '-o', this.folder.serverConfig(index));
    this.servers[index] = ManagedProcess.start(name, command, {
      cwd: this.folder.dir,
      logFile: join(this.folder.logDir, `${name}.out`),
      env: this.options.serverEnv?.(index) ?? {},
    });
  }

  get agentPid(): number | undefined {
    return this.agent?.pid;
  }

  /** Pids of the engine processes, of one server or of all. */
  enginePids(server?: number): number[] {
    const servers = server === undefined ? this.servers : this.servers.slice(server, server + 1);
    return servers.flatMap(({ pid, isRunning }) => (isRunning ? childPids(pid) : []));
  }

  /** How a program of DAOS is started. */
  program(app: string, name: string, ...args: string[]): [string, ...string[]] {
    const { programsDir } = this.options;
    return programsDir === undefined ? [process.execPath, programScript(app, name), ...args] : [join(programsDir, name), ...args];
  }

  private processes(): ManagedProcess[] {
    return this.agent ? [...this.servers, this.agent] : [...this.servers];
  }

  private async release(): Promise<void> {
    this.admin?.[Symbol.dispose]();
    this.admin = undefined;
    await this.ports.release();
    await this.lock?.release();
    this.lock = undefined;
    this.servers = [];
    this.agent = undefined;
  }

  private reportFullDisk(): void {
    const { logDir } = this.folder;
    if (!isDiskFull(logDir)) return;
    this.options.onStep?.(`WARNING: the file system of ${logDir} is full, so errors may not be logged: free up space or enlarge it`);
  }

  /** Returns the number of engines. */
  private async configure(socketDir: string): Promise<number> {
    const { folder, options, ports } = this;
    const plan = folder.exists
      ? await replanServers(folder.readPlan(), options, folder.dir, ports, folder.isCopy)
      : await planServers(options, ports);
    await folder.writeConfigs(plan, socketDir, options.engineEnv, options.size, options.restartsEngines);
    this.serverCount = plan.length;
    this.admin = await Administrator.connect(folder.controlConfig);
    if (this.isCancelled) throw new Error('the start was cancelled');
    return plan.reduce((sum, server) => sum + server.engines.length, 0);
  }

  private async startServers(engineCount: number): Promise<void> {
    const admin = this.requireAdmin();
    this.options.onStep?.(this.serverCount === 1 ? 'starting daos_server' : `starting ${this.serverCount} daos_server processes`);
    const engines = new EngineWatch(Array.from({ length: this.serverCount }, (_, index) => this.folder.serverLog(index)));
    for (let index = 0; index < this.serverCount; index++) this.startServer(index);
    const deadline = (): number => Date.now() + READY_TIMEOUT_MS + engineCount * READY_TIMEOUT_PER_ENGINE_MS;
    if (await this.whileRunning(this.servers, admin.needsFormat(deadline(), engines))) {
      this.options.onStep?.('formatting storage');
      await this.whileRunning(this.servers, admin.format());
    }
    this.options.onStep?.(`waiting for ${engineCount} engine(s) to join`);
    const rollback = admin.rollbackWait(this.options.onStep);
    const joined = rollback.retrying(() => admin.waitJoined(engineCount, deadline(), engines));
    await this.whileRunning(this.servers, joined);
    const hasPool = await rollback.retrying(() => admin.hasPool(POOL_LABEL));
    if (hasPool) await this.whileRunning(this.servers, rollback.untilServed(POOL_LABEL));
  }

  private async startAgent(): Promise<void> {
    this.options.onStep?.('starting daos_agent');
    const socket = join(this.folder.runDir, 'daos_agent.sock');
    // One that a killed agent left would look like the new one's.
    rmSync(socket, { force: true });
    this.agent = ManagedProcess.start('daos_agent', this.program('agent', 'daos_agent', '-o', this.folder.agentConfig), {
      cwd: this.folder.dir,
      logFile: join(this.folder.logDir, 'daos_agent.out'),
    });
    await this.whileRunning([this.agent], waitForPath(socket));
  }

  private async keepAgent(): Promise<string> {
    for (let soonEnds = 0; ;) {
      const { agent } = this;
      const startedMs = performance.now();
      const end = agent && (await describeEnd(agent));
      if (end === undefined || this.isStopping) return new Promise(() => undefined);
      soonEnds = performance.now() - startedMs < AGENT_LIFE_MIN_MS ? soonEnds + 1 : 0;
      if (soonEnds > AGENT_SOON_ENDS_MAX) return end;
      this.options.onStep?.(end);
      try {
        await this.startAgent();
      } catch (error) {
        return (error as Error).message;
      }
    }
  }

  private async createDefaults(): Promise<void> {
    const admin = this.requireAdmin();
    const { size } = this.options;
    if (!(await admin.hasPool(POOL_LABEL))) {
      this.options.onStep?.(`creating pool ${POOL_LABEL}`);
      const tierRatio = tierRatioOf(this.folder.readSizes());
      await admin.createPool(POOL_LABEL, size === undefined ? undefined : { totalBytes: size, tierRatio });
    } else if (size !== undefined) {
      this.options.onStep?.(`resizing pool ${POOL_LABEL} to ${formatBytes(size)}`);
      await admin.resizePool(POOL_LABEL, size).catch((error: unknown) => {
        // The usual command line must start the system, so that data can be deleted.
        if (!isDaosError(error, 'NOSPACE') || !isDiskFull(join(this.folder.dir, 'storage'))) throw error;
        this.options.onStep?.(`WARNING: pool ${POOL_LABEL} was not resized, because the disk is full: ${error.detail}`);
      });
    }
    this.options.onStep?.(`opening pool ${POOL_LABEL}`);
    await ensureContainer(this.agentDir, POOL_LABEL, CONTAINER_LABEL);
  }

  private requireAdmin(): Administrator {
    if (!this.admin) throw new Error('the system is not configured');
    return this.admin;
  }

  /** Awaits `work`, or fails with the end of a process's log when one dies first. */
  private async whileRunning<T>(processes: readonly ManagedProcess[], work: Promise<T>): Promise<T> {
    const died = processes.map((process) =>
      process.exited.then(({ code, signal }) => {
        throw new Error(`${process.name} exited with ${signal ?? `code ${code}`}:\n${process.logTail()}`);
      }),
    );
    return Promise.race([work, ...died]);
  }
}

function isDiskFull(path: string): boolean {
  const { bavail, bsize } = statfsSync(path);
  return bavail * bsize < FREE_BYTES_MIN;
}

async function describeEnd({ name, logFile, exited }: ManagedProcess): Promise<string> {
  const { code, signal } = await exited;
  return `${name} exited with ${signal ?? `code ${code}`}; see ${logFile}`;
}

async function stopOne(process: ManagedProcess | undefined): Promise<boolean> {
  return process?.isRunning ? process.stop(STOP_TIMEOUT_MS) : true;
}

async function waitForPath(path: string): Promise<void> {
  const exists = await pollUntil(() => existsSync(path), { everyMs: 20, timeoutMs: READY_TIMEOUT_MS });
  if (!exists) throw new Error(`${path} did not appear within ${READY_TIMEOUT_MS / 1000} s`);
}

function killPid(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has already ended.
  }
}
