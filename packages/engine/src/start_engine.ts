import { mkdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { MessagePort } from 'node:worker_threads';

import { cartListen, serveCtl, serveSelfTest, tagAddress, targetTag, TAG_SWIM, TAG_SYSTEM, uriOf, type CtlFaults } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';
import { configureLogging, findFreePorts, getLogger } from '@daos/gurt';

import { makeAssertionsFatal } from './broken_invariant.js';
import { EngineClock } from './clock/engine_clock.js';
import { EngineFacts, type EngineConstants } from './engine_facts.js';
import { pin } from './xstream/affinity.js';
import { EngineThread, type ThreadStart } from './xstream/engine_thread.js';
import { configureFaults } from './fault_config.js';
import { ClientLoad } from './xstream/client_load.js';
import { Heartbeats } from './xstream/heartbeat.js';
import { DRAIN_TIMEOUT_MS, LIFECYCLE, serveLifecycle, STOP_TIMEOUT_MS } from './xstream/lifecycle.js';
import { noteEngineReady, noteEngineStart, serveMetrics, serveTelemetry } from './metrics.js';
import { loadModules } from './xstream/module_list.js';
import { notifyReady } from './notify_ready.js';
import type { HelperStart } from './xstream/helper_thread.js';
import { helperCountOf, helperLines, Offload, offloadJobs, type HelperLines } from './xstream/offload.js';
import { SystemXstream } from './xstream/system_xstream.js';
import { raiseImpostor, serveRas } from './ras.js';
import { serveSwimEvents } from './swim/swim_events.js';
import type { SwimStart } from './swim/swim_thread.js';
import type { TargetStart } from './xstream/target_worker.js';
import type { EngineOptions, RunningEngine } from './types.js';
import { FIRST_TARGET_THREAD, SYSTEM } from './xstream/xstream_base.js';
import { warnOfLongSlices } from './xstream/slice_watch.js';
import { beatPeriodMs, watchSettings } from './xstream/xstream_watch.js';

const log = getLogger('server');
const PORT_TRIES_MAX = 5;
const SERVER_SOCKET = 'daos_server.sock';

/**
 * Starts an engine in this process: the calling thread becomes the system xstream, every target gets a thread.
 *
 * 1. Network contexts listen (requests wait), modules start: targets side by side, then the system xstream.
 * 2. The dRPC socket opens and daos_server is told; it answers with SET_RANK, GROUP_UPDATE and SET_UP.
 * 3. SET_UP runs the modules' `setup`, waits for the clock to pass the values of an earlier run, and lets requests in.
 *
 * A standalone engine does step 3 itself. Throws DER_BUSY when a port is in use, or what a module threw.
 *
 * Until the engine is stopped, a failed assertion in any of its threads, the calling one included, ends the process.
 */
export async function startEngine(options: EngineOptions): Promise<RunningEngine> {
  const fixedPort = options.port ?? 0;
  const host = options.host ?? '127.0.0.1';
  if (options.cpus) await pin('engine', options.cpus);
  for (let attempt = 1; ; attempt++) {
    const port = fixedPort || (await findFreePorts(targetTag(options.targetCount), { host }));
    try {
      return await new EngineRun(options, host, port).start();
    } catch (error) {
      if (fixedPort || !isDaosError(error, 'BUSY') || attempt === PORT_TRIES_MAX) throw error;
    }
  }
}

class EngineRun implements RunningEngine {
  readonly ready: Promise<void>;
  readonly ended: Promise<void>;
  private becomeReady: (() => void) | undefined;
  private xstream: SystemXstream | undefined;
  private readonly threads: EngineThread[] = [];
  private swim: EngineThread | undefined;
  private readonly helpers: EngineThread[] = [];
  private clock: EngineClock | undefined;
  private offload: Offload | undefined;
  private beating: NodeJS.Timeout | undefined;
  private stopSliceWatch: (() => void) | undefined;
  private listener: { close(): Promise<void> } | undefined;
  private stopped: Promise<void> | undefined;
  private end: { resolve: () => void; reject: (error: Error) => void } | undefined;
  private restoreAssertions: (() => void) | undefined;
  readonly drpcSocket: string;

  constructor(
    private readonly options: EngineOptions,
    private readonly host: string,
    private readonly port: number,
  ) {
    this.ready = new Promise((resolve) => {
      this.becomeReady = resolve;
    });
    this.ended = new Promise((resolve, reject) => {
      this.end = { resolve, reject };
    });
    this.ended.catch(() => undefined);
    this.drpcSocket = options.standalone ? '' : join(options.socketDir, `daos_engine_${process.pid}.sock`);
  }

  get xs(): SystemXstream {
    if (!this.xstream) throw new DaosError('UNINIT', 'the engine is not started');
    return this.xstream;
  }

  get uri(): string {
    return this.xs.selfUri();
  }

  callDrpc(module: number, method: number, body: Uint8Array): Promise<Uint8Array> {
    return this.xs.dispatchDrpc(module, method, body);
  }

  async start(): Promise<this> {
    configureLogging({ threadId: 0 });
    noteEngineStart();
    this.restoreAssertions = makeAssertionsFatal();
    try {
      configureFaults();
      await this.startXstreams();
      if (this.options.standalone) await this.standAlone(this.options.standalone);
      else await this.meetServer();
    } catch (error) {
      await this.abandon().finally(this.restoreAssertions);
      throw error;
    }
    return this;
  }

  stop(): Promise<void> {
    this.stopped ??= this.runStop().finally(this.restoreAssertions);
    return this.stopped;
  }

  private async startXstreams(): Promise<void> {
    const { options, host, port } = this;
    const { provider } = options;
    mkdirSync(options.storageDir, { recursive: true });
    const clock = new EngineClock(options.storageDir, options.standalone !== undefined);
    this.clock = clock;
    const modules = await loadModules(options.modules);
    const cart = await cartListen({
      provider,
      host,
      port,
      tag: 0,
      hlc: clock.own.hlc,
      closedAtFirst: true,
      onImpostor: (impostor) => raiseImpostor(this.xs, impostor),
    });
    const constants: EngineConstants = {
      systemName: options.systemName ?? 'daos_server',
      targetCount: options.targetCount,
      helperCount: helperCountOf(options.helperCount ?? 0, options.targetCount),
      storageDir: options.storageDir,
      dataDir: options.dataDir,
      dataTier: options.dataTier,
      socketDir: options.socketDir,
      instanceIndex: options.instanceIndex ?? 0,
      autoFaulty: options.autoFaulty,
    };
    const callServer = (module: number, method: number, body: Uint8Array): Promise<Uint8Array> => this.callServer(module, method, body);
    const lines = helperLines(1 + constants.targetCount, constants.helperCount);
    const offload = new Offload(offloadJobs(modules), portsOf(lines, SYSTEM), 0);
    this.offload = offload;
    const xs = new SystemXstream({ engine: new EngineFacts(constants), clock, cart, callServer, offload });
    this.xstream = xs;
    serveSelfTest(cart);
    xs.ctlChange = serveCtl(cart, { contexts: () => this.contexts(), setLogMask: (mask) => setLogMask(xs, mask), faults: ctlFaults(xs) });
    xs.onReady = () => {
      noteEngineReady(xs.engine.rank);
      this.becomeReady?.();
    };
    serveLifecycle(xs);
    serveMetrics(xs, 0);
    serveTelemetry(xs);
    serveRas(xs);
    serveSwimEvents(xs);
    const watch = watchSettings(process.env);
    const beats = Heartbeats.create(options.targetCount);
    this.beating = beats.start(0, beatPeriodMs(watch));
    await this.startSwim(xs, { provider, host, port: port + TAG_SWIM, clock: clock.start, beats: beats.memory, watch });
    await this.startHelpers(xs, constants, lines);
    const load = ClientLoad.allocate(options.targetCount);
    await this.startTargets(xs, constants, (target) => ({
      clock: clock.start,
      beats: beats.memory,
      load,
      watch,
      helpers: portsOf(lines, target),
      cpus: options.targetCpus?.[target],
    }));
    xs.threads = this.threads;
    await xs.modules.start(xs, modules);
    this.stopSliceWatch = warnOfLongSlices('the system xstream', watch.unitRuntimeMaxMs);
  }

  private async startSwim(xs: SystemXstream, data: SwimStart): Promise<void> {
    const script = new URL('./swim/swim_thread.js', import.meta.url);
    this.swim = await this.startThread(xs, { name: 'daos_sys_1', subject: 'xstream 1', script, data });
    xs.swim = this.swim;
  }

  private async startHelpers(xs: SystemXstream, { targetCount, helperCount }: EngineConstants, lines: HelperLines): Promise<void> {
    const script = new URL('./xstream/helper_thread.js', import.meta.url);
    await this.startAll(
      this.helpers,
      Array.from({ length: helperCount }, (_, index) => {
        const threadId = FIRST_TARGET_THREAD + targetCount + index;
        const ports = lines.helpers[index] ?? [];
        const data: HelperStart = { threadId, modules: this.options.modules, ports };
        return this.startThread(xs, { name: `daos_off_${threadId}`, subject: `helper ${index}`, script, data, ports });
      }),
    );
    xs.helpers = this.helpers;
  }

  private async startTargets(
    xs: SystemXstream,
    constants: EngineConstants,
    own: (target: number) => Pick<TargetStart, 'clock' | 'beats' | 'load' | 'watch' | 'helpers' | 'cpus'>,
  ): Promise<void> {
    const { options, host, port } = this;
    const { provider } = options;
    const script = new URL('./xstream/target_worker.js', import.meta.url);
    await this.startAll(
      this.threads,
      Array.from({ length: constants.targetCount }, (_, target) => {
        const data: TargetStart = {
          target,
          constants,
          modules: options.modules,
          provider,
          host,
          port: port + targetTag(target),
          ...own(target),
        };
        return this.startThread(xs, { name: `daos_io_${target}`, subject: `target ${target}`, script, data, ports: data.helpers });
      }),
    );
  }

  /** Waits for all, so that those which have started can be ended when another one has not. */
  private async startAll(into: EngineThread[], starts: readonly Promise<EngineThread>[]): Promise<void> {
    const results = await Promise.allSettled(starts);
    for (const result of results) if (result.status === 'fulfilled') into.push(result.value);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  private startThread(xs: SystemXstream, start: ThreadStart): Promise<EngineThread> {
    return EngineThread.start(
      start,
      xs.hlc,
      (to, name, args) => xs.route(to, name, args),
      (error) => this.fail(error),
    );
  }

  /** Tags of all contexts, and where they listen. */
  private contexts(): { tag: number; uri: string }[] {
    const tags = [TAG_SYSTEM, TAG_SWIM, ...this.threads.map((_, target) => targetTag(target))];
    return tags.map((tag) => ({ tag, uri: uriOf(tagAddress(this.uri, tag)) }));
  }

  private async standAlone(standalone: NonNullable<EngineOptions['standalone']>): Promise<void> {
    const { xs } = this;
    await xs.setRank(standalone.rank, 1, standalone.secret);
    await xs.updateGroup(1, standalone.members ?? [{ rank: standalone.rank, uri: xs.selfUri() }]);
    await xs.setUp();
  }

  private async meetServer(): Promise<void> {
    const { options, xs } = this;
    const { DrpcServer } = await import('@daos/drpc');
    const server = DrpcServer.listen(this.drpcSocket);
    this.listener = server;
    for (const module of xs.drpcModules()) {
      server.register(module, (method, body) => xs.dispatchDrpc(module, method, body));
    }
    await notifyReady(xs, { drpcSocket: this.drpcSocket, targetCount: options.targetCount });
    const { targetCount } = options;
    log.info(
      `DAOS I/O engine process ${process.pid} started with ${targetCount} target${targetCount === 1 ? '' : 's'}, ` +
        `host ${hostname()}, waiting for its rank`,
    );
  }

  private async callServer(module: number, method: number, body: Uint8Array): Promise<Uint8Array> {
    const { standalone, socketDir } = this.options;
    if (standalone?.server) return standalone.server(module, method, body);
    if (standalone) throw new DaosError('NOSYS', 'this engine has no daos_server');
    const { drpcCall } = await import('@daos/drpc');
    return drpcCall(join(socketDir, SERVER_SOCKET), module, method, body);
  }

  /** A target's thread ended by itself: the engine cannot go on. */
  private fail(error: Error): void {
    log.crit(`${error.message}; stopping the engine`);
    this.end?.reject(error);
  }

  private async runStop(): Promise<void> {
    const { xs } = this;
    log.info('stopping');
    await this.listener?.close();
    const step = async (name: string): Promise<void> => {
      const targets = xs.onAll(name, undefined, STOP_TIMEOUT_MS);
      await targets.catch((error: unknown) => log.error(`${name}: ${(error as Error).message}`));
    };
    await Promise.all([step(LIFECYCLE.drain), xs.cart.drain(DRAIN_TIMEOUT_MS)]);
    await xs.modules.cleanup();
    await step(LIFECYCLE.cleanup);
    await xs.iv.close();
    xs.isStopping = true;
    await step(LIFECYCLE.fini);
    await xs.modules.fini();
    await xs.cart.close();
    await this.endThreads();
    log.info('stopped');
    this.end?.resolve();
  }

  /** Undoes a start that failed. */
  private async abandon(): Promise<void> {
    await this.listener?.close();
    await this.xstream?.modules.cleanup();
    await this.xstream?.iv.close();
    await this.xstream?.modules.fini();
    await this.xstream?.cart.close();
    await this.endThreads();
  }

  private async endThreads(): Promise<void> {
    clearInterval(this.beating);
    this.stopSliceWatch?.();
    this.offload?.close();
    const threads = [...this.threads, ...this.helpers, ...(this.swim ? [this.swim] : [])];
    await Promise.all(threads.map((thread) => thread.terminate()));
    await this.clock?.end();
  }
}

/** An xstream's ends of its lines to the helpers. */
function portsOf({ xstreams }: HelperLines, xstream: number): readonly MessagePort[] {
  return xstreams[xstream === SYSTEM ? 0 : 1 + xstream] ?? [];
}

/** Those of the whole engine. */
function ctlFaults(xs: SystemXstream): CtlFaults {
  return {
    set({ id, maxFaults, probabilityPercent, errorCode, argument }) {
      const chance = { probabilityX: probabilityPercent, probabilityY: 100 };
      return xs.changeFaults({
        kind: 'attribute',
        attribute: { id, maxFaults, ...chance, errorCode, ...(argument !== undefined && { argument }) },
      });
    },
    enable: (isEnabled) => xs.changeFaults({ kind: 'enabled', isEnabled }),
  };
}

/** Of the whole engine. Throws DER_INVAL when a part of the mask is not understood; the others hold all the same. */
async function setLogMask(xs: SystemXstream, masks: string): Promise<void> {
  const complaints = await xs.setLogMasks({ masks, streams: '', subsystems: '' });
  if (complaints.length > 0) throw new DaosError('INVAL', `log mask "${masks}": ${complaints.join(', ')}`);
}
