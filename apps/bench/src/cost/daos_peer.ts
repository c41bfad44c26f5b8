import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { TAG_SWIM } from '@daos/cart';
import { daosInit, type Container, type Pool } from '@daos/client';
import { ControlClient, loadControlConfig, setEngineLogMasks } from '@daos/control';
import { configureLogging, telemetry } from '@daos/gurt';
import { LocalSystem, POOL_LABEL } from '@daos/local-app';
import { readAllEngines } from '@daos/metrics-app';

import { sumOf } from '../measure/host_counters.js';
import { measure } from '../measure/latency.js';
import type { Redundancy, Workload } from './catalog.js';
import { prepareCall, type Call } from './daos_operations.js';
import { kernelCounters, untilIdle, type Counters, type Measurement, type Peer, type PeerOptions } from './peer.js';
import { parseFrameTrace, serialRoundTrips } from './round_trips.js';

const CONTAINER_LABEL = 'cost';
/** The pause lets the messages that follow an operation finish before the next one is traced. */
const TRACED = { operations: 8, pauseMs: 10 };
const TRACE_MASK = 'hg=DEBUG';

/** A temporary DAOS system, with this process as its client. */
export class DaosPeer implements Peer {
  private readonly system: LocalSystem;
  /** In the order of opening. */
  private readonly handles: { close(): Promise<void> }[] = [];
  private pool: Pool | undefined;
  private cont: Container | undefined;

  constructor(private readonly options: PeerOptions) {
    this.system = new LocalSystem({ dir: options.dir, engines: options.engines, targets: 1 });
  }

  supports(): boolean {
    return true;
  }

  async start(): Promise<void> {
    await this.system.start();
    const daos = await daosInit({ agentDir: this.system.agentDir });
    this.handles.push(daos);
    this.pool = await daos.poolConnect(POOL_LABEL);
    this.handles.push(this.pool);
  }

  async measure(redundancy: Redundancy, workload: Workload): Promise<Measurement> {
    const { dir, inFlight, warmUp, seconds, signal } = this.options;
    this.cont ??= await this.createContainer(redundancy);
    const call = await prepareCall(this.cont, redundancy.objectClass, workload);
    let calls = 0;
    const next = (): ReturnType<Call> => {
      signal.throwIfAborted();
      return call(calls++);
    };
    const pids = this.system.enginePids();
    const kernel = (): Counters => ({ ...kernelCounters(process.pid, pids, dir), operations: calls * (workload.batch ?? 1) });

    const start = kernel();
    await measure(inFlight, inFlight, next, { secondsMin: warmUp });
    // Reading the metrics costs CPU time, so it happens outside the kernel's counters.
    const before = { ...(await this.metrics()), ...kernel() };
    await measure(inFlight, inFlight, next, { secondsMin: seconds });
    const after = { ...kernel(), ...(await this.metrics()) };
    return { start, before, after, roundTrips: await this.traceRoundTrips(next) };
  }

  /** Destroying the container ends its aggregation, and frees its space for the next class. */
  async settle(): Promise<void> {
    if (!this.cont) return;
    await this.cont.close();
    this.cont = undefined;
    await this.pool?.contDestroy(CONTAINER_LABEL);
    await untilIdle(this.system.enginePids());
  }

  async stop(): Promise<void> {
    try {
      for (const handle of this.handles.splice(0).reverse()) await handle.close();
    } finally {
      await this.system.stop();
    }
  }

  private async createContainer({ extraShards }: Redundancy): Promise<Container> {
    if (!this.pool) throw new Error('the DAOS system is not started');
    await this.pool.contCreate({ label: CONTAINER_LABEL, props: { rd_lvl: 'rank', rd_fac: `${extraShards}` } });
    return this.pool.contOpen(CONTAINER_LABEL, { mode: 'rw' });
  }

  private async metrics(): Promise<Pick<Counters, 'messages' | 'logFlushes'>> {
    const all = [...telemetry.snapshot('net'), ...(await readAllEngines(this.system.agentDir, ''))];
    const frames = all.filter(({ path }) => path.includes('/hg/frames_sent/') && !path.endsWith(`/ctx_${TAG_SWIM}`));
    const logWrites = all.filter(({ path }) => path.includes('/vos_wal/wal_dur/'));
    return { messages: sumOf(frames, ({ value }) => value), logFlushes: sumOf(logWrites, ({ stats }) => stats?.sampleSize ?? 0) };
  }

  /** Runs a few operations one at a time, while the client and the engines log their frames. */
  private async traceRoundTrips(operation: () => Promise<unknown>): Promise<number> {
    const { logDir } = this.system.folder;
    const intervals: (readonly [bigint, bigint])[] = [];
    await this.setEngineMasks(TRACE_MASK);
    configureLogging({ mask: TRACE_MASK, file: join(logDir, 'client.log') });
    try {
      while (intervals.length < TRACED.operations) {
        await sleep(TRACED.pauseMs);
        const fromNs = process.hrtime.bigint();
        await operation();
        intervals.push([fromNs, process.hrtime.bigint()]);
      }
    } finally {
      configureLogging({ mask: 'hg=ERR', file: '' });
    }
    await this.setEngineMasks(undefined);
    const logs = await Promise.all((await readdir(logDir)).map((name) => readFile(join(logDir, name), 'utf8')));
    const events = logs.flatMap(parseFrameTrace);
    const client = `${process.pid}/${process.pid}`;
    const roundTrips = intervals.map(([fromNs, toNs]) => serialRoundTrips(events, client, fromNs, toNs));
    if (roundTrips.includes(0)) throw new Error('the frame trace is incomplete; unset DD_SUBSYS and D_LOG_FORMAT');
    return Math.min(...roundTrips);
  }

  private async setEngineMasks(masks: string | undefined): Promise<void> {
    using admin = new ControlClient(await loadControlConfig(this.system.controlConfig));
    const { answers } = await setEngineLogMasks(admin, { masks });
    if (answers.length === 0) throw new Error("the engines' log masks could not be set");
  }
}
