import type { Pool, daosInit } from '@daos/client';
import type { PoolHealth } from '@daos/proto/mgmt/pool';
import { InvariantError, type Fault, type SimThread } from '@daos/simulation';

import type { Cluster } from './cluster.js';
import { endOf, failedServersOf } from './faults.js';
import { stamp, stampOf } from './workloads/workload.js';

const LABEL = 'archive';
/** A failure may cost one failover of the pool service, and no more. The other calls have the library's default. */
const CONNECT_TIMEOUT_MS = 20_000;
/** Each program asks the ranks in another order, and only some orders meet the hung ones. */
const STARTS_PER_HANG = 5;
/** By redundancy factor. */
const CLASSES = { 1: ['RP_2GX', 'EC_2P1G1'], 2: ['RP_3GX', 'EC_2P2G1'] };
/** In the index, and larger than a stripe. */
const VALUE_BYTES = [8, 8, 20_000];

/** Programs that start during faults, on a host that has none: each attaches, connects, opens a container and reads. */
export class Newcomers {
  private readonly thread: SimThread;
  private readonly factor: keyof typeof CLASSES;

  constructor(private readonly cluster: Cluster) {
    this.thread = cluster.launch(cluster.simulation.process('newcomer', () => undefined)).main;
    this.factor = cluster.settings.serviceReplicas === 5 ? 2 : 1;
  }

  /** Stores what the programs read, with as much redundancy as the pool service has. */
  prepare(): Promise<void> {
    return this.connected(async (pool) => {
      await pool.contCreate({ label: LABEL, props: { rd_fac: `${this.factor}`, ec_cell_sz: '4KiB' } });
      const container = await pool.contOpen(LABEL, { mode: 'rw' });
      for (const name of CLASSES[this.factor]) {
        const kv = await container.kv(name, { class: name });
        for (const [i, bytes] of VALUE_BYTES.entries()) await kv.put(`key ${i}`, stamp(i + 1, bytes));
      }
    });
  }

  /**
   * Starts a program during each fault of the servers; the faults' times count from now. A program may fail only if more servers have
   * failed by then than `health`, the report from before the faults, tolerates. One that is back still counts: it may await its rebuild.
   */
  async startDuring(faults: readonly Fault[], health: PoolHealth | undefined): Promise<void> {
    const { simulation, settings } = this.cluster;
    const [beginMs, tolerated] = [simulation.nowMs, toleranceOf(health)];
    const isHang = faults.every(({ kind, at }) => (kind === 'stall' || kind === 'mute') && at === faults[0]?.at);
    const judge = (error: unknown): void => {
      if (error instanceof InvariantError) throw error;
      const struck = faults.filter(({ at }) => beginMs + at <= simulation.nowMs);
      const failed = new Set(struck.flatMap((fault) => failedServersOf(fault, settings)));
      const text = `a new program has failed beside ${failed.size} failures, with ${tolerated} tolerated: ${String(error)}`;
      if (failed.size <= tolerated || !this.cluster.excuses.explain(String(error), beginMs)) throw new InvariantError(text);
      this.cluster.log(text);
    };
    const startAt = async (ms: number): Promise<void> => {
      await this.thread.sleep(ms);
      await this.start().catch(judge);
    };
    const timesOf = (fault: Fault): number[] => [
      // mostly before the failure is detected
      fault.at + (endOf(fault) - fault.at) * this.thread.host.process.random.next() ** 3,
      ...Array.from({ length: isHang ? STARTS_PER_HANG : 0 }, () => fault.at + 1),
    ];
    const failures = faults.filter((fault) => failedServersOf(fault, settings).length > 0);
    await Promise.all(failures.flatMap(timesOf).map(startAt));
  }

  /** Runs one program. */
  start(): Promise<void> {
    const { simulation } = this.cluster;
    const startMs = simulation.nowMs;
    const log = (step: string): void => this.cluster.log(`newcomer has ${step} after ${Math.round(simulation.nowMs - startMs)} ms`);
    return this.connected(async (pool) => {
      log('connected');
      // the library gives the timeout to the search for the pool, and again to the connection
      if (simulation.nowMs - startMs > CONNECT_TIMEOUT_MS)
        throw new Error(`the connection did not succeed within ${CONNECT_TIMEOUT_MS} ms`);
      const container = await pool.contOpen(LABEL, { mode: 'ro' });
      for (const name of CLASSES[this.factor]) {
        const kv = await container.kv(name, { class: name });
        for (const i of VALUE_BYTES.keys()) {
          const found = stampOf(await kv.get(`key ${i}`));
          if (found !== i + 1) throw new InvariantError(`a new program has read ${found} instead of ${i + 1} from ${name}`);
        }
      }
      log('read');
    });
  }

  /** Unlike a read, this does not pass over a target in service that fails. */
  readAllShards(): Promise<void> {
    return this.connected(async (pool) => {
      const container = await pool.contOpen(LABEL, { mode: 'ro' });
      for (const name of CLASSES[this.factor]) {
        const { oid } = await container.kv(name, { class: name });
        await container.objOpen(oid, { mode: 'ro' }).verify(undefined);
      }
    });
  }

  private connected(work: (pool: Pool) => Promise<void>): Promise<void> {
    return this.thread.run(async () => {
      const daos = await this.thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
      try {
        await work(await daos.poolConnect('tank', { timeoutMs: CONNECT_TIMEOUT_MS }));
      } finally {
        // a close gives up after 15 s, which an election may exceed
        await daos.close().catch((error: unknown) => this.cluster.log(`newcomer ${String(error)}`));
      }
    });
  }
}

function toleranceOf(health: PoolHealth | undefined): number {
  const container = health?.containers.find(({ name }) => name === LABEL);
  if (!health || !container) throw new InvariantError(`the health report lacks the container ${LABEL}`);
  return Math.min(container.failures, health.serviceFailures, health.managementFailures ?? Infinity);
}
