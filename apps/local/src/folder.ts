import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readlinkSync, rmSync, statSync, symlinkSync, unlinkSync, lstatSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

import { PROVIDERS, SOCKET_PROVIDER, providerNamed } from '@daos/common/internal';
import { syncFolder } from '@daos/gurt';
import { stringify } from 'yaml';

import { diskEngineSettings, diskServerSettings, diskTierBytes, storageOf } from './disks/layout.js';
import { slotsOf } from './disks/membership.js';
import { isSame } from './disks/paths.js';
import { hasDisks, readRecord } from './disks/record.js';
import { LOOPBACK } from './network.js';
import { SIZES_DEFAULT, planSizes, tierBytesFor, type TierBytes, type TierSizes } from './sizes.js';
import { readState, writeState } from './state_file.js';
import { damagedConfig, readStoredServer } from './stored_config.js';

/** The kernel's limit for a Unix socket's path, less the longest socket name that lives below the run folder. */
const RUN_PATH_BYTES_MAX = 107 - '/s9/daos_engine_4194304.sock'.length;
const SHORT_RUN_DIR_RE = /\/daos-[0-9a-f]{12}$/;
const TARGETS_MAX = 64;
const ENGINES_MAX = 16;
/** Each holds a replica of the management service; more than nine would make every change slower and nothing safer. */
const SERVERS_MAX = 9;

export interface FolderOptions {
  readonly dir: string;
  readonly targets?: number | undefined;
  /** Without `targets`, a new system gets as many as suit this host's cores. Default: two on any host. */
  readonly targetsByCores?: boolean | undefined;
  /** Engines of each server. */
  readonly engines?: number | undefined;
  /** Processes of daos_server, each with a replica of the management service. */
  readonly servers?: number | undefined;
  readonly port?: number | undefined;
  readonly fabricPort?: number | undefined;
  /** The fabric provider for this start. Default: `ofi+tcp`. */
  readonly provider?: string | undefined;
  /** The data tier of each engine, as in `daos_server.yml`. Default: one directory. */
  readonly dataTier?: ((engine: number) => object) | undefined;
  /** What `daos_server cert generate` has made: everybody, engines and clients too, shows certificates. Default: nobody does. */
  readonly certificates?: string | undefined;
  /** The control plane uses certificates that the system generates for itself. Default: if an earlier start has, or with `listen`. */
  readonly secure?: boolean | undefined;
  /** An address or interface of this host, at which other hosts reach the system with TLS. Default: loopback only. */
  readonly listen?: string | undefined;
  /** Pools can outgrow the storage sizes of the configuration, as far as the disk has room. */
  readonly growsWithDisk?: boolean | undefined;
  /** False: an engine that has crashed stays down. Default: its server restarts it. */
  readonly restartsEngines?: boolean | undefined;
  /** Variables that engines get beside those of the configuration, such as `SWIM_SUSPECT_TIMEOUT`. */
  readonly engineEnv?: Readonly<Record<string, string>> | undefined;
}

export interface EnginePlan {
  readonly targets: number;
  readonly fabricPort: number;
}

export interface ServerPlan {
  /** Control port. */
  readonly port: number;
  readonly engines: readonly EnginePlan[];
}

/** Paths of a local system, all below one folder. */
export class SystemFolder {
  readonly dir: string;

  constructor(
    dir: string,
    private readonly options: Pick<FolderOptions, 'certificates' | 'secure' | 'listen' | 'growsWithDisk' | 'provider' | 'dataTier'> = {},
  ) {
    this.dir = resolve(dir);
  }

  /** The directory of the certificates that the system generates for itself, if it uses them. */
  get ownCertificates(): string | undefined {
    const dir = join(this.dir, 'certs');
    const { certificates, listen, secure = listen !== undefined || existsSync(dir) } = this.options;
    return secure && certificates === undefined ? dir : undefined;
  }
  /** For a shell to source. */
  get env(): string {
    return join(this.dir, 'env');
  }
  get s3Env(): string {
    return join(this.dir, 's3.env');
  }
  /** Configuration of one server: `daos_server.yml`, `daos_server.1.yml`, ... */
  serverConfig(index: number): string {
    return join(this.dir, index === 0 ? 'daos_server.yml' : `daos_server.${index}.yml`);
  }
  get agentConfig(): string {
    return join(this.dir, 'daos_agent.yml');
  }
  get controlConfig(): string {
    return join(this.dir, 'daos_control.yml');
  }
  /** Sockets. A link to a short path when the folder's own is too long for a socket. */
  get runDir(): string {
    return join(this.dir, 'run');
  }
  get logDir(): string {
    return join(this.dir, 'log');
  }
  serverLog(index: number): string {
    return join(this.logDir, `daos_server${index === 0 ? '' : `.${index}`}.log`);
  }
  engineLog(engine: number): string {
    return join(this.logDir, `daos_engine.${engine}.log`);
  }
  engineStorage(engine: number): string {
    const disks = readRecord(this.dir);
    return disks ? storageOf(disks, engine) : join(this.dir, 'storage', `engine${engine}`);
  }
  get exists(): boolean {
    return existsSync(this.serverConfig(0));
  }

