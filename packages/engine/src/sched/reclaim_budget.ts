import type { Clock } from '@daos/gurt';

/** The share of a target's time that reclamation gets beside clients, while it keeps up. */
const SHARE = 0.05;
/** Slices run in bursts between rests of this length, because the slices of a burst share their log flush. */
const REST_MS_MIN = 100;
/** Limits what one stall of the thread or the disk is charged, and how late work notices that the clients have gone. */
const REST_MS_MAX = 4000;

/**
 * The time that aggregation and garbage collection may take of one target, for all of its pools together. Work is charged its elapsed time,
 * which includes its reads, writes and flushes, so the share holds for the disk as well as for the thread.
 */
export class ReclaimBudget {
  /** By worker: the multiple of the share that it needs to keep up. The highest applies to all, because they share one debt. */
  private readonly lags = new Map<object, number>();
  private repaidAtMs = -Infinity;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  /** How long a worker has to rest before its next slice. */
  get restMs(): number {
    const debtMs = this.repaidAtMs - this.nowMs;
    return debtMs < REST_MS_MIN ? 0 : debtMs;
  }

  join(worker: object, lag: number): void {
    this.lags.set(worker, lag);
  }

  leave(worker: object): void {
    this.lags.delete(worker);
  }

  /** Charges the time since `sinceMs`, if the worker has joined. */
  charge(worker: object, sinceMs: number): void {
    if (!this.lags.has(worker)) return;
    const { nowMs } = this;
    const share = Math.min(1, SHARE * Math.max(1, ...this.lags.values()));
    this.repaidAtMs = Math.min(Math.max(this.repaidAtMs, sinceMs) + (nowMs - sinceMs) / share, nowMs + REST_MS_MAX);
  }
}
