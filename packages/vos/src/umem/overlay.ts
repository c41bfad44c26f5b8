import { Slab } from '@daos/gurt';

import { hash32 } from '../layout/bytes.js';
import type { IndexKey } from '../layout/index_key.js';
import { Arena } from './arena.js';
import { KeyOrder, type KeySource } from './key_order.js';
import type { StoreSpan } from './lmdb_store.js';
import { PageShare } from './space/page_share.js';

/** A modification that is not in LMDB yet. `value` undefined: the key is removed. */
export interface OverlayEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** Fields of an entry. */
const HASH = 0;
const VALUE_AT = 1;
/** -1: the key is removed. */
const VALUE_BYTES = 2;
/** Bytes that there are at `VALUE_AT`. */
const VALUE_ROOM = 3;
const FIELDS = 4;

/** Of most systems, and so of most indexes. */
const PAGE_BYTES = 4096;
const HASH_SEED = 0;
const ENTRIES_MIN = 256;
const SLOTS_PER_ENTRY = 2;
/** So many entries at most wait to be put in order: a scan never has more to do before it begins. */
export const UNORDERED_MAX = 256;
/** No entry. */
export const NONE = -1;

/**
 * Modifications over LMDB, in memory: found by hash, and by order for scans and checkpoints. New entries are put in order some
 * at a time, which is cheaper than one by one. An entry is a number: its fields and its bytes lie in large arrays, of which the
 * garbage collector has nothing to do.
 */
export class Overlay implements KeySource {
  private readonly arena = new Arena();
  private fields: Int32Array;
  /** For each entry the place of its key, and the length. */
  private keys: Int32Array;
  /** By hash, twice as many as entries at least: an entry plus one, and behind it those for which its place was taken. */
  private slots: Int32Array;
  /** Where the last search that found nothing has ended. */
  private freeSlot = 0;
  private readonly order = new KeyOrder(this);
  private readonly slab = new Slab();
  private heldBytes = 0;
  private entryCount = 0;

  private readonly share: PageShare;

  /** `entriesExpected`: makes room for so many. `pageBytes`: of LMDB. */
  constructor(entriesExpected = 0, pageBytes = PAGE_BYTES) {
    this.share = new PageShare(pageBytes);
    let entries = ENTRIES_MIN;
    while (entries < entriesExpected) entries *= 2;
    this.fields = new Int32Array(FIELDS * entries);
    this.keys = new Int32Array(2 * entries);
    this.slots = new Int32Array(SLOTS_PER_ENTRY * entries);
  }

  get count(): number {
    return this.entryCount;
  }

  /** What the entries may take in LMDB's pages. */
  get bytes(): number {
    return this.heldBytes;
  }

  put(key: IndexKey, value: Uint8Array | undefined, start = 0, end = value?.length ?? 0): void {
    const hash = hashOf(key);
    let entry = this.search(key, hash);
    if (entry === NONE) entry = this.add(key, hash);
    const { fields, arena, share } = this;
    const at = entry * FIELDS;
    const before = fields[at + VALUE_BYTES] as number;
    const length = end - start;
    const after = value ? length : -1;
    if (before !== after) {
      if (before >= 0) this.heldBytes -= share.of(key.length, before);
      if (after >= 0) this.heldBytes += share.of(key.length, after);
      fields[at + VALUE_BYTES] = after;
    }
    if (!value) return;
    if (length > (fields[at + VALUE_ROOM] as number)) {
      // the old place is not reused, so a value that grows with each put would take memory by the square of its size
      const room = before > 0 ? length + (length >>> 2) : length;
      fields[at + VALUE_AT] = arena.add(value, start, end, room);
      fields[at + VALUE_ROOM] = room;
    } else arena.write(fields[at + VALUE_AT] as number, value, start, end);
  }

  /** The entry of a key; `NONE`: this overlay says nothing about it. */
  find(key: IndexKey): number {
    return this.entryCount === 0 ? NONE : this.search(key, hashOf(key));
  }

  /** The value of an entry where it lies, undefined when the key is removed. Changes with the next `put` of the key. */
  valueOf(entry: number): Uint8Array | undefined {
    const at = entry * FIELDS;
    const length = this.fields[at + VALUE_BYTES] as number;
    return length < 0 ? undefined : this.arena.view(this.fields[at + VALUE_AT] as number, length);
  }

