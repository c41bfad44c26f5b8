import { isDaosError } from '@daos/common';

import type { RankWatch } from './rank_watch.js';

/**
 * Why a rank does not renew its lease here. `hung`: it does not reply. `stopped`: it has announced a stop, and does not run.
 * `restarting`: its engine was seen not running. `cutOff`: another
 * replica reaches it. `idle`: it replies.
 */
export type SilenceCause = 'hung' | 'stopped' | 'restarting' | 'cutOff' | 'idle';

export interface Silence {
  readonly rank: number;
  readonly ms: number;
  /** Undefined until it has been probed. */
  readonly cause: SilenceCause | undefined;
  /** It has renewed here since this engine started. */
  readonly wasHeard: boolean;
}

interface Probed {
  cause?: SilenceCause;
  hasRestarted?: boolean;
  nextProbeMs: number;
}

/** Longer than the pause between two renewals. */
const SILENT_MS = 1500;
const PROBE_PAUSE_MS = 500;
/** A longer gap between two reviews means that this thread did not run, so it cannot have received renewals. */
const OWN_PAUSE_MS = 3000;

/** Finds the ranks that have stopped renewing their leases, and probes them for the cause. */
export class Silences {
  private readonly probed = new Map<number, Probed>();
  /** Ranks that have shown life in another way. */
  private readonly excused = new Map<number, number>();
  private listeningSinceMs: number;
  private reviewedMs: number;

  /** `helpers`: the other replicas. */
  constructor(
    private readonly watch: RankWatch,
    private readonly helpers: () => readonly number[],
  ) {
    this.listeningSinceMs = watch.startedMs;
    this.reviewedMs = watch.clock.monotonicMs();
  }

  /** The rank has joined the system again, and is about to open its pools. */
  restarted(rank: number): void {
    this.excused.set(rank, this.watch.clock.monotonicMs());
    this.probed.set(rank, { hasRestarted: true, nextProbeMs: 0 });
  }

  review(ranks: readonly number[]): Silence[] {
    const nowMs = this.watch.clock.monotonicMs();
    if (nowMs - this.reviewedMs > OWN_PAUSE_MS) this.listeningSinceMs = nowMs;
    this.reviewedMs = nowMs;
    return ranks.flatMap((rank) => {
      const heardMs = this.watch.holders.get(rank)?.heardMs ?? -Infinity;
      if (nowMs - heardMs < SILENT_MS) {
        if (heardMs > (this.excused.get(rank) ?? 0)) this.probed.delete(rank);
        return [];
      }
      const probed = this.probed.get(rank) ?? { nextProbeMs: 0 };
      this.probed.set(rank, probed);
      if (nowMs >= probed.nextProbeMs) void this.probe(rank, probed);
      const ms = nowMs - Math.max(heardMs, this.listeningSinceMs, this.excused.get(rank) ?? 0);
      return [{ rank, ms, cause: probed.cause, wasHeard: heardMs > -Infinity }];
    });
  }

  private async probe(rank: number, probed: Probed): Promise<void> {
    const { clock } = this.watch;
    probed.nextProbeMs = Infinity;
    const cause = await this.causeOf(rank);
    if (cause === 'restarting' || cause === 'stopped') probed.hasRestarted = true;
    probed.cause = probed.hasRestarted && cause !== 'stopped' ? 'restarting' : cause;
    probed.nextProbeMs = clock.monotonicMs() + PROBE_PAUSE_MS;
  }

  private async causeOf(rank: number): Promise<SilenceCause> {
    const { watch } = this;
    const failure = await watch.ping(rank);
    if (failure?.isRefused) return watch.holders.get(rank)?.report.isLeaving ? 'stopped' : 'restarting';
    if (!failure) return 'idle';
    const helpers = this.helpers().filter((helper) => helper !== rank);
    const views = await Promise.all(helpers.map((helper) => watch.probe(helper, [rank]).catch(orFailed)));
    return views.some((view) => view !== 'failed' && view.unreachable.length === 0) ? 'cutOff' : 'hung';
  }
}

function orFailed(error: unknown): 'failed' {
  if (!isDaosError(error)) throw error;
  return 'failed';
}
