import { join } from 'node:path';

import { isDaosError } from '@daos/common';
import { formatBytes } from '@daos/control';
import { PortClaims, errorMessage, fileSystemSpaceSync } from '@daos/gurt';

import { ensureCertificates, renewAgedCertificates } from './access/certificates.js';
import { Relay } from './access/relay.js';
import { checkOwnership } from './account/ownership.js';
import { takeOver } from './account/takeover.js';
import { Administrator, ensureContainer } from './administrator.js';
import { LocalAgent } from './clients/agent.js';
import { installedProgram } from './clients/client_host.js';
import { Supervisor } from './clients/supervisor.js';
import type { DiskOptions } from './disks/assembly.js';
import { parseChangeRequest, refusal } from './disks/change_request.js';
import type { ServerHost } from './disks/disk_servers.js';
import { DiskSystem } from './disks/disk_system.js';
import { SystemFolder, checkFolderOptions, type FolderOptions, type ServerPlan } from './folder.js';
import { FolderLock, type LockHandler } from './folder_lock.js';
import { checkListen } from './network.js';
import { planDiskServers, planServers, portsOf, replanServers } from './plan.js';
import { ManagedProcess, childPids } from './process.js';
import { tierRatioOf } from './sizes.js';
import { CONTAINER_LABEL, POOL_LABEL } from './storage/defaults.js';
import { LocalStorage } from './storage/local_storage.js';

const READY_TIMEOUT_MS = 180_000;
/** More for each engine: they all start at once, and on a small machine one after another. */
const READY_TIMEOUT_PER_ENGINE_MS = 10_000;
/** A file system with less free space counts as full. */
const FREE_BYTES_MIN = 2 ** 20;
const RENEWAL_CHECK_MS = 24 * 3600 * 1000;

export { CONTAINER_LABEL, POOL_LABEL };

export interface LocalSystemOptions extends FolderOptions, DiskOptions {
  /** Bytes of the default pool, over all engines and tiers. An existing pool is grown to it; it cannot shrink. */
  readonly size?: bigint | undefined;
  /** Instead of `size`: the bytes of files that the default pool holds at least. */
  readonly capacity?: bigint | undefined;
  /** Starts without the engines whose storage is missing. Default: the start fails. */
  readonly degraded?: boolean | undefined;
  /** Records the account that runs the system, and takes its pools, files and keys over from an earlier one. */
  readonly takesOver?: boolean;
  readonly onRequest?: LockHandler;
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
  /** With `listen`, while the system runs. */
  relay: Relay | undefined;
  private lock: FolderLock | undefined;
  /** Held while the system runs: servers and engines that are started again find their ports free. */
  private readonly ports = new PortClaims();
  /** By number. A disk that has been missing since the start leaves a hole. */
  private servers: ManagedProcess[] = [];
  private serverCount = 0;
  private agent: LocalAgent | undefined;
  private supervisor: Supervisor | undefined;
  private renewal: NodeJS.Timeout | undefined;
  private admin: Administrator | undefined;
  private disks: DiskSystem | undefined;
  private isCancelled = false;

