import { performance } from 'node:perf_hooks';

import type { RpcHandler, RpcReply, RpcRequest } from '@daos/cart';
import { DaosError } from '@daos/common';
import { FailId, faults, getLogger, parseUnsigned, systemClock, type Clock, type Timer } from '@daos/gurt';

import type { PoolRequests, SchedItem } from './pool_requests.js';
import type { SchedTierSpace } from './pressure.js';
import { ReclaimBudget } from './reclaim_budget.js';
import { ReqFlag, type PoolReqType } from './request_type.js';
import { SchedMetrics } from './sched_metrics.js';
import { SchedRequest, type SchedAttributes, type SchedSide } from './sched_request.js';
import { Scheduler } from './scheduler.js';

/** How the requests of one RPC are scheduled. */
export interface RequestClass<Req, Rep> {
  readonly type: PoolReqType;
  pool(input: Req): string;
  /** `ReqFlag` bits; none by default. */
  flags?(input: Req): number;
  /** The id that `overloaded` gave to a request that is sent again; 0 at first. */
  enqueueId?(input: Req): number;
  /** A request waits no longer than so many ms, nor than its sender does; default 60 s. */
  readonly timeoutMs?: number;
  /** Reply that asks the sender to come back with the id. Without it, an overload is answered DER_TIMEDOUT. */
  overloaded?(enqueueId: number): Rep;
}

export interface XstreamSchedulerOptions {
  /** -1: the system xstream, where nothing is queued. */
  readonly target: number;
  readonly clock?: Clock;
  readonly environment?: NodeJS.ProcessEnv;
  /** The clients of the whole engine. Default: there are none. */
  readonly load?: { isIdle(): boolean } | undefined;
}

const REQUEST_TIMEOUT_MS = 60_000;
/** Default aggregation gap of 20 s, and 10 s more. */
const HOPELESS_AFTER_MS = 30_000;
const RELAX_MS = { min: 1, max: 100 } as const;
/** While nothing is queued, a cycle only checks the space and updates the metrics. It covers the requests of this long. */
const ACCOUNTING_MS = 10;
const log = getLogger('server');

/**
 * Scheduler of one xstream: runs the core's cycles, one per iteration of the event loop while something is queued. An idle xstream has
 * none.
 */
export class XstreamScheduler implements SchedSide {
  readonly budget: ReclaimBudget;
  private readonly load: XstreamSchedulerOptions['load'];
  private readonly core: Scheduler;
  private readonly clock: Clock;
  private readonly metrics: SchedMetrics | undefined;
  private readonly relaxMs: number;
  private isArmed = false;
  /** When the last cycle ended, and for how long the thread had been idle by then. */
  private endedAtMs: number;
  private idleMs = performance.nodeTiming.idleTime;
  /** Ends a cycle that is not urgent. */
  private later: Timer | undefined;
  /** Ends what waits for nothing: requests that a test has lost. */
  private readonly lost = new Set<() => void>();
  isStopping = false;

  constructor({ target, clock = systemClock, environment = process.env, load }: XstreamSchedulerOptions) {
    this.clock = clock;
    this.load = load;
    this.budget = new ReclaimBudget(clock);
    const isDisabled = target < 0 || isSet(environment['DAOS_SCHED_PRIO_DISABLED']);
    this.core = new Scheduler({ clock, isDisabled, hopelessAfterMs: HOPELESS_AFTER_MS });
    this.metrics = target < 0 ? undefined : new SchedMetrics(target);
    this.relaxMs = relaxInterval(environment);
    this.endedAtMs = clock.monotonicMs();
  }

  get isQueueing(): boolean {
    return this.core.isQueueing;
  }

  get hasClients(): boolean {
    return this.load?.isIdle() === false;
  }

  /** From now on requests of the pool are scheduled, by the space that its shard has. */
  addPool(uuid: string, space: () => readonly SchedTierSpace[]): void {
    this.core.addPool(uuid, space);
  }

  /** Requests of clients of the pool that ran here until now. */
  clientIoCount(uuid: string): number {
    return this.core.pool(uuid)?.window.clientIoCount ?? 0;
  }

  /** What waits of the pool runs now. */
  removePool(uuid: string): void {
    this.core.removePool(uuid);
    if (this.core.queuedCount > 0) this.arm();
  }

  /** Age below which aggregation leaves data alone: how long a full pool may hope for space depends on it. */
  setAggregationGap(gapMs: number): void {
    this.core.hopelessAfterMs = gapMs + 10_000;
  }

  /** Wraps a handler so that its requests are scheduled by their class; those of other engines have had their turn there. */
  scheduled<Req, Rep>(handler: RpcHandler<Req, Rep>, kind: RequestClass<Req, Rep>): RpcHandler<Req, Rep> {
    return (request) => {
      if (faults.check(FailId.LOST_REQUEST)) return this.lose(kind.timeoutMs ?? REQUEST_TIMEOUT_MS);
      const pool = this.core.pool(kind.pool(request.input));
      if (!pool) return handler(request);
      if (!this.core.startsNow(pool, kind.type, flagsOf(request, kind))) {
        return this.waitTurn(pool, request, handler, kind);
      }
      if (this.core.queuedCount > 0) this.arm();
      else this.later ??= this.clock.setTimer(ACCOUNTING_MS, this.account);
      return handler(request);
    };
  }

  /** A handle for background work that runs by itself; `end` it when the work is over. */
  request({ type, pool, flags = 0 }: SchedAttributes): SchedRequest {
    const known = pool === undefined ? undefined : this.core.pool(pool);
    return new SchedRequest(this, type, known, flags);
  }