  /** Whether the configuration was written for another directory that still exists. */
  get isCopy(): boolean {
    if (!this.exists) return false;
    if (hasDisks(this.dir)) {
      const { dir } = readRecord(this.dir) ?? this;
      return existsSync(dir) && !isSame(dir, this.dir);
    }
    const [{ scm_mount: mount }] = readStoredServer(this.serverConfig(0)).engines[0].storage;
    if (mount === undefined || !existsSync(mount)) return false;
    const [original, own] = [statSync(resolve(mount, '../../..')), statSync(this.dir)];
    return original.dev !== own.dev || original.ino !== own.ino;
  }

  /** Makes the folder and its parts. Returns the path to use for sockets. */
  prepare(): string {
    for (const dir of [this.dir, this.logDir]) mkdirSync(dir, { recursive: true, mode: 0o755 });
    return this.prepareRunDir();
  }

  private prepareRunDir(): string {
    if (Buffer.byteLength(this.runDir) <= RUN_PATH_BYTES_MAX) {
      // In a copy, such a link leads to the sockets of the original.
      const isLink = lstatSync(this.runDir, { throwIfNoEntry: false })?.isSymbolicLink();
      if (isLink && SHORT_RUN_DIR_RE.test(readlinkSync(this.runDir)) && (!existsSync(this.runDir) || this.isCopy)) unlinkSync(this.runDir);
      mkdirSync(this.runDir, { recursive: true, mode: 0o755 });
      return this.runDir;
    }
    const short = join(tmpdir(), `daos-${createHash('sha256').update(this.dir).digest('hex').slice(0, 12)}`);
    mkdirSync(short, { recursive: true, mode: 0o755 });
    if (lstatSync(short).uid !== process.geteuid?.()) throw new Error(`${short} belongs to another user: remove it, or set TMPDIR`);
    rmSync(this.runDir, { recursive: true, force: true });
    symlinkSync(short, this.runDir);
    return short;
  }

  /** Ports and target counts that the servers' configurations hold. */
  readPlan(): ServerPlan[] {
    if (hasDisks(this.dir)) return [...(readRecord(this.dir)?.servers ?? [])];
    if (!this.exists) return [];
    const { mgmt_svc_replicas: servers } = readStoredServer(this.serverConfig(0));
    return servers.map((_, index) => {
      const { port, engines } = readStoredServer(this.serverConfig(index));
      return { port, engines: engines.map((engine) => ({ targets: engine.targets, fabricPort: engine.fabric_iface_port })) };
    });
  }

  /** Of storage that has outlived its configuration. The default may be another by now, since it depends on the cores. */
  storedTargets(): number | undefined {
    const targets = /^targets: (\d+)$/m.exec(readState(join(this.engineStorage(0), 'scm', 'superblock')))?.[1];
    return targets === undefined ? undefined : Number(targets);
  }

  serverAddress(index: number): string {
    return `${LOOPBACK.address}:${this.readPlan()[index]?.port}`;
  }

  /** The tiers of each rank, for a default pool that holds `capacity` bytes of files. */
  tierBytesFor(capacity: bigint): TierBytes {
    const disks = readRecord(this.dir);
    return disks ? diskTierBytes(capacity, disks.membership) : tierBytesFor(capacity, this.readPlan());
  }

  /** Writes the configuration files. Storage sizes are chosen once and kept by later calls, unless a default pool of `poolBytes` needs more. */
  async writeConfigs(
    servers: readonly ServerPlan[],
    socketDir: string,
    engineEnv: Readonly<Record<string, string>> = {},
    poolBytes?: bigint,
    restartsEngines = true,
  ): Promise<void> {
    const engineCount = servers.reduce((sum, server) => sum + server.engines.length, 0);
    this.checkStorageOf(engineCount);
    const isOnDisks = hasDisks(this.dir);
    // The storage may be a mount point or a link.
    const holder = existsSync(join(this.dir, 'storage')) ? join(this.dir, 'storage') : this.dir;
    const sizes = isOnDisks ? SIZES_DEFAULT : planSizes(holder, engineCount, this.exists ? this.readSizes() : undefined, poolBytes);
    const { address } = LOOPBACK;
    const hosts = servers.length === 1 ? [address] : servers.map((server) => `${address}:${server.port}`);
    const [{ port } = { port: 0 }] = servers;
    const record = readRecord(this.dir);
    // Agents get the ports of free slots too, because the next disk will use one.
    const inUse = record ? slotsOf(record.membership).flatMap((slot) => hosts[slot] ?? []) : hosts;
    // The first server's file comes last: a system exists from then on, with the files of all its servers.
    for (const [index, server] of [...servers.entries()].reverse()) {
      await writeConfig(
        this.serverConfig(index),
        this.serverFile(index, server, {
          replicas: inUse,
          socketDir,
          sizes,
          engineEnv,
          restartsEngines,
        }),
      );
    }
    await this.writeAgentConfig(hosts, port, socketDir);
    await writeConfig(this.controlConfig, { name: 'daos_server', port, transport_config: this.transport('admin'), hostlist: inUse });
    await syncFolder(dirname(this.dir));
  }

