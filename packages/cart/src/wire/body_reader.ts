import { DaosError, type ObjectId, type Uuid } from '@daos/common';

import { STRING_BYTES_MAX } from '../limits.js';
import { OID_BYTES } from './body_writer.js';
import { UUID_BYTES, uuidAt } from './uuid_codec.js';

const TWO_32 = 0x1_0000_0000;
const EMPTY = new Uint8Array(0);
const EMPTY_VIEW = new DataView(EMPTY.buffer);

/**
 * Reads one msgpack message. Every length is checked against the bytes that are there before it is used; anything
 * unexpected throws DER_PROTO. Byte strings come back as views of the message, or copied when it is about to be overwritten.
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
    const tag = this.byte();
    let count: number;
    if ((tag & 0xf0) === 0x90) count = tag & 0x0f;
    else if (tag === 0xdc) count = this.u16Raw();
    else if (tag === 0xdd) count = this.u32Raw();
    else throw malformed('not an array');
    if (count > this.end - this.pos) this.refuseLength('array');
    return count;
  }

  /** True, and the nil is consumed, when a nil comes next. */
  skipNil(): boolean {
    if (this.pos >= this.end || this.buf[this.pos] !== 0xc0) return false;
    this.pos++;
    return true;
  }

  bool(): boolean {
    const tag = this.byte();
    if (tag === 0xc3) return true;
    if (tag === 0xc2) return false;
    throw malformed('not a boolean');
  }

  u32(): number {
    const tag = this.byte();
    if (tag < 0x80) return tag;
    if (tag === 0xcc) return this.byte();
    if (tag === 0xcd) return this.u16Raw();
    if (tag === 0xce) return this.u32Raw();
    throw malformed('not a u32');
  }

  int(): number {
    const tag = this.byte();
    if (tag < 0x80) return tag;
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
    if (this.pos < this.end && this.buf[this.pos] === 0xcf) {
      if (this.end - this.pos < 9) truncated();
      const value = this.view.getBigUint64(this.pos + 1);
      this.pos += 9;
      return value;
    }
    return BigInt(this.u32());
  }

  bytes(): Uint8Array {
    return this.take(this.binLength());
  }

  /** As `bytes`, but never a view of the message. */
  copiedBytes(): Uint8Array {
    return Buffer.from(this.bytes());
  }

  /** A view of the unread bytes, valid until the buffer is reused. Does not advance. */
  peek(): Uint8Array {
    return this.buf.subarray(this.pos, this.end);
  }

  /** The next `length` bytes, which the caller has found to be there. They stay valid when the buffer is reused. */
  take(length: number): Uint8Array {
    const bytes = this.buf.subarray(this.pos, this.pos + length);
    this.pos += length;
    return this.isShared ? Buffer.from(bytes) : bytes;
  }

  /** Throws DER_PROTO unless a byte string of `length` bytes comes next; returns where it starts in `view`. */
  fixedBytes(length: number): number {
    const actual = this.binLength();
    if (actual !== length) this.refuseCount(actual, length, 'bytes');
    const at = this.pos;
    this.pos += length;
    return at;
  }

  uuid(): Uuid {
    return uuidAt(this.view, this.fixedBytes(UUID_BYTES));
  }

  oid(): ObjectId {
    const at = this.fixedBytes(OID_BYTES);
    return { hi: this.view.getBigUint64(at), lo: this.view.getBigUint64(at + 8) };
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

  refuseLength(of: 'array' | 'string'): never {
    throw malformed(`${of} longer than the message`);
  }

  refuseCount(actual: number, expected: number, unit: string): never {
    throw malformed(`${actual} ${unit} where ${expected} were expected`);
  }

  /** @deprecated Use `view`. */
  viewOf(): DataView {
    return this.view;
  }

  /** @deprecated Use `u32`. */
  wideU32(): number {
    return this.u32();
  }

  /** @deprecated Use `int`. */
  wideInt(): number {
    return this.int();
  }

  /** @deprecated Use `arrayLength`. */
  wideArrayLength(): number {
    return this.arrayLength();
  }

  /** @deprecated Use `bytes` or `fixedBytes`. */
  wideBinLength(): number {
    return this.binLength();
  }

  private binLength(): number {
    const tag = this.byte();
    let length: number;
    if (tag === 0xc4) length = this.byte();
    else if (tag === 0xc5) length = this.u16Raw();
    else if (tag === 0xc6) length = this.u32Raw();
    else throw malformed('not a byte string');
    return this.checkedLength(length);
  }

  private strLength(): number {
    const tag = this.byte();
    let length: number;
    if ((tag & 0xe0) === 0xa0) length = tag & 0x1f;
    else if (tag === 0xd9) length = this.byte();
    else if (tag === 0xda) length = this.u16Raw();
    else if (tag === 0xdb) length = this.u32Raw();
    else throw malformed('not a text string');
    return this.checkedLength(length);
  }

  private checkedLength(length: number): number {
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