  constructor(private readonly options: LocalSystemOptions) {
    checkFolderOptions(options);
    this.folder = new SystemFolder(options.dir, options);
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
    this.supervisor = new Supervisor(this.options.onStep);
    if (this.options.listen !== undefined) checkListen(this.options.listen, this.folder.exists);
    if (this.options.takesOver ?? this.folder.ownCertificates) await checkOwnership(this.folder, this.options.disks);
    const socketDir = this.folder.prepare();
    this.reportFullDisk();
    this.lock = await FolderLock.take(socketDir, this.folder.dir, (request) => this.answer(request));
    try {
      this.disks = await DiskSystem.find(this.serverHost(socketDir), this.options);
      await this.disks?.open();
      await this.prepareCertificates();
      if (this.disks) return await this.startOnDisks(this.disks);
      const plan = await this.plan();
      const storage = new LocalStorage(this.folder, plan);
      const { needsFormat } = storage;
      const missing = needsFormat ? [] : storage.checkPresent(this.options.degraded === true);
      for (const dir of missing) this.options.onStep?.(`WARNING: starting without the engine of ${dir}, whose storage is missing`);
      if (needsFormat) await storage.beginFormat();
      await this.configure(plan, socketDir);
      await this.startServers(plan.flatMap(({ engines }) => engines).length - missing.length, needsFormat);
      await storage.markInUse();
      await this.whileRunning(this.servers, this.requireAdmin().checkDevices(this.options.onStep));
      await this.startAgent();
      await this.createDefaults(missing.length > 0);
      await this.startRelay();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Ends a start that is under way: it waits for nothing any more, stops what it has started, and rejects. */
  cancelStart(): void {
    this.isCancelled = true;
    void this.disks?.cancel();
    this.admin?.[Symbol.dispose]();
  }

  /** With disks: copies the credentials in the system's directory to them. */
  async keepFiles(): Promise<void> {
    await this.disks?.keepFiles();
  }

  /**
   * Resolves with a description when a server ends; with disks, when too few of them work. From this call on, an agent that dies is
   * restarted, and so are the servers of disks.
   */
  unexpectedExit(): Promise<string> {
    if (this.agent) this.supervisor?.watch(this.agent);
    return this.disks?.watch() ?? Promise.race(this.servers.map((server) => server.describeEnd()));
  }

  /** Orderly: agent first, then the servers, which stop their engines. True when all ended by themselves with 0. */
  async stop(): Promise<boolean> {
    await this.disks?.cancel();
    await this.supervisor?.close();
    const agentEnded = await stopOne(this.agent?.process);
    const serversEnded = await Promise.all(Array.from(this.servers, stopOne));
    await this.release();
    return agentEnded && serversEnded.every(Boolean);
  }

  /** SIGKILL for every process at once, as a power cut would. */
  async killAll(): Promise<void> {
    const closing = Promise.all([this.supervisor?.close(), this.disks?.cancel()]);
    const engines = this.enginePids();
    const processes = this.processes();
    for (const process of processes) process.kill('SIGKILL');
    for (const pid of engines) killPid(pid);
    await Promise.all([closing, ...processes.map((process) => process.exited)]);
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
  startServer(index: number): ManagedProcess {
    if (this.servers[index]?.isRunning) throw new Error(`server ${index} is already running`);
    const name = index === 0 ? 'daos_server' : `daos_server.${index}`;
    const command = this.program('server', 'daos_server', 'start', '-o', this.folder.serverConfig(index));
    this.servers[index] = ManagedProcess.start(name, command, {
      cwd: this.folder.dir,
      logFile: join(this.folder.logDir, `${name}.out`),
      env: this.options.serverEnv?.(index) ?? {},
    });
    return this.servers[index];
  }

  get agentPid(): number | undefined {
    return this.agent?.process.pid;
  }

  /** Pids of the engine processes, of one server or of all. */
  enginePids(server?: number): number[] {
    const servers = server === undefined ? this.servers : this.servers.slice(server, server + 1);
    return servers.flatMap(({ pid, isRunning }) => (isRunning ? childPids(pid) : []));
  }

  /** How a program of DAOS is started. */
  program(app: string, name: string, ...args: string[]): [string, ...string[]] {
    const { programsDir } = this.options;
    return programsDir === undefined ? installedProgram(app, name, ...args) : [join(programsDir, name), ...args];
  }

  /** The servers and the agent, without the servers of disks that are out of service. */
  processes(): ManagedProcess[] {
    const servers = this.servers.filter(({ isRunning }) => isRunning || !this.disks);
    return this.agent ? [...servers, this.agent.process] : servers;
  }

  private async answer(request: string): Promise<string> {
    const change = parseChangeRequest(request);
    if (change) return JSON.stringify(this.disks?.changes.handle(change) ?? refusal('the system is not running on disks'));
    return (await this.options.onRequest?.(request)) ?? '';
  }

  private serverHost(socketDir: string): ServerHost {
    const { folder, options, ports } = this;
    return {
      folder,
      onStep: (step) => options.onStep?.(step),
      start: (slot) => this.startServer(slot),
      kill: (slot) => this.killServer(slot),
      plan: (count, targets, chosen) => planDiskServers({ count, targets, chosen }, folder.readPlan(), options, ports, folder.isCopy),
      configure: (plan) => this.configure(plan, socketDir),
    };
  }

  private async startOnDisks(disks: DiskSystem): Promise<void> {
    await disks.startServers();
    await this.awaitRollback();
    await this.startAgent();
    await this.createDefaults(disks.isDegraded);
    await disks.markReady();
    await this.startRelay();
  }

  private async release(): Promise<void> {
    this.admin?.[Symbol.dispose]();
    this.admin = undefined;
    this.disks?.close();
    this.disks = undefined;
    await this.relay?.close();
    this.relay = undefined;
    await this.ports.release();
    clearInterval(this.renewal);
    this.lock?.release();
    this.lock = undefined;
    this.servers = [];
    this.agent = undefined;
  }

  private async startRelay(): Promise<void> {
    const { listen, onStep } = this.options;
    if (listen === undefined) return;
    this.relay = new Relay(listen, () => portsOf(this.folder.readPlan()), onStep);
    await this.relay.start();
  }

  private async prepareCertificates(): Promise<void> {
    const dir = this.folder.ownCertificates;
    if (dir === undefined) return;
    await ensureCertificates(dir);
    const renew = (): Promise<void> =>
      renewAgedCertificates(dir).catch((error: unknown) =>
        this.options.onStep?.(`WARNING: the certificates were not renewed: ${errorMessage(error)}`),
      );
    await renew();
    this.renewal = setInterval(() => void renew(), RENEWAL_CHECK_MS).unref();
  }

  private reportFullDisk(): void {
    const { logDir } = this.folder;
    if (!isDiskFull(logDir)) return;
    this.options.onStep?.(`WARNING: the file system of ${logDir} is full, so errors may not be logged: free up space or enlarge it`);
  }

  private plan(): Promise<ServerPlan[]> {
    const { folder, options, ports } = this;
    if (folder.exists) return replanServers(folder.readPlan(), options, folder.dir, ports, folder.isCopy);
    return planServers({ ...options, targets: options.targets ?? folder.storedTargets() }, ports);
  }

  private async configure(plan: readonly ServerPlan[], socketDir: string): Promise<void> {
    const { folder, options } = this;
    await folder.writeConfigs(plan, socketDir, options.engineEnv, options.size, options.restartsEngines);
    this.serverCount = plan.length;
    this.admin?.[Symbol.dispose]();
    this.admin = await Administrator.connect(folder.controlConfig);
    if (this.isCancelled) throw new Error('the start was cancelled');
  }

  private async startServers(engineCount: number, mayFormat: boolean): Promise<void> {
    const admin = this.requireAdmin();
    this.options.onStep?.(this.serverCount === 1 ? 'starting daos_server' : `starting ${this.serverCount} daos_server processes`);
    for (let index = 0; index < this.serverCount; index++) this.startServer(index);
    const deadline = (): number => Date.now() + READY_TIMEOUT_MS + engineCount * READY_TIMEOUT_PER_ENGINE_MS;
    if ((await this.whileRunning(this.servers, admin.needsFormat(deadline()))) && mayFormat) {
      this.options.onStep?.('formatting storage');
      await this.whileRunning(this.servers, admin.format());
    }
    this.options.onStep?.(`waiting for ${engineCount} engine(s) to join`);
    const rollback = admin.rollbackWait(this.options.onStep);
    const joined = rollback.retrying(() => admin.waitJoined(engineCount, deadline()));
    await this.whileRunning(this.servers, joined);
    await this.whileRunning(this.servers, this.awaitRollback(rollback));
  }

  private async awaitRollback(rollback = this.requireAdmin().rollbackWait(this.options.onStep)): Promise<void> {
    if (await rollback.retrying(() => this.requireAdmin().hasPool(POOL_LABEL))) await rollback.untilServed(POOL_LABEL);
  }

  private async startAgent(): Promise<void> {
    this.options.onStep?.('starting daos_agent');
    this.agent = new LocalAgent(this);
    await this.agent.untilReady();
  }

  private async createDefaults(isDegraded: boolean): Promise<void> {
    const admin = this.requireAdmin();
    if (this.options.takesOver) await takeOver({ ...admin.control, folder: this.folder, onStep: (step) => this.options.onStep?.(step) });
    const { size, capacity } = this.options;
    const tierBytes = capacity === undefined ? this.disks?.firstTierBytes : this.folder.tierBytesFor(capacity);
    if (!(await admin.hasPool(POOL_LABEL))) {
      this.options.onStep?.(`creating pool ${POOL_LABEL}`);
      const tierRatio = tierRatioOf(this.folder.readSizes());
      await admin.createPool(
        POOL_LABEL,
        size === undefined ? tierBytes && { tierBytes } : { totalBytes: size, tierRatio },
        this.disks ? 1 : undefined,
      );
    } else if (isDegraded) {
      if ((capacity ?? size) !== undefined) this.options.onStep?.(`WARNING: pool ${POOL_LABEL} is not resized while storage is missing`);
    } else if (tierBytes) {
      await this.growPool(tierBytes);
    } else if (size !== undefined) {
      this.options.onStep?.(`resizing pool ${POOL_LABEL} to ${formatBytes(size)}`);
      await admin.resizePool(POOL_LABEL, size).catch((error: unknown) => {
        // The usual command line must start the system, so that data can be deleted.
        if (!isDaosError(error, 'NOSPACE') || !isDiskFull(join(this.folder.engineStorage(0), '..'))) throw error;
        this.options.onStep?.(`WARNING: pool ${POOL_LABEL} was not resized, because the disk is full: ${error.detail}`);
      });
    }
    this.options.onStep?.(`opening pool ${POOL_LABEL}`);
    await this.disks?.preparePool();
    await this.createDefaultContainer();
  }

  protected createDefaultContainer(): Promise<void> {
    return ensureContainer(this.agentDir, POOL_LABEL, CONTAINER_LABEL);
  }

  /** A service has to start with its usual options, also after the pool was grown or the disk has filled. */
  private async growPool(tierBytes: readonly [bigint, bigint]): Promise<void> {
    try {
      if (!(await this.requireAdmin().growPool(POOL_LABEL, tierBytes)))
        this.options.onStep?.(`pool ${POOL_LABEL} is larger than --size, and cannot shrink`);
    } catch (error) {
      if (!isDaosError(error, 'NOSPACE')) throw error;
      this.options.onStep?.(`WARNING: pool ${POOL_LABEL} was not resized: ${error.detail}`);
    }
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
  return fileSystemSpaceSync(path).freeBytes < FREE_BYTES_MIN;
}

async function stopOne(process: ManagedProcess | undefined): Promise<boolean> {
  return process?.isRunning ? process.stop() : true;
}

function killPid(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has already ended.
  }
}
