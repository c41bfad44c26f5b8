import { DaosError } from '@daos/common';

import type { Call } from './call.js';
import { QUEUE_MAX } from '../limits.js';
import type { NetMetrics } from '../net_metrics.js';
import { RpcFeature } from '../types.js';

interface Waiter {
  readonly call: Call;
  readonly start: () => void;
}

/** Bounds the calls of a context, or those of a kind, that are under way at a time, to all ranks together; the others wait in order. */
export class RpcQuota {
  private limit = 0;
  private underWay = 0;
  private waiting: Waiter[] = [];
  private isStarting = false;
  /** As the metric has it, which other quotas count in, too. */
  private shownWaiting = 0;

  constructor(private readonly metrics: NetMetrics) {}

  /** Calls under way at most; 0 is no bound, and then calls need not be brought here. */
  get max(): number {
    return this.limit;
  }

  /** Throws DER_INVAL for anything but a whole number from 0. */
  setMax(max: number): void {
    if (!Number.isInteger(max) || max < 0) throw new DaosError('INVAL', `invalid RPC quota ${max}`);
    this.limit = max;
    this.startWaiting();
  }

  /** Calls `start` when it is the call's turn, unless the call is settled by then. */
  admit(call: Call, start: () => void): void {
    if (this.waiting.length >= QUEUE_MAX) {
      call.fail(new DaosError('OVERLOAD_RETRY', `${call.subject}: too many queued RPCs (${QUEUE_MAX})`));
      return;
    }
    if (!this.hasRoom) this.metrics.quotaExceeded.increment();
    if (call.features & RpcFeature.QUEUE_FRONT) this.waiting.unshift({ call, start });
    else this.waiting.push({ call, start });
    this.startWaiting();
  }

  /** Every call that waits fails. */
  close(error: DaosError): void {
    for (const { call } of this.waiting.splice(0)) call.fail(error);
  }

  private get hasRoom(): boolean {
    return this.limit === 0 || this.underWay < this.limit;
  }

  /** A call may be settled while it is started; the loop that started it goes on then. */
  private startWaiting(): void {
    if (this.isStarting) return;
    this.isStarting = true;
    while (this.hasRoom) {
      const next = this.waiting.shift();
      if (!next) break;
      if (next.call.settled) continue;
      this.underWay++;
      const { onSettled } = next.call;
      next.call.onSettled = () => {
        onSettled?.();
        this.underWay--;
        this.startWaiting();
      };
      next.start();
    }
    this.isStarting = false;
    this.metrics.waiting.add(this.waiting.length - this.shownWaiting);
    this.shownWaiting = this.waiting.length;
  }
}
