import type { RunningEngine, startEngine } from '@daos/engine';
import { InvariantError, SimHost, SimInternet, type SimProcess, type SimProgram, type SimThread, type Simulation } from '@daos/simulation';

import { ControlPlane } from './control_plane.js';
import { BLKID, STORAGE_DIR, dataTierOf } from './devices/data_disks.js';
import { Excuses } from './excuses.js';
import { DRPC_MODULE, nativeModule } from './program.js';
import { serverNames, type Settings } from './settings.js';
import { STORED_USE, storedUseModule } from './stored_use.js';

export const FABRIC_PORT = 31_416;
const RESTART_MS = 1000;
const STOP_MS_MAX = 120_000;
const MODULES = Object.entries({ mgmt: 'mgmt', pool: 'pool', container: 'cont', dtx: 'dtx', object: 'obj', rebuild: 'rebuild' }).map(
  ([name, module]) => ({ url: `@daos/${name}/ds`, exportName: `${module}Module` }),
);
/** An engine logs these for a bug of its own. */
const BUG = /assertion failed|AssertionError|TypeError|RangeError|ReferenceError|is not a function|has made no progress for \d+ ms/;

/** The time, host and thread of a log line. All threads share the logger, which therefore names the wrong ones. */
const LOG_ORIGIN = / [\d/]+ [\d:.]+ \S+ \S+\]/;
const REBUILD = /data movement is pending|started, covering data up to epoch/;
const ONLY_COPY = /object (\S+) has values that exist only on a faulty device/;
const FINDING = /the verifier reports object .* as (\w+)/;

export type Host = SimProcess<never>;

/** The servers of a simulated system, each with one production engine that is restarted when it ends. */
export class Cluster {
  readonly control: ControlPlane;
  readonly internet: SimInternet;
  readonly servers: readonly Host[];
  readonly excuses: Excuses;
  /** The objects for which an event has advised a repair, as `HI.LO`. */
  readonly objectsToRepair = new Set<string>();
  /** Set by scenarios that damage data themselves. */
  expectsDamage = false;
  /** Called when the pool map has changed so that data moves, and when an engine starts to move it. */
  onRebuild = (): void => undefined;
  /** The hosts on which the previous release is installed. */
  private readonly previousHosts: Set<string>;
  private readonly engines = new Map<Host, { readonly engine: RunningEngine; readonly thread: SimThread }>();

  constructor(
    readonly simulation: Simulation<never>,
    private readonly program: SimProgram,
    readonly settings: Settings,
    private readonly onLog: (line: string) => void,
    private readonly previous?: SimProgram,
  ) {
    const names = serverNames(settings);
    this.previousHosts = new Set(previous ? [...names, ...(settings.upgrade?.previousClients ?? [])] : []);
    this.excuses = new Excuses(simulation, settings);
    this.internet = new SimInternet(simulation);
    this.control = new ControlPlane(simulation, names.length);
    this.servers = names.map((name) => simulation.process(name, (host) => host.task(() => this.runEngine(host))));
  }

  get hasPreviousEngine(): boolean {
    return this.servers.some(({ name }) => this.runsPrevious(name));
  }

  /** Otherwise a finding of the verifier is a false alarm, or a fault of the protocols. */
  private mayBe(state: string): boolean {
    if (this.expectsDamage || this.objectsToRepair.size > 0) return true;
    return state !== 'inconsistent' && this.excuses.explain('DER_NVME_IO', this.simulation.nowMs);
  }

  runsPrevious(name: string): boolean {
    return this.previousHosts.has(name);
  }

  /** Installs this release on a server that is down. */
  install({ name }: Host): void {
    this.previousHosts.delete(name);
  }

  /** Starts the Node.js process of a host that is booting. */
  launch(host: Host): SimHost {
    const { simulation } = this;
    return new SimHost(host, {
      program: (this.runsPrevious(host.name) && this.previous) || this.program,
      internet: this.internet,
      env: this.settings.env,
      print: (text) => {
        this.log(`${host.name} ${text.replace(LOG_ORIGIN, '').trimEnd()}`);
        if (BUG.test(text)) simulation.fail(new InvariantError(`${host.name} has logged: ${text}`));
        const [, state] = FINDING.exec(text) ?? [];
        if (state !== undefined && !this.mayBe(state)) simulation.fail(new InvariantError(`${host.name} has logged: ${text}`));
        if (REBUILD.test(text)) this.onRebuild();
        const [, object] = ONLY_COPY.exec(text) ?? [];
        if (object === undefined) return;
        this.objectsToRepair.add(object);
        this.excuses.onlyCopyFailed();
      },
      module: (name, thread) => {
        if (name === STORED_USE) return storedUseModule(thread);
        if (name === 'child_process') return BLKID;
        return name === DRPC_MODULE ? this.control.drpcModule(thread) : nativeModule(name, thread);
      },
      onExit: () => simulation.after(RESTART_MS, () => host.release()),
    });
  }

  log(text: string): void {
    this.onLog(`${(this.simulation.nowMs / 1000).toFixed(3).padStart(8)} ${text}`);
  }

  /** Undefined unless it has joined. */
  engineOf(host: Host): { readonly engine: RunningEngine; readonly thread: SimThread } | undefined {
    return this.control.readyRanks().includes(host.id) ? this.engines.get(host) : undefined;
  }

  /** Compares the stored use of every container on every target with a full count. */
  async checkStoredUse(): Promise<void> {
    const running = this.servers.flatMap((host) => this.engineOf(host) ?? []);
    const counts = await Promise.all(
      running.map(({ engine, thread }) => thread.run(() => engine.xs.onTargets<undefined, number>(STORED_USE, undefined))),
    );
    if (!counts.flat().some((count) => count > 0)) throw new InvariantError('no container was counted');
  }

  /** As SIGTERM does; `ended` is called when the engine is down, and has to release the host. An engine that is starting is killed. */
  stop(host: Host, ended: () => void): void {
    const { incarnation } = host;
    const running = this.engineOf(host);
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      if (host.incarnation !== incarnation) return;
      host.kill();
      ended();
    };
    if (!running) return end();
    this.simulation.after(STOP_MS_MAX, end);
    this.engines.delete(host);
    host.task(async () => {
      await running.thread.run(() => running.engine.xs.leave());
      await running.engine.stop();
      host.clock.setTimer(0, end);
    });
  }

  private async runEngine(host: Host): Promise<void> {
    this.engines.delete(host);
    const node = this.launch(host);
    const thread = node.main;
    const options = {
      modules: [...MODULES, { url: STORED_USE, exportName: 'module' }],
      targetCount: this.settings.targets,
      host: host.name,
      port: FABRIC_PORT,
      storageDir: STORAGE_DIR,
      socketDir: '/run',
    };
    try {
      const engine = await thread.run(async () => {
        const tier = await dataTierOf(thread, this.settings.devices);
        return thread.require<{ startEngine: typeof startEngine }>('@daos/engine').startEngine({ ...options, ...tier });
      });
      this.engines.set(host, { engine, thread });
      await engine.ended;
    } catch (error) {
      node.options.print(`daos_engine: ${(error as Error).stack}`);
      node.exitSoon();
    }
  }
}
