import { pause } from '@daos/common';
import type { VosUsage } from '@daos/vos';

import { UsageEffort } from '../../types.js';
import type { UsageBounds } from './bounds.js';
import { waitAtMost } from './wait_at_most.js';

/** By effort: after a count, no other starts for `rest` times its duration. That bounds the share of the target's time. */
const EFFORTS: Readonly<Record<number, { readonly rest: number; readonly waitMs: number }>> = {
  [UsageEffort.ESTIMATE]: { rest: 1, waitMs: 2000 },
  [UsageEffort.BACKGROUND]: { rest: 50, waitMs: 0 },
  [UsageEffort.FRESH]: { rest: 10, waitMs: 1000 },
  [UsageEffort.EXACT]: { rest: 1, waitMs: 2000 },
};

/** Decides when a container's use on a target is counted again. A count reads the container's whole index. */
export class UsageCounter {
  private running: Promise<number> | undefined;
  private last = { endedMs: 0, tookMs: 0 };
  private readonly stopping = new AbortController();

  constructor(
    readonly usage: VosUsage,
    private readonly scan: (signal: AbortSignal) => Promise<number>,
  ) {}

  /** The bounds, after as much counting as the effort allows. */
  async measure(effort: number): Promise<UsageBounds> {
    const { usage } = this;
    const { rest = 1, waitMs = 0 } = EFFORTS[effort] ?? {};
    const isKnown = usage.isCounted && (usage.lowBytes === usage.highBytes || effort === UsageEffort.ESTIMATE);
    const restMs = this.last.endedMs + rest * this.last.tookMs - performance.now();
    const exactBytes = isKnown || restMs > waitMs ? undefined : await this.countWithin(restMs, waitMs);
    const { isCounted, lowBytes, highBytes } = usage;
    return { isCounted, highBytes, lowBytes: Math.min(highBytes, exactBytes ?? lowBytes) };
  }

  get bounds(): UsageBounds {
    const { isCounted, lowBytes, highBytes } = this.usage;
    return { isCounted, lowBytes, highBytes };
  }

  /** Resolves when no count is under way. Never rejects. */
  async idle(): Promise<void> {
    await Promise.allSettled([this.running]);
  }

  stop(): void {
    this.stopping.abort();
  }

  /** The result of a count that begins after this call: an earlier one may have missed a removal. Undefined when it takes longer. */
  private async countWithin(restMs: number, waitMs: number): Promise<number | undefined> {
    let bytes: number | undefined;
    const untilMs = performance.now() + waitMs;
    const counting = async (): Promise<void> => {
      if (this.running) {
        await this.idle();
        if (performance.now() >= untilMs) return;
      } else if (restMs > 0) await pause(restMs, this.stopping.signal);
      bytes = await (this.running ??= this.count());
    };
    await waitAtMost(counting(), waitMs);
    return bytes;
  }

  private async count(): Promise<number> {
    const startedMs = performance.now();
    try {
      return await this.scan(this.stopping.signal);
    } finally {
      const endedMs = performance.now();
      this.last = { endedMs, tookMs: endedMs - startedMs };
      this.running = undefined;
    }
  }
}