  /** Starts background work and returns its handle. A failure is logged; `wait` resolves all the same. */
  run(attributes: SchedAttributes & { readonly name: string }, work: (request: SchedRequest) => Promise<void>): SchedRequest {
    const request = this.request(attributes);
    request.track(work).catch((error: unknown) => {
      log.error(`${attributes.name} failed: ${String(error)}`);
    });
    return request;
  }

  /** Nothing is queued any more: what waits runs now. Sleeping work is woken by its owner. */
  stop(): void {
    if (this.isStopping) return;
    this.isStopping = true;
    this.core.stop();
    this.cancelTimer();
    for (const end of [...this.lost]) end();
  }

  queue(pool: PoolRequests, item: SchedItem): void {
    this.core.enqueue(pool, item);
    this.arm();
  }

  defer(run: () => void): void {
    setImmediate(run);
  }

  setTimer(delayMs: number, run: () => void): Timer {
    return this.clock.setTimer(delayMs, run);
  }

  countSleep(by: number): void {
    this.metrics?.sleeping.add(by);
  }

  levelOf(pool: PoolRequests): number {
    return pool.look(this.clock.monotonicMs()).level;
  }

  hurry(pool: PoolRequests, item: SchedItem): void {
    pool.hurry(item);
    this.arm();
  }

  /** A request that is not answered while its sender waits. */
  private lose(timeoutMs: number): Promise<never> {
    return new Promise((_, reject) => {
      const end = (): void => {
        timer.cancel();
        this.lost.delete(end);
        reject(new DaosError('TIMEDOUT', 'the request was dropped'));
      };
      const timer = this.clock.setTimer(timeoutMs, end);
      this.lost.add(end);
    });
  }

  private waitTurn<Req, Rep>(
    pool: PoolRequests,
    request: RpcRequest<Req>,
    handler: RpcHandler<Req, Rep>,
    kind: RequestClass<Req, Rep>,
  ): Promise<RpcReply<Rep>> {
    const { input } = request;
    return new Promise((resolve, reject) => {
      const item: SchedItem = {
        type: kind.type,
        flags: flagsOf(request, kind),
        timeoutMs: Math.min(kind.timeoutMs ?? REQUEST_TIMEOUT_MS, request.timeLeftMs()),
        run: () => {
          try {
            resolve(handler(request));
          } catch (error) {
            reject(error as Error);
          }
        },
      };
      const refused = this.core.enqueue(pool, item, kind.enqueueId?.(input) ?? 0);
      if (refused === 0) return this.arm();
      this.metrics?.rejected.increment();
      if (kind.overloaded) resolve({ output: kind.overloaded(refused) });
      else reject(new DaosError('TIMEDOUT', `too many requests are queued on this target: ${this.core.queuedIo}`));
    });
  }

  private arm(): void {
    if (this.isArmed) return;
    this.isArmed = true;
    this.cancelTimer();
    setImmediate(() => {
      this.isArmed = false;
      this.turn();
    });
  }

  private readonly account = (): void => this.turn(true);

  private turn(isLong = false): void {
    this.cancelTimer();
    const ran = this.core.cycle(isLong);
    this.report(ran);
    if (this.core.queuedCount === 0) return;
    // what only waits for its share gets it by and by as cycles pass; clients that wait for space would spin
    if (ran > 0 || this.core.queuedIo === 0 || this.relaxMs === 0) this.arm();
    else this.later ??= this.clock.setTimer(this.relaxMs, () => this.arm());
  }

  private cancelTimer(): void {
    this.later?.cancel();
    this.later = undefined;
  }

  private report(ran: number): void {
    const { metrics } = this;
    if (!metrics) return;
    const now = this.clock.monotonicMs();
    const { idleTime } = performance.nodeTiming;
    const totalMs = now - this.endedAtMs;
    const idleMs = Math.min(totalMs, idleTime - this.idleMs);
    metrics.cycleMs.set(totalMs - idleMs);
    metrics.cycleSize.set(ran);
    metrics.waiting.set(this.core.queuedCount);
    metrics.relaxMs.increment(idleMs);
    metrics.totalMs.increment(totalMs);
    this.endedAtMs = now;
    this.idleMs = idleTime;
  }
}

/**
 * Whoever forwards a request holds memory and its client's time meanwhile: delayed once more, it would be answered when nobody
 * waits any longer.
 */
function flagsOf<Req, Rep>({ input, srcRank }: RpcRequest<Req>, { flags }: RequestClass<Req, Rep>): number {
  return (flags?.(input) ?? 0) | (srcRank === undefined ? 0 : ReqFlag.NO_DELAY);
}

/** 0: does not rest at all. */
function relaxInterval(environment: NodeJS.ProcessEnv): number {
  if (environment['DAOS_SCHED_RELAX_MODE'] === 'disabled') return 0;
  const text = environment['DAOS_SCHED_RELAX_INTVL'];
  if (text === undefined) return RELAX_MS.min;
  const ms = parseUnsigned(text, RELAX_MS.min, RELAX_MS.max);
  if (ms !== undefined) return ms;
  log.warn(`DAOS_SCHED_RELAX_INTVL=${text} is not ${RELAX_MS.min} to ${RELAX_MS.max} ms; using ${RELAX_MS.min}`);
  return RELAX_MS.min;
}

function isSet(text: string | undefined): boolean {
  return text !== undefined && text !== '' && text !== '0';
}
