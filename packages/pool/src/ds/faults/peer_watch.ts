import { TAG_SYSTEM, protoQuery, targetTag, type Endpoint } from '@daos/cart';
import { Retry, isConnectionRefused, pause } from '@daos/common';
import type { Xstream } from '@daos/engine';

import { POOL_LEASE } from '../../lease_rpc.js';

/** A port that did not reply. */
export interface ProbeFailure extends Endpoint {
  /** Nothing listens there, so the host is up and the engine is not running. */
  readonly isRefused: boolean;
}

interface Suspect {
  suspectedMs: number;
  failingSinceMs: number;
  failure?: ProbeFailure;
}

export const PROBE_TIMEOUT_MS = 2000;
const PROBE_PAUSE_MS = 500;
/** A peer is reported when every probe has failed for this long. */
const REPORT_AFTER_MS = 4000;
/** Probing ends when nothing has needed the peer for this long. */
const FORGET_MS = 60_000;
const PATROL_MS = 3000;
const MODULE = POOL_LEASE.opcode >>> 24;
const VERSION = (POOL_LEASE.opcode >>> 16) & 0xff;

/** Tells a broken link from a slow request: a peer that has delayed or failed a request is probed until it replies on all its ports. */
export class PeerWatch {
  private readonly suspects = new Map<number, Suspect>();
  /** By rank, for all pools together. */
  private readonly patrolledMs = new Map<number, number>();

  constructor(
    private readonly xs: Xstream,
    private readonly signal: AbortSignal,
  ) {}

  suspect(rank: number): void {
    const nowMs = performance.now();
    const known = this.suspects.get(rank);
    if (known) known.suspectedMs = nowMs;
    else if (rank !== this.xs.engine.rank) void this.watch(rank, { suspectedMs: nowMs, failingSinceMs: nowMs });
  }

  /**
   * Now and then probes the one of a pool's `ranks` that follows this rank. Without that, no server would notice the blocked port of a
   * target that leads all the writes which are waiting: only clients send to it.
   */
  patrol(ranks: readonly number[]): void {
    const own = ranks.indexOf(this.xs.engine.rank);
    const next = ranks[(own + 1) % ranks.length];
    const nowMs = performance.now();
    if (own < 0 || next === undefined || nowMs - (this.patrolledMs.get(next) ?? -Infinity) < PATROL_MS) return;
    this.patrolledMs.set(next, nowMs);
    this.suspect(next);
  }

  unreachable(): (Endpoint & { readonly seconds: number })[] {
    const nowMs = performance.now();
    return [...this.suspects.values()].flatMap(({ failure, failingSinceMs }) =>
      failure && nowMs - failingSinceMs >= REPORT_AFTER_MS
        ? [{ rank: failure.rank, tag: failure.tag, seconds: Math.floor((nowMs - failingSinceMs) / 1000) }]
        : [],
    );
  }

  /** The first port of a rank that fails. Every release replies to a protocol query, on the thread that owns the port. */
  async probe(rank: number): Promise<ProbeFailure | undefined> {
    const tags = [TAG_SYSTEM, ...Array.from({ length: this.xs.engine.targetCount }, (_, target) => targetTag(target))];
    const options = { timeoutMs: PROBE_TIMEOUT_MS, signal: this.signal };
    const failures = await Promise.all(
      tags.map((tag) =>
        protoQuery(this.xs.cart, { rank, tag }, MODULE, [VERSION], options).then(
          () => undefined,
          (error: unknown) => (Retry.isSilent(error) ? { rank, tag, isRefused: isConnectionRefused(error) } : undefined),
        ),
      ),
    );
    return failures.find((failure) => failure !== undefined);
  }

  private async watch(rank: number, suspect: Suspect): Promise<void> {
    this.suspects.set(rank, suspect);
    while (!this.signal.aborted && performance.now() - suspect.suspectedMs < FORGET_MS) {
      const failure = await this.probe(rank);
      if (!failure) break;
      suspect.failure = failure;
      await pause(PROBE_PAUSE_MS, this.signal);
    }
    this.suspects.delete(rank);
  }
}
