import type { Clock } from '@daos/gurt';

import { IoQueue } from './io_queue.js';
import { KICKED_MAX, PoolRequests, type Queued, type SchedItem } from './pool_requests.js';
import type { SchedTierSpace } from './pressure.js';
import { COSTS_US, isClientIo, ReqFlag, ReqType, type PoolReqType } from './request_type.js';

/** Longest that one cycle is expected to take. */
export const CYCLE_MS_MAX = 128;
const ROUND_TRIP_MS = 100;
/** Client requests that may wait. */
export const QUEUED_MAX = 1_048_576;
const ID_MAX = 0xffff_ffff;

export interface SchedulerOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Everything runs at once, in the order of arrival. */
  readonly isDisabled?: boolean;
  /** After so long at the highest pressure nobody waits for space any more. */
  readonly hopelessAfterMs: number;
  /** Client requests that may wait; default `QUEUED_MAX`. */
  readonly queuedMax?: number;
}

/**
 * Decides when the requests of one target's xstream run. A pure core: `enqueue` and `cycle` are called by a driver,
 * time is the injected clock's.
 *
 * A request of a client runs at once while its pool has space and nothing waits before it. Everything else is queued
 * under its pool; `cycle` then lets each class run as its share of the recent past allows (see `shares.ts`), client
 * requests in the order of their arrival. Whatever the shares say, a request runs when it may not be delayed, when its
 * sender would give up soon, when its pool is gone and when the xstream stops.
 */
export class Scheduler {
  private readonly pools = new Map<string, PoolRequests>();
  private readonly io = new IoQueue<Queued>();
  /** Removed pools of which something is queued. */
  private leaving: PoolRequests[] = [];
  /** Queued, by class, over all pools. */
  private readonly counts = [0, 0, 0, 0, 0];
  private cycleNo = 0;
  private startedAtOnce = 0;
  private lastId = 0;
  private nowMs: number;
  private isStopping = false;
  hopelessAfterMs: number;

  constructor(private readonly options: SchedulerOptions) {
    this.hopelessAfterMs = options.hopelessAfterMs;
    this.nowMs = options.clock.monotonicMs();
  }

  /** From now on requests of the pool are scheduled, from scratch; those of unknown pools run at once. */
  addPool(uuid: string, space: () => readonly SchedTierSpace[]): void {
    this.removePool(uuid);
    const pool = new PoolRequests(uuid, space);
    pool.look(this.options.clock.monotonicMs());
    this.pools.set(uuid, pool);
  }

  /** What is queued of the pool runs in the next cycle. */
  removePool(uuid: string): void {
    const pool = this.pools.get(uuid);
    if (!pool) return;
    pool.isGone = true;
    this.leaving.push(pool);
    this.pools.delete(uuid);
  }

  pool(uuid: string): PoolRequests | undefined {
    return this.pools.get(uuid);
  }

  /** False while everything runs at once. */
  get isQueueing(): boolean {
    return !this.isStopping && this.options.isDisabled !== true;
  }

  get queuedIo(): number {
    return this.io.length;
  }

  get queuedCount(): number {
    let count = 0;
    for (const one of this.counts) count += one;
    return count;
  }

  /** True when a client's request runs now, and counts it. The hot path: no clock, no allocation. */
  startsNow(pool: PoolRequests, type: PoolReqType, flags: number): boolean {
    if (!this.isQueueing) return true;
    const mayStart =
      (flags & ReqFlag.NO_DELAY) !== 0 || (pool.pressure.level === 0 && pool.queuedIo === 0 && this.startedAtOnce < KICKED_MAX);
    if (!mayStart) return false;
    this.startedAtOnce++;
    pool.window.add(type, this.cycleNo);
    return true;
  }

  /**
   * Queues a request. Returns 0, or when it would wait longer than its sender does, the id with which it may be sent
   * again to keep its place. `enqueueId` is that id, 0 at first.
   */
  enqueue(pool: PoolRequests, item: SchedItem, enqueueId = 0): number {
    if (enqueueId !== 0) item.flags |= ReqFlag.RESENT;
    const id = enqueueId !== 0 ? enqueueId : this.nextId();
    if (isClientIo(item.type) && this.isOverloaded(item)) return id;
    const queued: Queued = { id, pool, item, sinceMs: this.options.clock.monotonicMs() };
    if (!isClientIo(item.type)) pool.addSystem(queued);
    else if (enqueueId !== 0) this.io.addResent(queued);
    else this.io.add(queued);
    pool.queued[item.type]++;
    this.counts[item.type] = (this.counts[item.type] as number) + 1;
    return 0;
  }

  /**
   * Runs what may run, and begins the next cycle. Returns how many requests ran since the cycle began.
   * `isLong`: it has spanned many iterations of the event loop, and slides the window by one cycle for each request.
   */
  cycle(isLong = false): number {
    this.nowMs = this.options.clock.monotonicMs();
    this.cycleNo += isLong ? Math.max(1, this.startedAtOnce) : 1;
    let ran = this.startedAtOnce;
    this.startedAtOnce = 0;
    const run = (queued: Queued): boolean => {
      if (!this.mayRun(queued)) return false;
      this.start(queued);
      ran++;
      return true;
    };
    if (this.leaving.length > 0) for (const pool of this.leaving.splice(0)) pool.offerSystem(run);
    for (const pool of this.pools.values()) {
      if (!pool.hasQueued) pool.look(this.nowMs);
      else {
        pool.share(this.cycleNo, this.nowMs, this.hopelessAfterMs);
        pool.offerSystem(run);
      }
    }
    if (this.queuedIo > 0) this.io.offer(run);
    return ran;
  }

  /** Nothing waits any more: what is queued runs now, what comes runs at once. */
  stop(): void {
    this.isStopping = true;
    this.cycle();
  }

  private mayRun({ pool, item, sinceMs }: Queued): boolean {
    if (this.isStopping || pool.isWithinShare(item.type) || (item.flags & ReqFlag.NO_DELAY) !== 0) return true;
    return item.timeoutMs > CYCLE_MS_MAX && this.nowMs - sinceMs > item.timeoutMs - CYCLE_MS_MAX;
  }

  private start({ pool, item }: Queued): void {
    pool.kick(item.type, this.cycleNo);
    this.counts[item.type] = (this.counts[item.type] as number) - 1;
    item.run();
  }

  private isOverloaded({ flags, timeoutMs }: SchedItem): boolean {
    if ((flags & ReqFlag.NO_REJECT) !== 0) return false;
    let costUs = 0;
    let count = 0;
    for (const type of [ReqType.UPDATE, ReqType.FETCH]) {
      costUs += (this.counts[type] as number) * (COSTS_US[type] as number);
      count += this.counts[type] as number;
    }
    // half as much again for the system's own work
    const waitMs = (costUs / 1000) * 1.5 + CYCLE_MS_MAX + ROUND_TRIP_MS;
    return waitMs > timeoutMs || count > (this.options.queuedMax ?? QUEUED_MAX);
  }

  private nextId(): number {
    this.lastId = (this.lastId % ID_MAX) + 1;
    return this.lastId;
  }
}
