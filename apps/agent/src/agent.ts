import type { KeyObject } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';

import { DaosError, isDaosError, isUuid } from '@daos/common';
import { Fault, poolEvict, type ControlClient, type ControlLog } from '@daos/control';
import { DrpcModule, DrpcServer, MgmtMethod, SecAgentMethod, type DrpcHandler } from '@daos/drpc';
import { Reloading, errorMessage } from '@daos/gurt';
import type { PeerCredentials } from '@daos/native';
import { encodeMessage, unaryMethod } from '@daos/proto';
import { SystemCleanupReq, SystemCleanupResp } from '@daos/proto/mgmt/system';
import { GetCredResp } from '@daos/proto/security/auth';
import { ClientTelemetryReq, ClientTelemetryResp, GetAttachInfoReq, GetAttachInfoResp, PoolMonitorReq } from '@daos/proto/mgmt/svc';

import { AttachInfoCache, attachStatus } from './attach_info.js';
import type { AgentConfig } from './config.js';
import { Credentials, loadSigningKey } from './credentials.js';
import { FabricChooser, scanFabric } from './fabric.js';
import { watchReplicas } from './replica_watch.js';
import { HandleMonitor } from './handle_monitor.js';
import type { ClientTelemetry } from './telemetry/client_telemetry.js';
import { removeMemoryDir } from './telemetry/memory_dir.js';
import { keepsMetrics } from './telemetry/process_filter.js';

export const SOCKET_NAME = 'daos_agent.sock';
/** Every user of the host may ask. */
const SOCKET_MODE = 0o666;
const RUNTIME_DIR_MODE = 0o755;
/** An engine that is started again may answer within this time. */
const EVICT_TIMEOUT_MS = 60_000;
/** The agent ends within this time even when the servers do not answer. */
const STOP_EVICT_TIMEOUT_MS = 3_000;
const SYSTEM_CLEANUP = unaryMethod('/mgmt.MgmtSvc/SystemCleanup', SystemCleanupReq, SystemCleanupResp);
const CLEANUP_TIMEOUT_MS = 60_000;
const EMPTY = new Uint8Array(0);

/** Serves the clients of one host: tells them who they are and where the engines are. */
export class Agent {
  private server: DrpcServer | undefined;
  private evictTimeoutMs = EVICT_TIMEOUT_MS;
  private readonly stopping = new AbortController();
  private readonly monitor: HandleMonitor;
  private telemetry: Promise<ClientTelemetry | undefined> | undefined;

  private constructor(
    private readonly config: AgentConfig,
    private readonly log: ControlLog,
    private readonly control: ControlClient,
    private readonly credentials: Credentials,
    private readonly attachInfo: AttachInfoCache,
    private readonly fabric: FabricChooser,
  ) {
    this.monitor = new HandleMonitor((pool, handles) => this.evict(pool, handles), log);
  }

  /**
   * Listens at `<runtime_dir>/daos_agent.sock`. Throws a `Fault` for the signing key or a socket in use, an error of
   * one line for a folder or path that cannot be used.
   */
  static start(config: AgentConfig, log: ControlLog, control: ControlClient): Agent {
    const { transport_config: transport } = config;
    const loadKey = (): KeyObject => loadSigningKey(transport.key);
    const key = transport.allow_insecure ? undefined : new Reloading([transport.key], loadKey, (text) => log.error(text));
    const cacheOptions = { disabled: isCacheDisabled(config), expirationMinutes: config.cache_expiration };
    const attachInfo = new AttachInfoCache(control, cacheOptions, (error) => log.debug(`cannot refresh the attach info: ${textOf(error)}`));
    const fabric = new FabricChooser(() => scanFabric(config));
    const agent = new Agent(config, log, control, new Credentials(config.credential_config, key), attachInfo, fabric);
    agent.listen();
    agent.telemetry = startTelemetry(config, log);
    if (config.enable_evict_on_start) void agent.cleanUpMachine();
    void watchReplicas(control, log, agent.stopping.signal);
    return agent;
  }

  get socketPath(): string {
    return join(this.config.runtime_dir, SOCKET_NAME);
  }

  /** Settles when Prometheus is served, too, where that is wanted and possible. */
  async ready(): Promise<void> {
    await this.telemetry;
  }

