const SLOTS_MIN = 16;
/** 2^32 over the golden ratio: keys that follow each other land far apart. */
const SPREAD = 0x9e3779b9;

const long = new BigUint64Array(1);
const longWords = new Int32Array(long.buffer);

/** A 64-bit number as a key of an `IntMap`. Different ones may get the same. */
export function intKeyOf(value: bigint): number {
  long[0] = value;
  return Math.imul(longWords[1] as number, SPREAD) ^ (longWords[0] as number);
}

/**
 * A map from 32-bit integers, for things that come and go with every request. A `Map` under such a load makes a new table every few dozen
 * changes, and each old table keeps the next one alive with all that was in it: so requests that are long over are copied by the garbage
 * collector, and end up in old space. Here nothing is allocated, and what is deleted is gone.
 */
export class IntMap<V extends object> {
  private keys = new Int32Array(SLOTS_MIN);
  private slots = emptySlots<V>(SLOTS_MIN);
  private shift = Math.clz32(SLOTS_MIN) + 1;
  private count = 0;

  get size(): number {
    return this.count;
  }

  get(key: number): V | undefined {
    return this.slots[this.slotOf(key | 0)];
  }

  set(key: number, value: V): void {
    const slot = this.slotOf(key | 0);
    const isNew = this.slots[slot] === undefined;
    this.keys[slot] = key;
    this.slots[slot] = value;
    if (isNew && 2 * ++this.count > this.slots.length) this.resize(2 * this.slots.length);
  }

  delete(key: number): void {
    const { keys, slots } = this;
    const mask = slots.length - 1;
    let hole = this.slotOf(key | 0);
    if (slots[hole] === undefined) return;
    // those that had to pass this slot move up: a search ends at the first empty one
    for (let slot = (hole + 1) & mask; slots[slot] !== undefined; slot = (slot + 1) & mask) {
      const other = keys[slot] as number;
      if (((slot - this.homeOf(other)) & mask) < ((slot - hole) & mask)) continue;
      keys[hole] = other;
      slots[hole] = slots[slot];
      hole = slot;
    }
    slots[hole] = undefined;
    this.count--;
  }

  /** What is there now, in no order. */
  values(): V[] {
    const values = this.count === 0 ? [] : this.slots.filter((value) => value !== undefined);
    // not when something is deleted: a map that fills and empties all the time keeps its room, and only a look at all of it pays for that
    if (this.slots.length > SLOTS_MIN && 16 * this.count < this.slots.length) this.resize(this.slots.length / 2);
    return values;
  }

  private homeOf(key: number): number {
    return Math.imul(key, SPREAD) >>> this.shift;
  }

  /** Where a key is, or belongs. */
  private slotOf(key: number): number {
    const { keys, slots } = this;
    const mask = slots.length - 1;
    let slot = this.homeOf(key);
    while (slots[slot] !== undefined && keys[slot] !== key) slot = (slot + 1) & mask;
    return slot;
  }

  private resize(length: number): void {
    const { keys, slots } = this;
    this.keys = new Int32Array(length);
    this.slots = emptySlots(length);
    this.shift = Math.clz32(length) + 1;
    slots.forEach((value, from) => {
      if (value === undefined) return;
      const slot = this.slotOf(keys[from] as number);
      this.keys[slot] = keys[from] as number;
      this.slots[slot] = value;
    });
  }
}

function emptySlots<V>(length: number): (V | undefined)[] {
  return new Array<V | undefined>(length).fill(undefined);
}

/** Something that may have the same key as others of its kind. */
export interface Chained<V> {
  /** Belongs to the `IntChains` that it is in. */
  next: V | undefined;
}

/** An `IntMap` with any number of values for a key, newest first. */
export class IntChains<V extends Chained<V>> {
  private readonly firsts = new IntMap<V>();

  get isEmpty(): boolean {
    return this.firsts.size === 0;
  }

  /** The others follow by `next`. */
  first(key: number): V | undefined {
    return this.firsts.get(key);
  }

  add(key: number, value: V): void {
    value.next = this.firsts.get(key);
    this.firsts.set(key, value);
  }

  /** False when it is not there. */
  remove(key: number, value: V): boolean {
    let before = this.firsts.get(key);
    if (before === value) {
      if (value.next) this.firsts.set(key, value.next);
      else this.firsts.delete(key);
    } else {
      while (before && before.next !== value) before = before.next;
      if (!before) return false;
      before.next = value.next;
    }
    value.next = undefined;
    return true;
  }

  /** What is there now, in no order. */
  values(): V[] {
    const values: V[] = [];
    for (const first of this.firsts.values()) for (let value: V | undefined = first; value; value = value.next) values.push(value);
    return values;
  }
}
