import type { KvObject, OpOptions, daosInit } from '@daos/client';
import type { dfsContCreate } from '@daos/dfs';
import { InvariantError, type SimThread } from '@daos/simulation';

import type { Cluster, Host } from './cluster.js';
import { NO_SPACE } from './excuses.js';
import { CLIENTS, VISITOR } from './faults.js';
import type { WorkloadName } from './settings.js';
import { Attributes } from './workloads/attributes.js';
import { BATCHES_LABEL, Batches } from './workloads/batches.js';
import { Counter } from './workloads/counter.js';
import { Files } from './workloads/files.js';
import { Filler } from './workloads/filler.js';
import { Growth } from './workloads/growth.js';
import { History } from './workloads/history/history.js';
import { Keys } from './workloads/keys.js';
import { Lists } from './workloads/lists.js';
import { Locks } from './workloads/locks.js';
import { Overtaking } from './workloads/overtaking.js';
import { Pairs } from './workloads/pairs.js';
import { PrivateObjects } from './workloads/private_objects.js';
import { Raw } from './workloads/raw.js';
import { pick, type Client, type Step, type Workload } from './workloads/workload.js';

/** Operations cost most of the CPU time, so they are sparse except when a fault begins or ends, and ever sparser while it lasts. */
const PAUSE_MS_MAX = 12_000;
const BURST_PAUSE_MS_MAX = 20;
const BURST_MS = 30;
const PAUSE_STEP_MS = 500;
const TIMEOUTS_MS = [1500, 6000, 60_000];
const ABORTED_SHARE = 0.2;
const ABORT_AFTER_MS = [1, 1, 30, 500];
/** Each has its own pair of replicas, so that most links carry a write. */
const PROBES = 16;
const REDUNDANT = { rd_fac: '1', ec_cell_sz: '4KiB' };
const CLASSES = ['RP_2GX', 'RP_3G1', 'EC_2P1G1'];

/** The client hosts, and the load that they put on the system. */
export class Clients {
  readonly counts = { operations: 0, failed: 0 };
  readonly raw: Raw | undefined;
  private readonly workloads: Workload[];
  private readonly connected = new Map<string, { readonly client: Client; readonly steps: Step[] }>();
  /** By client, the loops that run in its present incarnation. */
  private readonly loops = new Map<string, Promise<unknown>>();
  private readonly logged = new Set<string>();
  /** When the load is dense. */
  private readonly burstsMs: number[] = [];
  /** The first client's objects for `expectWrites`. */
  private readonly probes: KvObject[] = [];
  private readonly filler = new Filler('filler');
  private isRunning = true;

  constructor(private readonly cluster: Cluster) {
    const { simulation, settings } = cluster;
    const files = new Files(simulation, 'files', settings.durability);
    const choices: Record<WorkloadName, Workload[]> = {
      lists: [new Lists(simulation, 'objects', CLASSES)],
      privateObjects: [new PrivateObjects('objects', CLASSES)],
      files: [
        files,
        ...(settings.locks ? [new Locks(simulation, files.locksOf)] : []),
        ...(settings.hasGateways ? [new Keys(simulation, 'files', files.recordRead)] : []),
      ],
      growth: [new Growth(simulation, 'files', settings.durability, settings.hasWideFile)],
      batches: [new Batches(REDUNDANT)],
      counter: [new Counter('objects')],
      attributes: [new Attributes(simulation)],
      overtaking: [new Overtaking('objects')],
      plainLists: settings.isMixed ? [new Lists(simulation, 'plain', ['SX'])] : [],
      pairs: settings.isMixed ? [new Pairs('plain', 'SX')] : [],
    };
    this.workloads = [...settings.workloads.flatMap((name) => choices[name]), ...(settings.theme === 'fullPool' ? [this.filler] : [])];
    if (settings.hasRewrites) this.workloads.push(new History(cluster, REDUNDANT));
    const attempt = ({ name }: Client, step: Step): Promise<boolean> => this.attempt(simulation.processNamed(name), step);
    this.raw = settings.rawFailures && new Raw(cluster, settings.rawFailures, attempt);
    if (this.raw) this.workloads.push(this.raw);
  }

  /** Creates the containers. The load then runs until `stop`. */
  async start(): Promise<void> {
    for (const name of [...CLIENTS, VISITOR]) {
      await new Promise<void>((started) => {
        this.cluster.simulation.process(name, (host) => {
          this.connected.delete(name);
          host.task(() => this.run(host, started));
        });
      });
    }
  }

  /** Has all loops run around a moment in the future. */
  burstAt(ms: number): void {
    this.burstsMs.push(ms - BURST_MS / 2);
  }

  /** Fails the seed unless writes to all targets succeed in time. Beside a full disk, they may be refused for lack of space instead. */
  expectWrites(timeoutMs: number, hasFullDisk: boolean): void {
    const unlessRefused = (error: unknown): void => {
      if (!hasFullDisk || !NO_SPACE.test(String(error))) throw error;
    };
    const client = this.first();
    const write = (): Promise<unknown> =>
      Promise.all(this.probes.map((probe) => probe.put('key', 'value', { timeoutMs }).catch(unlessRefused)));
    client.thread.run(write).catch((error: unknown) => {
      this.cluster.simulation.fail(new InvariantError(`writes have failed for as long as a fault lasted: ${String(error)}`));
    });
  }

  fillPool(forMs: number): void {
    const { simulation } = this.cluster;
    const [host, endMs] = [simulation.processNamed(CLIENTS[1] ?? ''), simulation.nowMs + forMs];
    const attempt = (step: Step): Promise<boolean> => this.attempt(host, step);
    const filling = this.filler.fill(() => simulation.nowMs >= endMs, attempt);
    this.loops.set('filler', filling);
    host.task(() => filling);
  }

