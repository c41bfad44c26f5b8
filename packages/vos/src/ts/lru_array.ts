import { assert } from '@daos/gurt';

import { NO_SLOT, SlotList } from './slot_list.js';
import { sparseInt32, sparseUint32 } from './sparse_arrays.js';

/**
 * Sees an entry that falls out. It is not found any more, its slot is not given out again before the call
 * returns, and all other entries may be looked up, but none may be added.
 */
export type SlotEvicted = (slot: number, keyHi: number, keyLo: number) => void;

/**
 * A fixed number of slots in order of use. Slots are numbers: what belongs to an entry lies in arrays of its
 * owner. Life of a slot: allocate (the least recently used entry makes room) → find, which makes it the
 * most recent → evict, by the owner or for want of room.
 *
 * Each entry has a key of 64 bits, in two words, by which it is found. With it `holds` tells whether a slot number kept elsewhere is
 * still valid. No call allocates memory.
 */
export class LruArray {
  private readonly keys: Uint32Array;
  private readonly inUse: Uint8Array;
  /** Hash chains: the first slot of each, and the next one after each slot, plus one. */
  private readonly chains: Int32Array;
  private readonly nextInChain: Int32Array;
  private readonly shift: number;
  /** Most recent first. */
  private readonly used: SlotList;
  /** The slot that is given out next first. */
  private readonly free: SlotList;
  /** Slots from here on were never touched and are in no list, so that an unused array costs no memory. */
  private fresh = 0;
  private usedCount = 0;
  private isEvicting = false;

  constructor(
    readonly capacity: number,
    private readonly onEvict?: SlotEvicted,
  ) {
    assert(Number.isInteger(capacity) && capacity > 0 && capacity <= 0x4000_0000, `an LRU array of ${capacity} slots`);
    const links = { next: sparseInt32(capacity), prev: sparseInt32(capacity) };
    this.keys = sparseUint32(2 * capacity);
    this.inUse = new Uint8Array(capacity);
    const bits = Math.max(1, Math.ceil(Math.log2(capacity)));
    this.chains = sparseInt32(2 ** bits);
    this.nextInChain = sparseInt32(capacity);
    this.shift = 32 - bits;
    this.used = new SlotList(links);
    this.free = new SlotList(links);
  }

  /** Entries in use. */
  get count(): number {
    return this.usedCount;
  }

  /** The slot of a new entry: the one freed last, else one never used, else that of the entry not used for longest. */
  allocate(keyHi: number, keyLo: number): number {
    assert(!this.isEvicting, 'an eviction callback adds no entry');
    let slot = this.free.first;
    if (slot !== NO_SLOT) {
      this.free.remove(slot);
    } else if (this.fresh < this.capacity) {
      slot = this.fresh++;
    } else {
      slot = this.used.last;
      this.drop(slot);
    }
    const chain = this.chainOf(keyHi, keyLo);
    this.nextInChain[slot] = this.chains[chain] as number;
    this.chains[chain] = slot + 1;
    this.keys[2 * slot] = keyHi;
    this.keys[2 * slot + 1] = keyLo;
    this.inUse[slot] = 1;
    this.usedCount++;
    this.used.pushFirst(slot);
    return slot;
  }

  /** The slot of the entry with this key, which becomes the most recently used; `NO_SLOT` when there is none. */
  find(keyHi: number, keyLo: number): number {
    const { keys, used } = this;
    let slot = (this.chains[this.chainOf(keyHi, keyLo)] as number) - 1;
    while (slot !== NO_SLOT && (keys[2 * slot] !== keyHi || keys[2 * slot + 1] !== keyLo)) slot = (this.nextInChain[slot] as number) - 1;
    if (slot !== NO_SLOT && used.first !== slot) {
      used.remove(slot);
      used.pushFirst(slot);
    }
    return slot;
  }

  /** True when the slot holds an entry of this key. Leaves the order of use alone. */
  holds(slot: number, keyHi: number, keyLo: number): boolean {
    return slot !== NO_SLOT && this.inUse[slot] === 1 && this.keys[2 * slot] === keyHi && this.keys[2 * slot + 1] === keyLo;
  }

  /** Puts an entry out; its slot is the next to be given out. False when there is no such entry. */
  evict(keyHi: number, keyLo: number): boolean {
    assert(!this.isEvicting, 'an eviction callback evicts no entry');
    const slot = this.find(keyHi, keyLo);
    if (slot === NO_SLOT) return false;
    this.drop(slot);
    this.free.pushFirst(slot);
    return true;
  }

  private drop(slot: number): void {
    const keyHi = this.keys[2 * slot] as number;
    const keyLo = this.keys[2 * slot + 1] as number;
    let links = this.chains;
    let at = this.chainOf(keyHi, keyLo);
    while (links[at] !== slot + 1) {
      at = (links[at] as number) - 1;
      links = this.nextInChain;
    }
    links[at] = this.nextInChain[slot] as number;
    this.used.remove(slot);
    this.inUse[slot] = 0;
    this.usedCount--;
    if (!this.onEvict) return;
    this.isEvicting = true;
    try {
      this.onEvict(slot, keyHi, keyLo);
    } finally {
      this.isEvicting = false;
    }
  }

  /** Multiplicative hashing: the upper bits of the product. */
  private chainOf(keyHi: number, keyLo: number): number {
    return Math.imul(keyLo ^ Math.imul(keyHi, 0x85ebca6b), 0x9e3779b1) >>> this.shift;
  }
}
