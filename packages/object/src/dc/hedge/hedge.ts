import type { Endpoint } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';
import { systemClock, type Clock, type Timer } from '@daos/gurt';

/** A read that has waited this long makes the client probe its group. */
const SLOW_MS = 300;
/** A target that does not reply to a probe within this time is hung. */
export const PROBE_TIMEOUT_MS = 500;
/** The result of a probe is reused for this long. */
const PROBE_VALID_MS = 500;
const TICK_MS = 100;
const TAGS_MAX = 1024;

/** One attempt of an operation that other targets of its group could serve too. */
export interface HedgedRead {
  /** Where the attempt went. */
  readonly endpoint: Endpoint;
  /** All targets in service of its group. */
  peers(): readonly Endpoint[];
  /** Looks for an alternative to a hung target. It may fail. */
  onHung?(): Promise<unknown>;
  /** Whether the targets that are not hung suffice for the read. */
  hasAlternative(): boolean;
}

interface Pending {
  readonly read: HedgedRead;
  readonly cancel: (error: DaosError) => void;
  checkAtMs: number;
}

interface Probe {
  isHung: boolean;
  /** Infinity while it is in flight. */
  validUntilMs: number;
  ended: Promise<void>;
}

/**
 * Moves reads away from hung targets, long before their RPCs time out.
 *
 * 1. A read that is slow makes the client probe all targets of its group at once, so several hung targets cost no more than one.
 * 2. If the read's own target misses the probe and the others suffice, the RPC is cancelled with DER_TIMEDOUT and the read fails over.
 *    A target that replies keeps the read, however long that takes: large reads and reads that wait for a lease are never repeated.
 * 3. Later reads avoid hung targets, and repeat the probe in the background until one succeeds.
 */
export class Hedge {
  private readonly pending = new Set<Pending>();
  private readonly probes = new Map<number, Probe>();
  private timer: Timer | undefined;

  /** `ping` fails with DER_TIMEDOUT after `PROBE_TIMEOUT_MS`. */
  constructor(
    private readonly ping: (endpoint: Endpoint) => Promise<unknown>,
    private readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'> = systemClock,
  ) {}

  /** Watches an attempt until the returned function is called. */
  watch(read: HedgedRead, cancel: (error: DaosError) => void): () => void {
    const entry = { read, cancel, checkAtMs: this.clock.monotonicMs() + SLOW_MS };
    this.pending.add(entry);
    this.timer ??= this.clock.setTimer(TICK_MS, () => this.tick());
    return () => this.pending.delete(entry);
  }

  /** Whether the target missed its last probe. */
  isHung(endpoint: Endpoint): boolean {
    if (this.probes.size === 0 || this.probes.get(keyOf(endpoint))?.isHung !== true) return false;
    void this.probe(endpoint);
    return true;
  }

  private tick(): void {
    const nowMs = this.clock.monotonicMs();
    for (const entry of this.pending) if (nowMs >= entry.checkAtMs) void this.check(entry);
    this.timer = this.pending.size > 0 ? this.clock.setTimer(TICK_MS, () => this.tick()) : undefined;
  }

  private async check(entry: Pending): Promise<void> {
    const { read } = entry;
    entry.checkAtMs = Infinity;
    await Promise.all(read.peers().map((peer) => this.probe(peer)));
    if (read.onHung && this.pending.has(entry) && this.isHung(read.endpoint)) await read.onHung().catch(() => undefined);
    entry.checkAtMs = this.clock.monotonicMs() + PROBE_VALID_MS;
    if (!this.pending.has(entry) || !this.isHung(read.endpoint) || !read.hasAlternative()) return;
    entry.cancel(new DaosError('TIMEDOUT', `rank ${read.endpoint.rank} did not reply to a probe within ${PROBE_TIMEOUT_MS} ms`));
  }

  private probe(endpoint: Endpoint): Promise<void> {
    const key = keyOf(endpoint);
    const last = this.probes.get(key);
    if (last && this.clock.monotonicMs() < last.validUntilMs) return last.ended;
    const end = (error?: unknown): void => {
      // A refused connection is no hang: reads notice it at once by themselves.
      probe.isHung = isDaosError(error, 'TIMEDOUT');
      probe.validUntilMs = this.clock.monotonicMs() + PROBE_VALID_MS;
    };
    const probe: Probe = { isHung: last?.isHung ?? false, validUntilMs: Infinity, ended: this.ping(endpoint).then(() => end(), end) };
    this.probes.set(key, probe);
    return probe.ended;
  }
}

function keyOf({ rank, tag }: Endpoint): number {
  return rank * TAGS_MAX + tag;
}
