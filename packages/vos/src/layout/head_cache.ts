import { bytesEqual } from './bytes.js';
import type { Head } from './head.js';

/** Heads whose hashes have the same low bits and that are in the cache together. */
const WAYS_MAX = 8;

/**
 * Bounded cache of heads: eight places per hash, the most recent entry first. No list to maintain on a hit, no
 * strings as keys. A head that falls out is given to `onEvict`.
 */
export class HeadCache<H extends Head> {
  private readonly slots: (H | undefined)[];
  /** Hash of the head in each place: one that is not looked for is not touched. */
  private readonly hashes: Int32Array;
  private readonly ways: number;
  private readonly mask: number;

  /** Has 2^`slotBits` places. */
  constructor(
    slotBits: number,
    private readonly onEvict: (head: H) => void,
  ) {
    const places = 1 << slotBits;
    this.ways = Math.min(WAYS_MAX, places);
    this.slots = new Array<H | undefined>(places).fill(undefined);
    this.hashes = new Int32Array(places);
    this.mask = places - this.ways;
  }

  find(parent: number, key: Uint8Array, hash: number): H | undefined {
    const { hashes, ways } = this;
    const first = hash & this.mask;
    for (let at = first; at < first + ways; at++) {
      if (hashes[at] !== hash) continue;
      const head = this.slots[at];
      if (head?.parent === parent && bytesEqual(head.key, key)) return head;
    }
    return undefined;
  }

  add(head: H): void {
    const { slots, hashes, ways } = this;
    const first = head.hash & this.mask;
    head.isCached = true;
    let moving: H | undefined = head;
    for (let at = first; at < first + ways && moving !== undefined; at++) {
      const next: H | undefined = slots[at];
      slots[at] = moving;
      hashes[at] = moving.hash;
      moving = next;
    }
    if (moving === undefined) return;
    moving.isCached = false;
    this.onEvict(moving);
  }

  /** Takes out a head that is gone. */
  forget(head: H): void {
    const first = head.hash & this.mask;
    for (let at = first; at < first + this.ways; at++) if (this.slots[at] === head) this.slots[at] = undefined;
  }

  /** Forgets all heads, which must have been written: whoever still holds one has to look it up again. */
  clear(): void {
    for (const head of this.slots) if (head) head.isCached = false;
    this.slots.fill(undefined);
  }
}
