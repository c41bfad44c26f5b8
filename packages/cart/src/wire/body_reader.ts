import { DaosError, type ObjectId } from '@daos/common';
import { BufferView } from '@daos/gurt';

import { STRING_BYTES_MAX } from '../limits.js';
import { readerOf } from './read_code.js';

const TWO_32 = 0x1_0000_0000;
/** Byte strings up to this length, such as keys and checksums, are copied by a loop into a slab that they share. */
const SHORT_BYTES_MAX = 64;
const SLAB_BYTES = 8 * 1024;
const EMPTY = new Uint8Array(0);
const EMPTY_VIEW = new DataView(EMPTY.buffer);

let slab = new ArrayBuffer(0);
let slabUsed = 0;

/**
 * Reads one msgpack message. Every length is checked against the bytes that are there before it is used; anything
 * unexpected throws DER_PROTO. Byte strings come back as views of the message, or copied when it is about to be overwritten.
 * The common encodings are generated (`read_code.ts`); the `wide` methods read all others.
 */
export class BodyReader {
  buf: Uint8Array = EMPTY;
  /** Of the whole buffer. */
  view: DataView = EMPTY_VIEW;
  pos = 0;
  end = 0;
  private isShared = false;

  /** Reads from `start` to `end` of `buf`, of which `view` is a view. `isShared`: it is overwritten afterwards. */
  reset(buf: Uint8Array, view: DataView, start: number, end: number, isShared = false): this {
    this.buf = buf;
    this.view = view;
    this.pos = start;
    this.end = end;
    this.isShared = isShared;
    return this;
  }

  /** A reader of the whole of `bytes`. */
  static of(bytes: Uint8Array): BodyReader {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    return new BodyReader().reset(bytes, view, 0, bytes.length);
  }

  /** Throws DER_PROTO when bytes are left over. */
  finish(): void {
    if (this.pos !== this.end) throw malformed('trailing bytes after the last field');
  }

  /** Throws DER_PROTO unless an array of exactly `count` elements comes next. */
  expectArray(count: number): void {
    const actual = this.arrayLength();
    if (actual !== count) this.refuseCount(actual, count, 'fields');
  }

  /** Element count of the array that comes next; never more than the bytes that are left. */
  arrayLength(): number {
    return readerOf<number>('arrayLength')(this);
  }

  /** True, and the nil is consumed, when a nil comes next. */
  skipNil(): boolean {
    return readerOf<boolean>('isNil')(this);
  }

  bool(): boolean {
    const tag = this.pos < this.end ? (this.buf[this.pos++] as number) : truncated();
    if (tag === 0xc3) return true;
    if (tag === 0xc2) return false;
    throw malformed('not a boolean');
  }

  u32(): number {
    return readerOf<number>('u32')(this);
  }

  int(): number {
    return readerOf<number>('int')(this);
  }

  wideU32(): number {
    const tag = this.pos < this.end ? (this.buf[this.pos++] as number) : truncated();
    if (tag === 0xcc) return this.byte();
    if (tag === 0xcd) return this.u16Raw();
    if (tag === 0xce) return this.u32Raw();
    throw malformed('not a u32');
  }

  wideInt(): number {
    const tag = this.pos < this.end ? (this.buf[this.pos++] as number) : truncated();
    if (tag >= 0xe0) return tag - 0x100;
    switch (tag) {
      case 0xcc:
        return this.byte();
      case 0xcd:
        return this.u16Raw();
      case 0xce:
        return this.u32Raw();
      case 0xcf:
        return this.safe(this.u32Raw());
      case 0xd0:
        return (this.byte() << 24) >> 24;
      case 0xd1:
        return (this.u16Raw() << 16) >> 16;
      case 0xd2:
        return this.u32Raw() | 0;
      case 0xd3:
        return this.safe(this.u32Raw() | 0);
      default:
        throw malformed('not an integer');
    }
  }

  u64(): bigint {
    return readerOf<bigint>('u64')(this);
  }

