import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';

import {
  DAOS_VERSION,
  ControlClient,
  GrpcTransport,
  NotLeaderError,
  expiryMetrics,
  loadGrpc,
  logExpiry,
  versionedSystemName,
  type ControlLog,
} from '@daos/control';
import { MetricsEndpoint } from '@daos/control/metrics_endpoint';
import { DaosError, isDaosError } from '@daos/common';
import { DrpcLostError, DrpcModule, DrpcServer, drpcCall } from '@daos/drpc';
import { cgroupLimits, errorMessage } from '@daos/gurt';
import { unaryMethod } from '@daos/proto';
import { CtlSvcService } from '@daos/proto/ctl/control';
import { StorageFormatReq } from '@daos/proto/ctl/storage';
import { MgmtSvcService } from '@daos/proto/mgmt/mgmt';
import { RaftTransportService } from '@daos/proto/raft/transport';
import { JoinReq, JoinResp_State } from '@daos/proto/mgmt/svc';
import { SystemQueryReq, SystemQueryResp, type SystemMember } from '@daos/proto/mgmt/system';
import { ClusterEventReq, ClusterEventResp } from '@daos/proto/shared/event';
import type { NotifyReadyReq } from '@daos/proto/srv/srv';

import type { ServerConfig } from './config/server_config.js';
import type { ServerContext } from './context.js';
import { localRankHandler } from './ctl/ranks.js';
import { listDevices } from './ctl/smd.js';
import { storageFormat } from './ctl/storage_format.js';
import { securityModule } from './drpc/security_module.js';
import { prepareSocketDir } from './drpc/socket_dir.js';
import { srvModule } from './drpc/srv_module.js';
import { EventHub } from './events/event_hub.js';
import { RasId, RasSeverity, RasType, rasEvent } from './events/ras_event.js';
import { faultDataPlaneNotStarted, faultSocketInUse } from './faults.js';
import { ControlPort } from './grpc/control_port.js';
import { storageReports } from './events/storage_reports.js';
import { LocalCallers } from './grpc/local_caller.js';
import { ServerHosts } from './grpc/server_hosts.js';
import { setCoreDumpFilter } from './harness/core_dump.js';
import { loadServerCredentials, serverCertificates } from './grpc/server_credentials.js';
import { ctlHandlers, mgmtHandlers, raftHandlers } from './grpc/services.js';
import { parseVersion } from './grpc/version_check.js';
import { EngineClient } from './harness/engine_client.js';
import { planResources } from './harness/engine_resources.js';
import { ExclusionWatch } from './harness/exclusion_watch.js';
import { Harness } from './harness/harness.js';
import type { EngineInstance, InstanceHooks, JoinOutcome } from './harness/instance.js';
import type { Superblock } from './harness/superblock.js';
import { AddressWatch } from './host/address_watch.js';
import { joinSystem } from './mgmt/join_system.js';
import { PoolCreator } from './mgmt/pools/create.js';
import { DestroyedPools } from './mgmt/pools/destroyed.js';
import { Replacer } from './mgmt/replace/replacer.js';
import { StorageWatch, watched } from './harness/storage_watch.js';
import { findDbDirectory } from './replica/db_directory.js';
import { releaseGuardHost } from './release/guard_host.js';
import { ReleaseGuard } from './release/release_guard.js';
import { ServerLock } from './server_lock.js';
import { ssdMetrics } from './ssd/metrics.js';
import { SsdMonitor } from './ssd/ssd_monitor.js';
import { Supervisor } from './supervisor.js';
import { groupUpdateOf } from './system/group_updater.js';
import { HostCaller } from './system/host_caller.js';
import { ManagementService } from './system/management_service.js';
import { requestJoin } from './system/join_request.js';
import { retiredMetrics } from './system/retired_ranks.js';
import { awaitOwnAddress, findOwnAddress, hostOfAddress, shortName, type OwnAddress } from './system/own_address.js';
import { RANK_NONE } from './system/member.js';
import { readinessProblems } from './telemetry/readiness.js';
import { EngineScraper } from './telemetry/engine_scraper.js';