  /** Forgets everything cached. */
  refresh(): void {
    this.attachInfo.refresh();
    this.credentials.refresh();
  }

  /** Closes every pool handle that a process of this host holds. */
  async evictAll(): Promise<void> {
    await this.monitor.evictAll();
  }

  /** Answers what was asked, closes handles that would be left (unless the configuration says no), removes the socket. */
  async stop(): Promise<void> {
    this.stopping.abort();
    await this.server?.close();
    await (await this.telemetry)?.stop();
    this.evictTimeoutMs = STOP_EVICT_TIMEOUT_MS;
    if (!this.config.disable_auto_evict) await this.monitor.evictAll();
    this.monitor.stop();
    this.control.close();
  }

  private listen(): void {
    mkdirSync(this.config.runtime_dir, { recursive: true, mode: RUNTIME_DIR_MODE });
    try {
      this.server = DrpcServer.listen(this.socketPath, { mode: SOCKET_MODE });
    } catch (error) {
      if (!(error instanceof DaosError) || error.der !== 'BUSY') throw error;
      throw new Fault({
        domain: 'drpc',
        code: 6,
        description: `Configured dRPC socket file '${this.socketPath}' is already in use.`,
        resolution: 'stop the other daos_agent, or give this one another runtime_dir',
      });
    }
    this.server.register(DrpcModule.SEC_AGENT, (method, _body, peer) => this.security(method, peer));
    this.server.register(DrpcModule.MGMT, (method, body, peer) => this.management(method, body, peer));
  }

  private async security(method: number, peer: PeerCredentials): Promise<Uint8Array> {
    if (method !== SecAgentMethod.REQUEST_CREDS) throw new DaosError('NOSYS', `security method ${method}`);
    try {
      return await this.credentials.respond(peer);
    } catch (error) {
      if (!(error instanceof DaosError)) throw error;
      this.log.error(`no credential for user ${peer.uid}: ${error.message}`);
      return encodeMessage(GetCredResp, { status: error.status, cred: undefined });
    }
  }

  private readonly management: DrpcHandler = (method, body, peer) => {
    switch (method) {
      case MgmtMethod.GET_ATTACH_INFO:
        return this.attach(decode(GetAttachInfoReq, body), peer);
      case MgmtMethod.NOTIFY_POOL_CONNECT: {
        const { poolUUID, poolHandleUUID } = decodeNotice(body);
        this.monitor.connected(peer.pid, poolUUID, poolHandleUUID);
        return EMPTY;
      }
      case MgmtMethod.NOTIFY_POOL_DISCONNECT: {
        const { poolUUID, poolHandleUUID } = decodeNotice(body);
        this.monitor.disconnected(peer.pid, poolUUID, poolHandleUUID);
        return EMPTY;
      }
      case MgmtMethod.NOTIFY_EXIT:
        return this.monitor.exited(peer.pid).then(() => EMPTY);
      case MgmtMethod.SETUP_CLIENT_TELEM:
        return this.setUpTelemetry(decode(ClientTelemetryReq, body), peer);
      default:
        throw new DaosError('NOSYS', `management method ${method}`);
    }
  };

  /** Tells a client's thread, numbered by `shmKey`, where to keep its metrics. */
  private async setUpTelemetry({ shmKey, jobid }: ClientTelemetryReq, peer: PeerCredentials): Promise<Uint8Array> {
    const agentUid = process.getuid?.() ?? 0;
    try {
      const telemetry = await this.telemetry;
      if (!telemetry) throw new DaosError('NOSYS', 'telemetry_port is not configured');
      return encodeMessage(ClientTelemetryResp, { status: 0, agentUid, path: telemetry.register(peer, shmKey, jobid) });
    } catch (error) {
      this.log.debug(`cannot set up metrics for process ${peer.pid}: ${textOf(error)}`);
      const { status } = isDaosError(error) ? error : new DaosError('MISC');
      return encodeMessage(ClientTelemetryResp, { status, agentUid, path: '' });
    }
  }

