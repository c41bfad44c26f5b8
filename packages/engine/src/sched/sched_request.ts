import { assert, type Timer } from '@daos/gurt';

import type { PoolRequests, SchedItem } from './pool_requests.js';
import { PRESSURE_LEVEL_SHORT } from './pressure.js';
import type { ReclaimBudget } from './reclaim_budget.js';
import { ReqFlag, ReqType } from './request_type.js';

/** What background work says of itself. */
export interface SchedAttributes {
  /** `ANONYM` belongs to no pool and only gives others their turn. */
  readonly type: ReqType;
  /** Ignored for `ANONYM`; work of an unknown pool counts as such. */
  readonly pool?: string;
  /** `ReqFlag` bits. */
  readonly flags?: number;
}

/** What a request handle needs of its xstream's scheduler. */
export interface SchedSide {
  readonly isStopping: boolean;
  /** Clients are active on some target of the engine. */
  readonly hasClients: boolean;
  readonly budget: ReclaimBudget;
  /** Runs the item when its class may run. */
  queue(pool: PoolRequests, item: SchedItem): void;
  /** False: everything runs at once. */
  readonly isQueueing: boolean;
  /** Runs after what is ready now. */
  defer(run: () => void): void;
  setTimer(delayMs: number, run: () => void): Timer;
  /** +1 when a handle falls asleep, -1 when it wakes up. */
  countSleep(by: number): void;
  /** Space pressure of the pool now, 0 (none) to 5. */
  levelOf(pool: PoolRequests): number;
  /** The item, which is queued, may not wait any longer. */
  hurry(pool: PoolRequests, item: SchedItem): void;
}

/**
 * Handle of work that goes on in the background of one xstream: at each `yield` it waits until its class may run.
 * One flow of control uses it: a handle waits for one thing at a time.
 */
export class SchedRequest {
  /** Resolves when the work is over: set by `XstreamScheduler.run`. */
  private done: Promise<void> = Promise.resolve();
  private waiting: SchedItem | undefined;
  private wake: (() => void) | undefined;
  private aborted = false;
  private isEnded = false;
  /** The time before this is charged, or was spent waiting. */
  private chargedToMs: number;

  constructor(
    private readonly side: SchedSide,
    private readonly type: ReqType,
    private readonly pool: PoolRequests | undefined,
    private readonly flags: number,
  ) {
    if (type === ReqType.GC && pool) pool.gcWorkers++;
    this.chargedToMs = side.budget.nowMs;
  }

  /** The work was told to end, or the xstream stops. */
  get isAborted(): boolean {
    return this.aborted || this.side.isStopping;
  }

  /** Gives others their turn; resolves when the work may go on. */
  yield(): Promise<void> {
    this.leaveBudget();
    return this.turn(this.flags);
  }

  /**
   * As `yield`, for work that reclaims space: beside clients it rests to stay within the `ReclaimBudget`, unless the pool is short of space.
   * `lag` is the multiple of the usual share that the work needs to keep up. `wakeup` ends the rest.
   */
  async pace(lag = 1): Promise<void> {
    const { side } = this;
    if (!side.isQueueing || !side.hasClients || this.spaceCheck() >= PRESSURE_LEVEL_SHORT) return this.yield();
    side.budget.join(this, lag);
    this.charge();
    await this.rest(side.budget.restMs);
    // The rest was its wait. Waiting for a share of the cycles too would keep the event loop spinning.
    await this.turn(this.flags | ReqFlag.NO_DELAY);
  }

  /** Sleeps for so many ms, or until `wakeup` or `abort`, also while the xstream stops; then waits for its turn. */
  async sleep(ms: number): Promise<void> {
    this.leaveBudget();
    if (ms > 0) await this.rest(ms);
    await this.turn(this.flags);
  }

  /** Waits for something that the work does not do itself: meanwhile it counts as asleep. */
  async whileAsleep<T>(promise: Promise<T>): Promise<T> {
    this.charge();
    this.countSleep(1);
    try {
      return await promise;
    } finally {
      this.countSleep(-1);
      this.chargedToMs = this.side.budget.nowMs;
    }
  }

  /** Ends a sleep. */
  wakeup(): void {
    this.wake?.();
  }

  /** Tells the work to end: it sleeps and waits no more. */
  abort(): void {
    this.aborted = true;
    this.wakeup();
    if (this.waiting && this.pool) this.side.hurry(this.pool, this.waiting);
  }

  /** Waits until work that `XstreamScheduler.run` began is over, after telling it to end if wanted. */
  async wait(abort = false): Promise<void> {
    if (abort) this.abort();
    await this.done;
  }

  /** Space pressure of the pool, 0 (none) to 5. */
  spaceCheck(): number {
    return this.pool ? this.side.levelOf(this.pool) : 0;
  }

  /** The work is over: it does not count as reclaiming space any more. */
  end(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.leaveBudget();
    if (this.type === ReqType.GC && this.pool) this.pool.gcWorkers--;
  }

  /** Runs work under this handle; its failure is the caller's, by the promise that comes back. */
  track(work: (request: SchedRequest) => Promise<void>): Promise<void> {
    const running = work(this).finally(() => this.end());
    this.done = running.catch(() => undefined);
    return running;
  }

  private turn(flags: number): Promise<void> {
    assert(!this.waiting && !this.wake, 'background work waits for one thing at a time');
    const { side, pool, type } = this;
    return new Promise((resolve) => {
      const run = (): void => {
        this.waiting = undefined;
        this.chargedToMs = side.budget.nowMs;
        resolve();
      };
      if (!pool || type === ReqType.ANONYM || this.aborted || !side.isQueueing) side.defer(run);
      else side.queue(pool, (this.waiting = { type, flags, timeoutMs: Infinity, run }));
    });
  }

  private async rest(ms: number): Promise<void> {
    assert(!this.waiting && !this.wake, 'background work waits for one thing at a time');
    if (ms <= 0 || this.aborted) return;
    const slept = new Promise<void>((resolve) => {
      const timer = this.side.setTimer(ms, () => this.wakeup());
      this.wake = () => {
        timer.cancel();
        this.wake = undefined;
        resolve();
      };
    });
    await this.whileAsleep(slept);
  }

  private charge(): void {
    const { budget } = this.side;
    budget.charge(this, this.chargedToMs);
    this.chargedToMs = budget.nowMs;
  }

  private leaveBudget(): void {
    this.charge();
    this.side.budget.leave(this);
  }

  private countSleep(by: number): void {
    this.side.countSleep(by);
    if (this.type === ReqType.GC && this.pool && !this.isEnded) this.pool.gcSleeping += by;
  }
}
