import { LRUCache } from 'lru-cache';

import { assert } from './assert.js';

/** A map that keeps the most recently used entries, up to a total weight of `limit`. */
export class LruMap<K, V> {
  /** The values are boxed, because the cache takes `undefined` for a deletion. */
  private readonly entries: LRUCache<NonNullable<K>, readonly [V]>;

  /** `onEvict` sees entries that fall out at the limit, not those removed by `delete` or `clear`. */
  constructor(
    readonly limit: number,
    onEvict?: (key: K, value: V) => void,
  ) {
    assert(Number.isInteger(limit) && limit > 0, 'an LRU map holds at least one entry');
    const disposeAfter = ([value]: readonly [V], key: K, reason: LRUCache.DisposeReason): void => {
      if (reason === 'evict') onEvict?.(key, value);
    };
    // with `max`, an empty cache would take the memory of a full one
    this.entries = new LRUCache<NonNullable<K>, readonly [V]>({
      maxSize: limit,
      ...(onEvict && { disposeAfter }),
    });
  }

  get size(): number {
    return this.entries.size;
  }

  get weight(): number {
    return this.entries.calculatedSize;
  }

  /** The value, which becomes the most recently used. */
  get(key: K): V | undefined {
    return this.entries.get(key as NonNullable<K>)?.[0];
  }

  /** The value, leaving the order of use alone. */
  peek(key: K): V | undefined {
    return this.entries.peek(key as NonNullable<K>)?.[0];
  }

  has(key: K): boolean {
    return this.entries.has(key as NonNullable<K>);
  }

  /** `weight` is a positive integer of at most `limit`. */
  set(key: K, value: V, weight = 1): void {
    this.entries.set(key as NonNullable<K>, [value], { size: weight });
  }

  delete(key: K): boolean {
    return this.entries.delete(key as NonNullable<K>);
  }

  clear(): void {
    this.entries.clear();
  }

  /** Keys from the least to the most recently used. The current one may be deleted meanwhile. */
  keys(): IterableIterator<K> {
    return this.entries.rkeys();
  }

  /** The values at the time of the call, in the same order. */
  values(): IterableIterator<V> {
    return Array.from(this.keys(), (key) => this.peek(key) as V).values();
  }
}