  private async attach(request: GetAttachInfoReq, peer: PeerCredentials): Promise<Uint8Array> {
    try {
      return encodeMessage(GetAttachInfoResp, await this.attachFor(request, peer));
    } catch (error) {
      const status = attachStatus(error);
      this.log.error(`GetAttachInfo failed: ${textOf(error)}`);
      if (!status) throw error;
      return encodeMessage(GetAttachInfoResp, GetAttachInfoResp.fromPartial({ status: status.status }));
    }
  }

  private async attachFor(request: GetAttachInfoReq, { pid }: PeerCredentials): Promise<GetAttachInfoResp> {
    if (request.sys !== '' && request.sys !== this.config.name) {
      throw new DaosError('INVAL', `system "${request.sys}" was requested, but this agent serves "${this.config.name}"`);
    }
    const info = await this.attachInfo.get();
    const hint = info.clientNetHint;
    if (!hint) return info;
    const envVars = hint.envVars.map(this.located);
    if (keepsMetrics(this.config, pid)) envVars.push('D_CLIENT_METRICS_ENABLE=1');
    const device = this.fabric.choose(hint.netDevClass, 0, { iface: request.interface, domain: request.domain });
    return {
      ...info,
      clientNetHint: { ...hint, envVars, interface: device?.iface ?? '', domain: device?.domain ?? '' },
      numaFabricInterfaces: this.interfaces(hint.provider),
    };
  }

  /** Certificates of clients that the server names without a folder lie beside the agent's. */
  private readonly located = (pair: string): string => {
    const [name, file = ''] = pair.split('=', 2);
    return name?.startsWith('D_TLS_') && !isAbsolute(file) ? `${name}=${resolve(dirname(this.config.transport_config.cert), file)}` : pair;
  };

  private interfaces(provider: string): GetAttachInfoResp['numaFabricInterfaces'] {
    const byNode = new Map<number, { numaNode: number; interface: string; domain: string; provider: string }[]>();
    for (const { numaNode, iface, domain } of this.fabric.devices()) {
      const list = byNode.get(numaNode) ?? [];
      byNode.set(numaNode, list);
      list.push({ numaNode, interface: iface, domain, provider });
    }
    return [...byNode].map(([numaNode, ifaces]) => ({ numaNode, ifaces }));
  }

  /** Has the servers close what this machine left open before its agent was restarted. */
  private async cleanUpMachine(): Promise<void> {
    const request = SystemCleanupReq.fromPartial({ sys: this.control.sys, machine: hostname().split('.')[0] ?? '' });
    try {
      await this.control.callMs('SystemCleanupReq', SYSTEM_CLEANUP, request, { timeoutMs: CLEANUP_TIMEOUT_MS });
    } catch (error) {
      this.log.error(`stale pool handles of this machine could not be closed: ${textOf(error)}`);
    }
  }

  private async evict(poolUuid: string, handles: readonly string[]): Promise<void> {
    await poolEvict(this.control, poolUuid, { handles }, { timeoutMs: this.evictTimeoutMs });
  }
}

/** Loads what it takes only where it is wanted. */
async function startTelemetry(config: AgentConfig, log: ControlLog): Promise<ClientTelemetry | undefined> {
  if (config.telemetry_port === 0) {
    removeMemoryDir(config.runtime_dir);
    return undefined;
  }
  const { ClientTelemetry } = await import('./telemetry/client_telemetry.js');
  return ClientTelemetry.start(config, log);
}

function isCacheDisabled(config: AgentConfig): boolean {
  const text = (process.env['DAOS_AGENT_DISABLE_CACHE'] ?? '').toLowerCase();
  return config.disable_caching || ['1', 't', 'true', 'yes', 'on'].includes(text);
}

function decode<T>(type: { decode(bytes: Uint8Array): T }, body: Uint8Array): T {
  try {
    return type.decode(body);
  } catch (error) {
    throw new DaosError('PROTO', 'malformed request', { cause: error });
  }
}

/** Of a pool handle. Its UUIDs are kept in memory: nothing else may come in their place. */
function decodeNotice(body: Uint8Array): PoolMonitorReq {
  const notice = decode(PoolMonitorReq, body);
  if (isUuid(notice.poolUUID) && isUuid(notice.poolHandleUUID)) return notice;
  throw new DaosError('PROTO', 'the pool and the pool handle must be specified by UUID');
}

function textOf(error: unknown): string {
  return errorMessage(error);
}