const ENGINE_SOCKET_RE = /^daos_engine.*\.sock$/;
const GRPC_CLOSE_GRACE_MS = 2_000;
const EVENT_TIMEOUT_MS = 60_000;
const QUERY_TIMEOUT_MS = 10_000;

const SYSTEM_QUERY = unaryMethod('/mgmt.MgmtSvc/SystemQuery', SystemQueryReq, SystemQueryResp);
const CLUSTER_EVENT = unaryMethod('/mgmt.MgmtSvc/ClusterEvent', ClusterEventReq, ClusterEventResp);

export interface ServerOptions {
  /** Formats storage without being asked, as soon as every engine waits for it. */
  readonly autoFormat?: boolean;
  /** See `OwnAddressOptions`. */
  readonly hostName?: string | undefined;
  /** See `OwnAddressOptions`. */
  readonly former?: OwnAddress;
  /** Ends the wait for DNS at the start. */
  readonly signal?: AbortSignal;
}

/**
 * One host's control plane: gRPC for administrators, agents and other servers, dRPC for its engines, and the engines
 * themselves.
 */
export class DaosServer {
  readonly addresses = new AddressWatch();
  private readonly harness: Harness;
  private readonly ms: ManagementService;
  private readonly events: EventHub;
  private readonly transport: GrpcTransport;
  /** Of the management service, wherever its leader is. */
  private readonly client: ControlClient;
  private readonly creator: PoolCreator;
  private readonly destroyedPools: DestroyedPools;
  private readonly replacer: Replacer;
  private readonly context: ServerContext;
  private readonly supervisor: Supervisor;
  private readonly storageWatch: StorageWatch;
  private readonly exclusionWatch: ExclusionWatch;
  private readonly releaseGuard: ReleaseGuard;
  private readonly stopping = new AbortController();
  private port: ControlPort | undefined;
  private drpc: DrpcServer | undefined;
  private telemetry: MetricsEndpoint | undefined;

  private constructor(
    private readonly config: ServerConfig,
    private readonly log: ControlLog,
    private readonly lock: ServerLock,
    readonly own: OwnAddress,
    private readonly options: ServerOptions,
  ) {
    this.transport = new GrpcTransport(config.transport, 'server');
    this.client = new ControlClient(
      { name: config.systemName, port: config.port, hostlist: [...config.replicas], transport_config: config.transport, path: undefined },
      { transport: this.transport, knownHosts: () => this.ms.replicas },
    );
    this.events = new EventHub(log);
    const { resources, notices } = planResources(config.engines, cgroupLimits());
    for (const notice of notices) log.notice(notice);
    this.harness = new Harness(config.engines, {
      resources,
      certificates: config.transport,
      systemName: config.systemName,
      socketDir: config.socketDir,
      faultDomain: config.faultDomain.toString(),
      log,
      hooks: this.hooks(),
      clientFor: (path) => new EngineClient(path, callEngine),
      yieldToOthers: (reason) => this.ms.yieldToOthers(reason),
    });
    for (const host of [hostOfAddress(own.address), ...this.harness.instances.map(({ fabricHost }) => fabricHost)])
      this.addresses.add(host);
    this.ms = new ManagementService({
      replicas: config.replicas,
      voterTarget: config.voterTarget,
      ownAddress: own.address,
      ownReplica: own.replica,
      sys: versionedSystemName(config.systemName),
      log,
      transport: this.transport,
      isIdle: ({ uuid, incarnation }) => this.harness.instances.some((one) => one.uuid === uuid && !one.runsAs(incarnation)),
      engineUuids: () => this.harness.instances.flatMap(({ rank, uuid }) => (rank === undefined ? [] : (uuid ?? []))),
      hasPools: () => this.harness.instances.some(({ storage }) => storage.formatNeed() === 'none' && storage.hasPools()),
      groupSender: async (update) => (await this.harness.readyClient()).groupUpdate(update),
      onStepUp: () => {
        this.creator.cleanUpAll();
        this.destroyedPools.start();
        this.replacer.start();
      },
      onJoined: () => {
        this.destroyedPools.request();
        this.releaseGuard.request();
      },
    });
    this.supervisor = new Supervisor({
      log,
      events: this.events,
      ms: this.ms,
      autoRestart: config.autoRestart,
      minDelayMs: config.autoRestartMinDelayMs,
      forward: (message, timeoutMs = EVENT_TIMEOUT_MS) => this.client.callMs('ClusterEventReq', CLUSTER_EVENT, message, { timeoutMs }),
    });
    this.storageWatch = new StorageWatch(() => this.harness.instances.map(watched), storageReports(this.events));
    this.exclusionWatch = new ExclusionWatch(this.harness.instances, (ranks) => this.members(ranks), log);
    const hosts = new HostCaller(own.address, this.ranks(), this.transport);
    this.context = {
      config,
      log,
      harness: this.harness,
      ms: this.ms,
      events: this.events,
      ssds: new SsdMonitor({
        engines: this.harness.instances,
        host: own.address.replace(/^0\.0\.0\.0(?=:)/, options.hostName ?? hostname()),
        devicesOf: async (instance) => listDevices(instance.requireClient()),
        publish: (event) => this.events.publish(event),
        log,
      }),
      transport: this.transport,
      hosts,
    };
    this.releaseGuard = new ReleaseGuard(releaseGuardHost(this.context, this.client, this.stopping.signal));
    this.creator = new PoolCreator(this.context);
    this.destroyedPools = new DestroyedPools(this.context);
    this.replacer = new Replacer(this.context);
  }