  /** Resolves when every call has returned. */
  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all([...this.loops.values(), this.raw?.stop()]);
  }

  /** For a healthy system: every operation succeeds, the history is right, and the replicas and parity of every object agree. */
  async check(mayHaveLostPlainData: boolean): Promise<void> {
    const client = this.first();
    const unlessLost = (error: unknown): void => {
      if (!mayHaveLostPlainData || !String(error).startsWith('DaosError: DER_RF')) throw error;
    };
    for (const one of this.connected.values()) for (const step of one.steps) await one.client.thread.run(step).catch(unlessLost);
    for (const workload of this.workloads) await client.thread.run(() => workload.finish(client)).catch(unlessLost);
    await client.thread.sleep(1);
    const { hasRewrites, workloads } = this.cluster.settings;
    const optional = [...(hasRewrites ? ['original', 'standby'] : []), ...(workloads.includes('batches') ? [BATCHES_LABEL] : [])];
    for (const label of ['objects', 'files', ...optional]) {
      const container = await client.open(label);
      const tx = container.txOpenSnap(await container.createSnapshot());
      for await (const oid of container.objects({ tx })) {
        if (this.cluster.objectsToRepair.has(`${oid.hi}.${oid.lo}`)) await container.objOpen(oid, { mode: 'rw' }).repair();
        await container.objOpen(oid, { mode: 'ro' }).verify(tx);
      }
    }
  }

  destroyContainers(): Promise<void> {
    const { thread, pool } = this.first();
    return thread.run(async () => {
      for (const { uuid } of await pool.contList()) await pool.contDestroy(uuid, { force: true });
    });
  }

  first(): Client {
    return this.connected.get(CLIENTS[0] ?? '')?.client as Client;
  }

  private async run(host: Host, started: () => void): Promise<void> {
    const { name, random } = host;
    const thread = this.cluster.launch(host).main;
    const connect = async (): Promise<Step[]> => {
      const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
      const pool = await daos.poolConnect('tank');
      const options = (): OpOptions => (this.isRunning ? impatiently(thread) : {});
      const client: Client = { name, thread, random, pool, options, open: (label) => pool.contOpen(label, { mode: 'rw' }) };
      if (name === CLIENTS[0]) await this.createContainers(client);
      const steps: Step[] = [];
      for (const workload of this.workloads) steps.push(...(await workload.start(client)));
      this.connected.set(name, { client, steps });
      return steps;
    };
    const repeat = async (step: Step, isDone = (): boolean => false): Promise<void> => {
      for (; this.isRunning && !isDone(); await this.pause(thread)) await this.attempt(host, step);
    };
    const work = async (): Promise<void> => {
      let steps: Step[] | undefined = host.incarnation === 1 ? await connect() : undefined;
      await repeat(
        async () => void (steps = await connect()),
        () => steps !== undefined,
      );
      started();
      await Promise.all((steps ?? []).map((step) => repeat(step)));
    };
    const working = thread.run(work);
    this.loops.set(name, working);
    await working;
  }

  /** In short steps, since a burst or the end may be announced meanwhile. */
  private async pause(thread: SimThread): Promise<void> {
    const { simulation } = this.cluster;
    const { random } = thread.host.process;
    const burstInMs = (): number => Math.min(...this.burstsMs.map((ms) => ms - simulation.nowMs).filter((ms) => ms > -BURST_MS));
    const calmMs = simulation.nowMs - Math.max(0, ...this.burstsMs.filter((ms) => ms < simulation.nowMs));
    const endMs = simulation.nowMs + Math.max(PAUSE_MS_MAX, calmMs / 2) * random.next() ** 2;
    while (this.isRunning && simulation.nowMs < endMs && burstInMs() > 0) {
      await thread.sleep(Math.min(endMs - simulation.nowMs, burstInMs(), PAUSE_STEP_MS));
    }
    await thread.sleep(BURST_PAUSE_MS_MAX * random.next());
  }

  private async attempt({ name }: Host, step: Step): Promise<boolean> {
    const startMs = this.cluster.simulation.nowMs;
    this.counts.operations++;
    try {
      await step();
      return true;
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      if (!this.cluster.excuses.explain(String(error), startMs))
        throw new InvariantError(`no fault explains this error of ${name}: ${(error as Error).stack}`);
      this.counts.failed++;
      const line = `${name} ${String(error)}`;
      if (!this.logged.has(line)) this.cluster.log(line);
      this.logged.add(line);
      return false;
    }
  }

  private async createContainers({ thread, pool, open }: Client): Promise<void> {
    await pool.contCreate({ label: 'objects', props: REDUNDANT });
    const objects = await open('objects');
    while (this.probes.length < PROBES) this.probes.push(await objects.kvCreate({ class: 'RP_2G1' }));
    await thread.require<{ dfsContCreate: typeof dfsContCreate }>('@daos/dfs').dfsContCreate(pool, { label: 'files', props: REDUNDANT });
    if (this.cluster.settings.theme === 'fullPool') await pool.contCreate({ label: 'filler', props: REDUNDANT });
    if (this.cluster.settings.isMixed) await pool.contCreate({ label: 'plain', props: { rd_fac: '0' } });
  }
}

/** A timeout, and for some calls a signal that aborts them while they are under way. */
function impatiently({ host, timers }: SimThread): OpOptions {
  const { random } = host.process;
  const timeoutMs = pick(random, TIMEOUTS_MS);
  if (random.next() >= ABORTED_SHARE) return { timeoutMs };
  const controller = new AbortController();
  timers.setTimeout(() => controller.abort(), pick(random, ABORT_AFTER_MS));
  return { timeoutMs, signal: controller.signal };
}
