import { assert } from '@daos/gurt';

import { EMPTY, copyBytes } from '../layout/bytes.js';
import type { StoreSpan } from './lmdb_store.js';

/** A place is the number of a chunk and, in the lower bits, an offset in it. */
const OFFSET_BITS = 20;
const CHUNK_BYTES_MAX = 1 << OFFSET_BITS;
const OFFSET_MASK = CHUNK_BYTES_MAX - 1;
const CHUNK_BYTES_MIN = 16 * 1024;
const CHUNKS_MAX = 2 ** (31 - OFFSET_BITS);

/**
 * Memory for many small pieces that come one by one and go together. Pieces are numbers: an array of its own for each
 * would cost more than what is in it, and most of that in the garbage collector.
 */
export class Arena {
  private readonly chunks: Uint8Array[] = [];
  private readonly spans: StoreSpan[] = [];
  private top = 0;
  private end = 0;

  /** Stores the bytes from `start` to before `end` as a new piece of `room` bytes, and returns its place. */
  add(bytes: Uint8Array, start: number, end: number, room = end - start): number {
    if (this.top + room > this.end) this.addChunk(room);
    const place = this.top;
    this.top += room;
    copyBytes(bytes, start, end, this.chunks[place >>> OFFSET_BITS] as Uint8Array, place & OFFSET_MASK);
    return place;
  }

  /** Overwrites a piece with the bytes from `start` to before `end`. */
  write(place: number, bytes: Uint8Array, start: number, end: number): void {
    copyBytes(bytes, start, end, this.chunks[place >>> OFFSET_BITS] as Uint8Array, place & OFFSET_MASK);
  }

  /** The piece where it lies: changes when it is written again. */
  view(place: number, length: number): Uint8Array {
    return length === 0 ? EMPTY : new Uint8Array((this.chunks[place >>> OFFSET_BITS] as Uint8Array).buffer, place & OFFSET_MASK, length);
  }

  /** The piece as the part of its chunk that it is: lent until the next call. */
  span(place: number, length: number): StoreSpan {
    const span = this.spans[place >>> OFFSET_BITS] as StoreSpan;
    span.start = place & OFFSET_MASK;
    span.end = span.start + length;
    return span;
  }

  /** Whether a piece of `length` bytes is the start of `bytes`. */
  equals(place: number, bytes: Uint8Array, length: number): boolean {
    const chunk = this.chunks[place >>> OFFSET_BITS] as Uint8Array;
    const start = place & OFFSET_MASK;
    for (let i = 0; i < length; i++) if (chunk[start + i] !== bytes[i]) return false;
    return true;
  }

  /**
   * How many pieces sort before the first `length` of `bytes`: as memcmp, the shorter first. `sorted` has their numbers in `table`, which
   * holds a place and a length for each. The binary search skips the prefix that both of its bounds share with the bytes (Manber and
   * Myers, 1993): neighbouring keys of the index differ only near their ends.
   */
  countBelow(sorted: readonly number[], table: Int32Array, bytes: Uint8Array, length: number): number {
    let low = 0;
    let high = sorted.length;
    let lowShared = 0;
    let highShared = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const row = 2 * (sorted[middle] as number);
      const place = table[row] as number;
      const pieceBytes = table[row + 1] as number;
      const chunk = this.chunks[place >>> OFFSET_BITS] as Uint8Array;
      const start = place & OFFSET_MASK;
      const common = Math.min(pieceBytes, length);
      let shared = Math.min(lowShared, highShared);
      while (shared < common && chunk[start + shared] === bytes[shared]) shared++;
      if (shared < common ? (chunk[start + shared] as number) < (bytes[shared] as number) : pieceBytes < length) {
        low = middle + 1;
        lowShared = shared;
      } else {
        high = middle;
        highShared = shared;
      }
    }
    return low;
  }

  /** Copies a piece to the start of `into`. */
  read(place: number, length: number, into: Uint8Array): void {
    const start = place & OFFSET_MASK;
    copyBytes(this.chunks[place >>> OFFSET_BITS] as Uint8Array, start, start + length, into, 0);
  }

  private addChunk(length: number): void {
    const { chunks } = this;
    assert(chunks.length < CHUNKS_MAX, 'an arena has room');
    const usual = Math.min(CHUNK_BYTES_MIN * 2 ** chunks.length, CHUNK_BYTES_MAX);
    const size = Math.max(usual, length);
    this.top = chunks.length << OFFSET_BITS;
    // what is longer than a chunk has one of its own: its end has no place
    this.end = this.top + (length > CHUNK_BYTES_MAX ? length : size);
    const { buffer } = Buffer.allocUnsafeSlow(size);
    chunks.push(new Uint8Array(buffer));
    this.spans.push(Object.assign(new Uint8Array(buffer), { start: 0, end: 0 }));
  }
}