  /** Starts everything and returns; engines go on starting. Throws a fault or error of one clear line. */
  static async start(config: ServerConfig, log: ControlLog, options: ServerOptions = {}): Promise<DaosServer> {
    const socketPath = prepareSocketDir(config.socketDir);
    const finding = { ...options, mayVote: config.voterTarget !== undefined };
    const own = await awaitOwnAddress(() => findOwnAddress(config.listenHost, config.port, config.replicas, finding), log, options.signal);
    const lock = await ServerLock.take(config.socketDir, (pid) => {
      log.notice(`daos_server process ${pid} was killed but is still blocked on disk I/O; waiting for it to exit`);
    });
    let server: DaosServer | undefined;
    try {
      server = new DaosServer(config, log, lock, own, options);
      await server.run(socketPath);
      return server;
    } catch (error) {
      if (server) await server.stop();
      else lock.release();
      throw error;
    }
  }

  private async run(socketPath: string): Promise<void> {
    const { config, log } = this;
    for (const notice of config.notices) log.notice(notice);
    setCoreDumpFilter(config.coreDumpFilter, log);
    const grpc = await loadGrpc();
    const credentials = loadServerCredentials(grpc, config.transport, log, this.stopping.signal);
    const self = parseVersion(DAOS_VERSION);
    if (!self) throw new Error(`own version "${DAOS_VERSION}" is not a version`);
    const port = new ControlPort(grpc, {
      systemName: config.systemName,
      self,
      secure: !config.transport.allow_insecure,
      listenHost: config.listenHost,
      localCallers: new LocalCallers(),
      serverHosts: new ServerHosts({
        listed: [...config.replicas.map(hostOfAddress), ...config.transport.server_hosts],
        joined: () => this.ms.localDb?.state.members.map(({ address }) => hostOfAddress(address)) ?? [],
      }),
      log,
    });
    port.addService(CtlSvcService, ctlHandlers(this.context, this.ranks()));
    port.addService(MgmtSvcService, mgmtHandlers(this.context, this.creator, this.replacer));
    if (this.ms.runsReplica) port.addService(RaftTransportService, raftHandlers(this.ms));
    await port.listen(config.listenHost, config.port, credentials, config.path);
    this.port = port;
    log.info(`DAOS Control Server v${DAOS_VERSION} (pid ${process.pid}) listening on ${config.listenHost}:${config.port}`);
    this.listenDrpc(socketPath);
    await this.listenTelemetry();
    this.writeActiveConfig();
    for (const instance of this.harness.instances) this.supervisor.started(instance);
    this.harness.start();
    this.storageWatch.start();
    this.context.ssds.start();
    this.exclusionWatch.start();
    this.releaseGuard.start();
    logExpiry(() => serverCertificates(config.transport), log, this.stopping.signal);
  }

