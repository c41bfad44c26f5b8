import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { resolve } from 'node:path';

import { HostList, configNotices, loadConfig } from '@daos/control';
import { errorMessage, parseUnsigned } from '@daos/gurt';

import { CorePlan } from './affinity.js';
import {
  faultBadControlIface,
  faultBadControlPort,
  faultBadReplicas,
  faultBadTelemetryPort,
  faultBothFaultDomains,
  faultEvenReplicas,
  faultHotplugBoth,
  faultHugepagesDisabledCount,
  faultHugepagesRange,
  faultIfaceReplicaMismatch,
  faultInsufficient,
  faultMetadataNoPath,
  faultNoProvider,
  faultReserveZero,
} from './config_faults.js';
import { checkEnginesTogether } from './cross_engine.js';
import { completeEngine, withOtherDevices, type EngineConfig } from './engine_config.js';
import { FaultDomain } from './fault_domain.js';
import { SERVER_NO_EFFECT } from './no_effect.js';
import { refuseUnsupported } from './unsupported.js';
import { serverSchema, type ControlLogMask, type ServerFile, type TransportSection } from './schema.js';

const RESTART_DELAY_SECONDS_DEFAULT = 300;
const PORT_MAX = 65_535;

/** What the command line of `daos_server start` overrides. */
export interface ConfigOverrides {
  readonly port?: number;
  readonly targets?: number;
  readonly helpers?: number;
  readonly firstCore?: number;
  /** Of the first tier of the only engine. */
  readonly scmMount?: string;
  readonly group?: string;
  readonly socketDir?: string;
  readonly insecure?: boolean;
  readonly modules?: string;
  readonly faultPath?: string;
}

/** How many replicas of the system database should vote. */
export interface VoterTarget {
  readonly count: number;
  /** `mirror_services`: two servers both vote. */
  readonly mirrors: boolean;
}

/** The completed and validated configuration of one server. */
export interface ServerConfig {
  /** The file it came from. */
  readonly path: string;
  readonly systemName: string;
  readonly port: number;
  /** Address that the control port listens on. */
  readonly listenHost: string;
  /** Empty when the control port is not bound to an interface. */
  readonly controlInterface: string;
  /** `host:port` of every management service replica; with `voterTarget`, of the servers to ask first. */
  readonly replicas: readonly string[];
  /** `mgmt_svc_voters`: the replicas follow the members. */
  readonly voterTarget: VoterTarget | undefined;
  readonly transport: TransportSection;
  readonly socketDir: string;
  /** Port of the metrics' HTTP endpoint; 0: there is none. */
  readonly telemetryPort: number;
  readonly logFile: string;
  /** Of `daos_server_helper`. */
  readonly helperLogFile: string;
  /** Sends collected logs away; empty: rsync does. */
  readonly fileTransferExec: string;
  readonly logMask: ControlLogMask;
  readonly logJson: boolean;
  readonly faultDomain: FaultDomain;
  readonly clientEnv: readonly string[];
  readonly coreDumpFilter: number;
  /** All storage of the system is on one file system, whose free space limits the pools. */
  readonly isSingleFileSystem: boolean;
  readonly autoRestart: boolean;
  readonly autoRestartMinDelayMs: number;
  readonly engines: readonly EngineConfig[];
  /** Told to the administrator at start. */
  readonly notices: readonly string[];
  /** One for each key of the file that has no effect. */
  readonly noEffectNotices: readonly string[];
}

/** Reads, completes and validates `daos_server.yml`. Throws `ConfigError` (file, line, key) or a fault. */
export function loadServerConfig(path: string, overrides: ConfigOverrides = {}): ServerConfig {
  const file = override(loadConfig<ServerFile>(path, serverSchema), overrides);
  return completeConfig(resolve(path), file);
}

function override(file: ServerFile, by: ConfigOverrides): ServerFile {
  if (by.scmMount !== undefined && file.engines.length > 1) {
    throw new Error(
      `--storage names one directory, but there are ${file.engines.length} engines: set scm_mount of each in the configuration`,
    );
  }
  const transport = by.insecure ? { ...file.transport_config, allow_insecure: true } : file.transport_config;
  return {
    ...file,
    port: by.port ?? file.port,
    name: by.group ?? file.name,
    socket_dir: by.socketDir ?? file.socket_dir,
    fault_path: by.faultPath ?? file.fault_path,
    transport_config: transport,
    engines: file.engines.map((engine) => ({
      ...engine,
      targets: by.targets ?? engine.targets,
      nr_xs_helpers: by.helpers ?? engine.nr_xs_helpers,
      ...(by.firstCore !== undefined && { first_core: by.firstCore }),
      storage: engine.storage.map((tier, index) => (index === 0 && by.scmMount !== undefined ? { ...tier, scm_mount: by.scmMount } : tier)),
      modules: by.modules ?? engine.modules,
    })),
  };
}