  bytes(): Uint8Array {
    return readerOf<Uint8Array>('bytes')(this);
  }

  /** A view of the unread bytes, valid until the buffer is reused. Does not advance. */
  peek(): Uint8Array {
    return this.buf.subarray(this.pos, this.end);
  }

  /** The next `length` bytes, which the caller has found to be there. They stay valid when the buffer is reused. */
  take(length: number): Uint8Array {
    const { buf, pos: at } = this;
    this.pos += length;
    if (!this.isShared) return buf.subarray(at, at + length);
    if (length > SHORT_BYTES_MAX) return Buffer.from(buf.subarray(at, at + length));
    if (slabUsed + length > slab.byteLength) {
      slab = new ArrayBuffer(SLAB_BYTES);
      slabUsed = 0;
    }
    const copy = new BufferView(slab, slabUsed, length);
    // aligned to 8 bytes, as in the pool of `Buffer`
    slabUsed += (length + 7) & ~7;
    for (let i = 0; i < length; i++) copy[i] = buf[at + i] as number;
    return copy;
  }

  /** Throws DER_PROTO unless a byte string of `length` bytes comes next; returns where it starts in `view`. */
  fixedBytes(length: number): number {
    const actual = readerOf<number>('binLength')(this);
    if (actual !== length) this.refuseCount(actual, length, 'bytes');
    const at = this.pos;
    this.pos += length;
    return at;
  }

  /** @deprecated Use `view`. */
  viewOf(): DataView {
    return this.view;
  }

  oid(): ObjectId {
    return readerOf<ObjectId>('oid')(this);
  }

  str(): string {
    const length = this.strLength();
    const at = this.pos;
    this.pos += length;
    try {
      return UTF8.decode(this.buf.subarray(at, at + length));
    } catch {
      throw malformed('text that is not UTF-8');
    }
  }

  wideArrayLength(): number {
    const tag = this.byte();
    if (tag === 0xdc) return this.u16Raw();
    if (tag === 0xdd) return this.u32Raw();
    throw malformed('not an array');
  }

  wideBinLength(): number {
    const tag = this.byte();
    if (tag === 0xc4) truncated();
    if (tag !== 0xc5 && tag !== 0xc6) throw malformed('not a byte string');
    const length = tag === 0xc5 ? this.u16Raw() : this.u32Raw();
    return length > STRING_BYTES_MAX ? this.refuseLength('string') : length;
  }

  refuseLength(of: 'array' | 'string'): never {
    throw malformed(`${of} longer than the message`);
  }

  refuseCount(actual: number, expected: number, unit: string): never {
    throw malformed(`${actual} ${unit} where ${expected} were expected`);
  }

  private strLength(): number {
    const tag = this.pos < this.end ? (this.buf[this.pos++] as number) : truncated();
    let length: number;
    if ((tag & 0xe0) === 0xa0) length = tag & 0x1f;
    else if (tag === 0xd9) length = this.byte();
    else if (tag === 0xda) length = this.u16Raw();
    else if (tag === 0xdb) length = this.u32Raw();
    else throw malformed('not a text string');
    return length > STRING_BYTES_MAX || length > this.end - this.pos ? this.refuseLength('string') : length;
  }

  private safe(high: number): number {
    const value = high * TWO_32 + this.u32Raw();
    if (!Number.isSafeInteger(value)) throw malformed('integer beyond 53 bits');
    return value;
  }

  private byte(): number {
    return this.pos < this.end ? (this.buf[this.pos++] as number) : truncated();
  }

  private u16Raw(): number {
    if (this.end - this.pos < 2) truncated();
    const value = this.view.getUint16(this.pos);
    this.pos += 2;
    return value;
  }

  private u32Raw(): number {
    if (this.end - this.pos < 4) truncated();
    const value = this.view.getUint32(this.pos);
    this.pos += 4;
    return value;
  }
}

function truncated(): never {
  throw malformed('truncated message');
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function malformed(what: string): DaosError {
  return new DaosError('PROTO', `malformed message: ${what}`);
}