  /** Ends engines in order, then the services. Safe to call more than once. */
  async stop(): Promise<void> {
    if (this.stopping.signal.aborted) return;
    this.stopping.abort();
    this.log.info(`DAOS Control Server (pid ${process.pid}) shutting down`);
    this.supervisor.stop();
    this.storageWatch.stop();
    this.context.ssds.stop();
    this.replacer.stop();
    void this.exclusionWatch.stop();
    void this.releaseGuard.stop();
    this.ms.yieldToOthers('daos_server is shutting down');
    // Administrators first: nobody may change the system while it goes down. Engines may still ask (dRPC).
    const closed = this.port?.close(GRPC_CLOSE_GRACE_MS);
    const serving = this.harness.instances.filter(({ state, isCheckMode }) => state === 'Ready' && !isCheckMode);
    await this.harness.stop();
    await Promise.all(serving.map((instance) => this.supervisor.departed(instance)));
    await closed;
    await this.telemetry?.close();
    await this.drpc?.close();
    void this.destroyedPools.stop();
    await this.ms.close();
    this.transport.close();
    this.lock.release();
  }

  private async members(ranks: readonly number[]): Promise<SystemMember[]> {
    const request = SystemQueryReq.fromPartial({ sys: versionedSystemName(this.config.systemName), ranks: ranks.join() });
    const limits = { timeoutMs: QUERY_TIMEOUT_MS, signal: this.stopping.signal };
    const { members } = await this.client.callMs('SystemQueryReq', SYSTEM_QUERY, request, limits);
    // Only the leader knows the control address of a server that announces the wildcard.
    for (const { addr } of members) this.addresses.add(hostOfAddress(addr));
    return members;
  }

  private ranks() {
    return localRankHandler(this.harness, (rank) => {
      this.supervisor.takenOver(rank);
    });
  }

  private listenDrpc(path: string): void {
    for (const name of readdirSync(this.config.socketDir)) {
      if (ENGINE_SOCKET_RE.test(name)) rmSync(join(this.config.socketDir, name), { force: true });
    }
    const { transport } = this.config;
    try {
      this.drpc = DrpcServer.listen(path);
    } catch (error) {
      if (isDaosError(error, 'BUSY')) throw faultSocketInUse(path);
      throw error;
    }
    this.drpc.register(DrpcModule.SRV, srvModule(this.context));
    const trust = transport.allow_insecure
      ? { insecure: true as const }
      : { insecure: false as const, clientCertDir: transport.client_cert_dir };
    this.drpc.register(DrpcModule.SEC, securityModule(trust));
  }

  /** Without metrics the server does its work all the same: a port that is taken is a line in the log. */
  private async listenTelemetry(): Promise<void> {
    const { config, harness, log } = this;
    if (config.telemetryPort === 0) return;
    const scraper = new EngineScraper({
      instances: harness.instances,
      log,
      own: () => [
        ...expiryMetrics(serverCertificates(config.transport)),
        ...retiredMetrics(this.ms.localDb?.state),
        ...ssdMetrics(this.context.ssds.latest()),
      ],
    });
    try {
      const readiness = () => readinessProblems(this.context, this.client);
      this.telemetry = await MetricsEndpoint.listen(config.listenHost, config.telemetryPort, () => scraper.text(), readiness);
      log.info(`telemetry exporter listening on ${config.listenHost}:${config.telemetryPort}`);
    } catch (error) {
      log.error(errorMessage(error));
    }
  }

  /** For administrators and log collection; nothing reads it back. */
  private writeActiveConfig(): void {
    const path = join(this.config.socketDir, '.daos_server.active.yml');
    try {
      const { notices: _notices, noEffectNotices: _noEffect, ...active } = this.config;
      const text = JSON.stringify(active, (_, value: unknown) => (typeof value === 'bigint' ? Number(value) : value), 2);
      writeFileSync(path, `# Configuration in use, completed.\n${text}\n`, { mode: 0o644 });
    } catch (error) {
      this.log.error(`cannot write ${path}: ${errorMessage(error)}`);
    }
  }