/** The validation order is DAOS's, so that the same file gives the same first complaint. */
export function completeConfig(path: string, file: ServerFile): ServerConfig {
  const notices: string[] = [];
  const hosts = replicaHosts(file, notices);
  if (file.port <= 0 || file.port > PORT_MAX) throw faultBadControlPort();
  const replicas = completeReplicas(hosts, file.port);
  if (file.control_metadata?.device && !file.control_metadata.path) throw faultMetadataNoPath();
  if (file.system_ram_reserved !== undefined && file.system_ram_reserved <= 0) throw faultReserveZero();
  if (file.enable_hotplug !== undefined && file.disable_hotplug !== undefined) throw faultHotplugBoth();
  if (file.engines.length === 0) throw faultInsufficient('no engines configured');
  if (file.transport_config.secure_fabric && file.transport_config.allow_insecure) {
    throw faultInsufficient('secure_fabric needs certificates, and allow_insecure turns them off');
  }
  const voterTarget = file.mgmt_svc_voters === undefined ? undefined : { count: file.mgmt_svc_voters, mirrors: file.mirror_services };
  if (replicas.length === 0) throw faultBadReplicas('it is empty');
  if (!voterTarget && !(file.mirror_services && replicas.length === 2)) checkReplicaCount(replicas, notices);
  const [provider] = [file.provider, ...file.engines.map((engine) => engine.provider)].filter(Boolean);
  if (provider === undefined) throw faultNoProvider();
  if (file.telemetry_port < 0 || file.telemetry_port > PORT_MAX) throw faultBadTelemetryPort();
  const engines = file.engines.map((section, index) => completeEngine(file, section, index));
  checkEnginesTogether(engines);
  checkHugepages(file);
  if (file.fault_path !== '' && file.fault_cb !== '') throw faultBothFaultDomains();
  refuseUnsupported(file);
  for (const engine of engines) {
    if (engine.logFile === '') {
      notices.push(`engine ${engine.index} has no log_file; its log goes to the console`);
    }
  }
  const cores = new CorePlan((text) => notices.push(text));
  return {
    path,
    systemName: file.name,
    port: file.port,
    listenHost: listenHost(file.control_iface, replicas),
    controlInterface: file.control_iface,
    replicas,
    voterTarget,
    transport: file.transport_config,
    socketDir: file.socket_dir,
    telemetryPort: file.telemetry_port,
    logFile: file.control_log_file,
    helperLogFile: file.helper_log_file ?? '',
    fileTransferExec: file.support_config?.file_transfer_exec ?? '',
    logMask: file.control_log_mask,
    logJson: file.control_log_json,
    faultDomain: faultDomain(file),
    clientEnv: file.client_env_vars,
    coreDumpFilter: file.core_dump_filter,
    isSingleFileSystem: file.single_file_system,
    autoRestart: !file.disable_engine_auto_restart,
    autoRestartMinDelayMs: (file.engine_auto_restart_min_delay || RESTART_DELAY_SECONDS_DEFAULT) * 1000,
    engines: engines.map((engine) => ({ ...withOtherDevices(engine, engines), affinity: cores.assign(engine) })),
    notices,
    noEffectNotices: [
      ...configNotices(path, file, SERVER_NO_EFFECT),
      ...engines.flatMap((engine) => engine.notices.map((notice) => `${path}: ${notice}`)),
    ],
  };
}

function replicaHosts(file: ServerFile, notices: string[]): readonly string[] {
  if (file.access_points && file.mgmt_svc_replicas) {
    throw faultInsufficient('access_points is deprecated; please use mgmt_svc_replicas instead (both are set)');
  }
  if (file.access_points) notices.push('access_points is deprecated; please use mgmt_svc_replicas instead');
  return file.mgmt_svc_replicas ?? file.access_points ?? [];
}

/** `node[1-3]` means three hosts here as it does for dmg. */
function spelledOut(entry: string): readonly string[] {
  if (!entry.includes('[')) return [entry];
  try {
    return HostList.parse(entry).names();
  } catch (error) {
    throw faultBadReplicas(errorMessage(error));
  }
}

function completeReplicas(hosts: readonly string[], port: number): string[] {
  const completed = hosts.flatMap(spelledOut).map((entry) => {
    const [host = '', portText, ...more] = entry.trim().split(':');
    if (host === '' || more.length > 0) throw faultBadReplicas(`"${entry}" is not host or host:port`);
    if (portText === undefined) return `${host}:${port}`;
    if (parseUnsigned(portText, 1, PORT_MAX) === undefined) {
      throw faultBadControlPort();
    }
    return `${host}:${portText}`;
  });
  if (new Set(completed).size !== completed.length) throw faultBadReplicas('duplicate MS replica addresses');
  return completed;
}

function checkReplicaCount(replicas: readonly string[], notices: string[]): void {
  if (replicas.length % 2 === 0) throw faultEvenReplicas();
  if (replicas.length > 1) return;
  notices.push('Configuration includes only one MS replica. This provides no redundancy in the event of a MS replica failure.');
}

function checkHugepages({ nr_hugepages: count = 0, disable_hugepages: isDisabled }: ServerFile): void {
  if (count < 0 || count > 0x7fffffff) throw faultHugepagesRange(count);
  if (isDisabled && count > 0) throw faultHugepagesDisabledCount();
}

function faultDomain(file: ServerFile): FaultDomain {
  return file.fault_path === '' ? FaultDomain.ofHost() : FaultDomain.parse(file.fault_path);
}

/**
 * Without `control_iface`, a system whose only replica is this host's loopback address listens there alone: nothing
 * else could reach it anyhow, and an insecure default is not offered to the network.
 */
export function listenHost(controlInterface: string, replicas: readonly string[]): string {
  const hosts = replicas.map((replica) => replica.split(':')[0] ?? '');
  if (controlInterface === '') return hosts.every(isLoopback) ? '127.0.0.1' : '0.0.0.0';
  const addresses = (networkInterfaces()[controlInterface] ?? []).filter((address) => address.family === 'IPv4');
  if (addresses.length === 0) {
    throw faultBadControlIface(controlInterface, 'no such network interface, or it has no IPv4 address');
  }
  const lowest = addresses.map((address) => address.address).sort(compareIpv4)[0] ?? '';
  const own = new Set(Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((address) => address.address)));
  const local = hosts.find((host) => isIPv4(host) && own.has(host));
  if (local !== undefined && local !== lowest) throw faultIfaceReplicaMismatch(lowest, local);
  return lowest;
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host.startsWith('127.');
}

function compareIpv4(a: string, b: string): number {
  const number = (text: string) => text.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  return number(a) - number(b);
}
