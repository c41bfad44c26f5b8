import { isDaosError } from '@daos/common';
import type { DcPool } from '@daos/pool/dc';
import { POOL_QUERY_HEADROOM } from '@daos/pool/rpc';

/** After this long, the writes of other clients may have outdated a measurement. */
const FRESH_MS = 5000;
/** A client that runs out of headroom measures again, but at most once for this many arrays. */
const ARRAYS_PER_QUERY = 64;
const QUERY_TIMEOUT_MS = 2000;
/** What an array takes of the index: its keys, and a value that is too small for the data file. */
const KEYS_BYTES = 512;
const INLINE_BYTES_MAX = 4096;

/**
 * How much each target can take before it is fuller than the rest of its pool, as the pool service last reported it, and how much of that
 * this client has used since. Targets are given by ID. Without a measurement there is no headroom.
 */
export class Headroom {
  private measured: { readonly dataBytes: readonly number[]; readonly indexBytes: readonly number[] } | undefined;
  /** Since the last query: the part of each target's headroom that was taken, the largest of them, and the arrays asked about. */
  private taken: number[] = [];
  private takenMax = 0;
  private arrays = 0;
  private queriedMs = -Infinity;
  private querying: Promise<void> | undefined;

  constructor(private readonly pool: DcPool) {}

  measure(): Promise<void> {
    return (this.querying ??= this.query().finally(() => (this.querying = undefined)));
  }

  /** How many first chunks of this size fit each of the targets. An outdated measurement is renewed in the background. */
  capacityOf(targets: readonly number[], bytes: number): number {
    const isRunningOut = ++this.arrays >= ARRAYS_PER_QUERY && this.takenMax > 0.5;
    if (isRunningOut || performance.now() - this.queriedMs > FRESH_MS) void this.measure();
    return Math.min(...targets.map((target) => this.capacityAt(target, bytes)));
  }

  /** Charges a first chunk to the targets. False when one has no headroom left. */
  take(targets: readonly number[], bytes: number): boolean {
    const takenWith = (target: number): number => (this.taken[target] ?? 0) + 1 / this.capacityAt(target, bytes);
    if (targets.some((target) => takenWith(target) > 1)) return false;
    for (const target of targets) this.takenMax = Math.max(this.takenMax, (this.taken[target] = takenWith(target)));
    return true;
  }

  private capacityAt(target: number, bytes: number): number {
    const [data = 0, index = 0] = [this.measured?.dataBytes[target], this.measured?.indexBytes[target]];
    return Math.min(data / bytes, index / (KEYS_BYTES + Math.min(bytes, INLINE_BYTES_MAX)));
  }

  private async query(): Promise<void> {
    try {
      this.measured = (await this.pool.call(POOL_QUERY_HEADROOM, {}, { timeoutMs: QUERY_TIMEOUT_MS })).body;
    } catch (error) {
      if (!isDaosError(error)) throw error;
      // Placement by hash needs no measurement, so creates go on without the service.
      this.measured = undefined;
    }
    this.taken = [];
    this.takenMax = this.arrays = 0;
    this.queriedMs = performance.now();
  }
}