  private hooks(): InstanceHooks {
    return {
      formatRequired: (instance, need) => {
        if (instance.index === 0) this.ms.markNeedsFormat();
        const text = `DAOS engine ${instance.index} requires a ${need} format`;
        this.events.publish(rasEvent(RasId.ENGINE_FORMAT_REQUIRED, RasType.INFO, RasSeverity.NOTICE, text));
        if (this.options.autoFormat && this.harness.awaitsFormat) void this.autoFormat();
      },
      storageChanged: async (instance) => {
        if (instance.index === 0) await this.ms.close();
      },
      storageReady: async (instance) => {
        const others = this.harness.instances.slice(1).map(({ storage }) => storage);
        if (instance.index === 0) await this.ms.openDb(await findDbDirectory(instance.storage, others));
      },
      join: (instance, notify, superblock, signal, replace) => this.join(instance, notify, superblock, signal, replace),
      provideGroup: async (instance) => {
        const state = this.ms.localDb?.state;
        if (state) await instance.requireStartingClient().groupUpdate(groupUpdateOf(state));
      },
      ready: (instance) => {
        this.log.info(`engine ${instance.index} is ready: rank ${instance.rank ?? '?'}, ${instance.config.targets} targets`);
        if (this.harness.instances.every((one) => one.state === 'Ready')) {
          this.log.info(`all ${this.harness.instances.length} engines of this server have joined`);
        }
        this.ms.groupUpdater.request();
        this.releaseGuard.engineReady();
        void this.context.ssds.poll(instance);
        if (this.ms.leads) this.creator.cleanUpAll();
      },
      exited: (instance, exit) => {
        this.supervisor.exited(instance, exit);
      },
    };
  }

  private async autoFormat(): Promise<void> {
    try {
      await storageFormat(this.context, StorageFormatReq.fromPartial({}));
    } catch (error) {
      this.log.error(`automatic format failed: ${errorMessage(error)}`);
    }
  }

  private async join(
    instance: EngineInstance,
    notify: NotifyReadyReq,
    superblock: Superblock,
    signal: AbortSignal,
    replace: boolean,
  ): Promise<JoinOutcome> {
    const { config } = this;
    const request = JoinReq.fromPartial({
      sys: versionedSystemName(config.systemName),
      uuid: superblock.uuid,
      rank: superblock.validrank ? superblock.rank : RANK_NONE,
      uri: notify.uri,
      nctxs: notify.nctxs,
      addr: this.own.address,
      srvFaultDomain: config.faultDomain.toString(),
      idx: instance.index,
      incarnation: notify.incarnation,
      secondaryUris: notify.secondaryUris,
      secondaryNctxs: notify.secondaryNctxs,
      checkMode: instance.isCheckMode,
      replace,
      hasPools: instance.storage.hasPools(),
      hostName: shortName(this.options.hostName ?? hostname()),
    });
    await this.releaseGuard.check({ index: instance.index, incarnation: notify.incarnation, signal });
    try {
      if (this.ms.leads) return await joinSystem(this.context, request, this.own.address);
    } catch (error) {
      // If the lead was lost meanwhile, the next leader is asked.
      if (this.ms.leads && !(error instanceof NotLeaderError)) throw error;
    }
    const response = await requestJoin(this.client, request, this.log, signal);
    return {
      rank: response.rank,
      mapVersion: response.mapVersion,
      excluded: response.state === JoinResp_State.OUT,
      fabricSecret: response.fabricSecret,
    };
  }
}

async function callEngine(
  path: string,
  module: number,
  method: number,
  body: Uint8Array,
  options: { timeoutMs: number; signal?: AbortSignal },
): Promise<Uint8Array> {
  try {
    return await drpcCall(path, module, method, body, options);
  } catch (error) {
    if (isDaosError(error, 'UNREACH')) throw Object.assign(faultDataPlaneNotStarted(), { cause: error });
    if (!(error instanceof DrpcLostError)) throw error;
    // Not DER_UNREACH, which clients retry: a request that ends an engine would end one after the other.
    const remedy = 'the request may have been executed: check that, and repeat it if necessary';
    throw new DaosError('CANCELED', `the engine at ${path} stopped before it replied; ${remedy}`, { cause: error });
  }
}