  writeAgentConfig(hosts: readonly string[], port: number, socketDir: string): Promise<void> {
    return writeConfig(this.agentConfig, {
      name: 'daos_server',
      port,
      transport_config: this.transport('agent'),
      access_points: hosts,
      runtime_dir: socketDir,
      log_file: join(this.logDir, 'daos_agent.log'),
    });
  }

  /** Without this check, a start after the loss of the configuration would leave out engines that hold data. */
  private checkStorageOf(engineCount: number): void {
    const storage = join(this.dir, 'storage');
    const stored = existsSync(storage) ? readdirSync(storage).filter((name) => /^engine\d+$/.test(name)).length : 0;
    if (stored <= engineCount) return;
    throw damagedConfig(this.serverConfig(0), `does not list all ${stored} engines whose storage is in ${storage}`);
  }

  private transport(component: 'server' | 'agent' | 'admin'): object {
    const { certificates, listen } = this.options;
    const dir = certificates ?? this.ownCertificates;
    if (dir === undefined) return INSECURE;
    const files = { ca_cert: join(dir, 'daosCA.crt'), cert: join(dir, `${component}.crt`), key: join(dir, `${component}.key`) };
    return component === 'server'
      ? { ...files, client_cert_dir: join(dir, 'clients'), secure_fabric: (certificates ?? listen) !== undefined }
      : files;
  }

  private serverFile(index: number, plan: ServerPlan, { replicas, socketDir, sizes, engineEnv, restartsEngines }: SystemSettings): object {
    const isOnDisks = hasDisks(this.dir);
    return {
      name: 'daos_server',
      mgmt_svc_replicas: replicas,
      port: plan.port,
      transport_config: this.transport('server'),
      provider: this.options.provider ?? SOCKET_PROVIDER,
      ...(isOnDisks ? diskServerSettings(index) : this.options.growsWithDisk && { single_file_system: true }),
      socket_dir: index === 0 ? socketDir : join(socketDir, `s${index}`),
      control_log_file: this.serverLog(index),
      ...(!restartsEngines && { disable_engine_auto_restart: true }),
      engines: plan.engines.map((engine, engineIndex) => {
        const number = index * plan.engines.length + engineIndex;
        const storage = this.engineStorage(number);
        return {
          targets: engine.targets,
          nr_xs_helpers: 0,
          fabric_iface: LOOPBACK.iface,
          fabric_iface_port: engine.fabricPort,
          log_file: this.engineLog(number),
          env_vars: Object.entries(engineEnv).map(([name, value]) => `${name}=${value}`),
          storage: [
            { class: 'file', scm_mount: join(storage, 'scm'), scm_size: sizes.scmGib },
            this.options.dataTier?.(number) ?? { class: 'file', bdev_list: [join(storage, 'data')], bdev_size: sizes.dataGib },
          ],
          ...(isOnDisks && diskEngineSettings(storage)),
        };
      }),
    };
  }

  readSizes(): TierSizes {
    const [metadata, data] = readStoredServer(this.serverConfig(0)).engines[0].storage;
    return { scmGib: metadata.scm_size, dataGib: data.bdev_size };
  }
}

function writeConfig(path: string, config: object): Promise<void> {
  return writeState(path, HEADER + stringify(config), 0o644);
}

/** What the configurations of all servers have in common. */
interface SystemSettings {
  readonly restartsEngines: boolean;
  readonly replicas: readonly string[];
  readonly socketDir: string;
  readonly sizes: TierSizes;
  readonly engineEnv: Readonly<Record<string, string>>;
}

/** Everything listens on the loopback address only. */
const INSECURE = { allow_insecure: true };
const HEADER = '# Written by the local system; ports may change when they are taken at the next start.\n';

/** A whole number from the command line within bounds; the error names the option. */
export function checkCount(option: string, value: number | undefined, max: number): void {
  if (value !== undefined && !(Number.isInteger(value) && value >= 1 && value <= max)) {
    throw new Error(`${option} must be an integer from 1 to ${max}`);
  }
}

export function checkFolderOptions(options: FolderOptions): void {
  checkCount('--targets', options.targets, TARGETS_MAX);
  checkCount('--engines', options.engines, ENGINES_MAX);
  checkCount('--servers', options.servers, SERVERS_MAX);
  if ((options.servers ?? 1) % 2 === 0) throw new Error('--servers must be odd: an even number of replicas adds no fault tolerance');
  if (options.secure === false && options.listen !== undefined) throw new Error('--listen needs certificates: omit --insecure');
  if (providerNamed(options.provider ?? SOCKET_PROVIDER) === undefined)
    throw new Error(`--provider must be one of ${PROVIDERS.join(', ')}`);
  checkCount('--port', options.port, 65_535);
  checkCount('--fabric-port', options.fabricPort, 65_535);
}
