import { LruMap } from '@daos/gurt';

/** Below this, the largest fact would displace too many others. */
export const CACHE_BYTES_MIN = 1 << 20;

/** What a cache accounts for. */
export interface Charged {
  /** It has been displaced, and is no longer accounted for. */
  evicted(): void;
}

/**
 * The memory that the caches of several keyspaces share. A read that found nothing leaves a *trace*, with the weight that its result would
 * have. So only what is read again before it would have been displaced gets loaded, and a scan displaces no fact.
 */
export class CacheBudget {
  /** @internal */
  readonly facts: LruMap<Charged, true>;
  /** @internal */
  readonly traces: LruMap<Charged, true>;

  /** `bytes` is at least `CACHE_BYTES_MIN`. */
  constructor(bytes: number) {
    if (!Number.isSafeInteger(bytes) || bytes < CACHE_BYTES_MIN) throw new RangeError(`a cache needs at least ${CACHE_BYTES_MIN} bytes`);
    this.facts = new LruMap(bytes, (charged) => charged.evicted());
    this.traces = new LruMap(bytes, (charged) => charged.evicted());
  }

  get usedBytes(): number {
    return this.facts.weight;
  }
}