  /** As `valueOf`, for LMDB: lent until the next call. */
  spanOf(entry: number): StoreSpan | undefined {
    const at = entry * FIELDS;
    const length = this.fields[at + VALUE_BYTES] as number;
    return length < 0 ? undefined : this.arena.span(this.fields[at + VALUE_AT] as number, length);
  }

  readKey(entry: number, into: IndexKey): IndexKey {
    into.length = this.keys[2 * entry + 1] as number;
    this.arena.read(this.keys[2 * entry] as number, into.length, into.bytes);
    return into;
  }

  /** Entries from `from` to before `to`, in order (or the reverse); own copies. Nothing may be put meanwhile. */
  *range(from: IndexKey, to: IndexKey, reverse: boolean): Generator<OverlayEntry> {
    const order = this.ordered();
    for (const entry of order.between(order.locate(from), order.locate(to), reverse)) yield this.copyOf(entry);
  }

  /** The entry (a removal, too) with the greatest key from `from` to before `to`; an own copy. */
  findLast(from: IndexKey, to: IndexKey): OverlayEntry | undefined {
    if (this.entryCount === 0) return undefined;
    const order = this.ordered();
    const last = order.before(order.locate(to));
    return last !== undefined && this.countBelow([last], from) === 0 ? this.copyOf(last) : undefined;
  }

  /** True when nothing lies from `from` to before `to`. */
  isEmptyBetween(from: IndexKey, to: IndexKey): boolean {
    if (this.entryCount === 0) return true;
    const order = this.ordered();
    const first = order.locate(from);
    const end = order.locate(to);
    return first.block === end.block && first.at === end.at;
  }

  /** All entries in order, as `spanOf` and `readKey` take them. */
  sorted(): Int32Array {
    return this.ordered().all();
  }

  countBelow(entries: readonly number[], { bytes, length }: IndexKey): number {
    return this.arena.countBelow(entries, this.keys, bytes, length);
  }

  private ordered(): KeyOrder {
    this.order.fileUpTo(this.entryCount);
    return this.order;
  }

  private copyOf(entry: number): OverlayEntry {
    const { fields, keys, arena, slab } = this;
    const at = entry * FIELDS;
    const key = slab.take(keys[2 * entry + 1] as number);
    arena.read(keys[2 * entry] as number, key.length, key);
    const length = fields[at + VALUE_BYTES] as number;
    if (length < 0) return { key, value: undefined };
    const value = slab.take(length);
    arena.read(fields[at + VALUE_AT] as number, length, value);
    return { key, value };
  }

  private search(key: IndexKey, hash: number): number {
    const { slots, fields, keys, arena } = this;
    const mask = slots.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const entry = (slots[slot] as number) - 1;
      if (entry < 0) {
        this.freeSlot = slot;
        return NONE;
      }
      if (fields[entry * FIELDS + HASH] !== hash || keys[2 * entry + 1] !== key.length) continue;
      if (arena.equals(keys[2 * entry] as number, key.bytes, key.length)) return entry;
    }
  }

  /** A key that `search` has not found. */
  private add(key: IndexKey, hash: number): number {
    const { arena } = this;
    const entry = this.entryCount++;
    const at = entry * FIELDS;
    if (at === this.fields.length) {
      this.grow();
      this.enter(entry, hash);
    } else this.slots[this.freeSlot] = entry + 1;
    const { fields } = this;
    fields[at + HASH] = hash;
    fields[at + VALUE_BYTES] = -1;
    this.keys[2 * entry] = arena.add(key.bytes, 0, key.length);
    this.keys[2 * entry + 1] = key.length;
    if (this.entryCount - this.order.count > UNORDERED_MAX) this.ordered();
    return entry;
  }

  private enter(entry: number, hash: number): void {
    const { slots } = this;
    const mask = slots.length - 1;
    let slot = hash & mask;
    while (slots[slot] !== 0) slot = (slot + 1) & mask;
    slots[slot] = entry + 1;
  }

  private grow(): void {
    const { fields, keys } = this;
    this.fields = new Int32Array(2 * fields.length);
    this.fields.set(fields);
    this.keys = new Int32Array(2 * keys.length);
    this.keys.set(keys);
    this.slots = new Int32Array(2 * this.slots.length);
    const count = fields.length / FIELDS;
    for (let entry = 0; entry < count; entry++) this.enter(entry, fields[entry * FIELDS + HASH] as number);
  }
}

function hashOf({ bytes, length }: IndexKey): number {
  return hash32(bytes, HASH_SEED, length);
}
