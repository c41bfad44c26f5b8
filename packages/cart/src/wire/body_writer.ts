import { DaosError, type ObjectId } from '@daos/common';
import { BufferView } from '@daos/gurt';

import { writerOf } from './write_code.js';

const SLAB_BYTES = 256 * 1024;
/** Slabs that no writer of this thread needs now. */
const SLABS_KEPT = 16;
const TWO_32 = 0x1_0000_0000;

interface Slab {
  readonly buf: Buffer;
  readonly view: DataView;
}
const NO_SLAB = slabOf(0);
const slabs: Slab[] = [];

function slabOf(bytes: number): Slab {
  const buf = Buffer.allocUnsafeSlow(bytes);
  return { buf, view: new DataView(buf.buffer) };
}

/**
 * Writes msgpack into a slab. Messages are written one behind the other; when a slab is full the message being
 * written moves to a new one, so each message is contiguous. `take` hands out what was finished since the last call.
 * Writers that have nothing to write have no slab: the few that are in use stay in the cache. The common encodings are generated
 * (`write_code.ts`); the `wide` methods write all others.
 *
 * Invariant: taken <= start <= pos <= buf.length. Bytes in [taken, start) are finished messages.
 */
export class BodyWriter {
  buf = NO_SLAB.buf;
  view = NO_SLAB.view;
  private slab = NO_SLAB;
  pos = 0;
  /** Position of the first byte of the message being written; changes when the slab does. */
  start = 0;
  protected taken = 0;
  private finished: Uint8Array[] = [];

  constructor(private readonly slabBytes = SLAB_BYTES) {}

  /** Starts a message. What was not finished by `end` is forgotten. */
  begin(): this {
    this.pos = this.start;
    return this;
  }

  /** Finishes the message. */
  end(): void {
    this.start = this.pos;
  }

  /** Puts a block behind the finished messages without copying it. The caller leaves it unchanged until it is sent. */
  attach(block: Uint8Array): void {
    this.seal();
    this.finished.push(block);
  }

  /** Finished messages and attached blocks in order, each handed out once. */
  take(): Uint8Array[] {
    const { start, taken } = this;
    this.taken = start;
    const last = start > taken ? [new BufferView(this.buf.buffer, taken, start - taken)] : [];
    return this.finished.length > 0 ? this.finished.splice(0).concat(last) : last;
  }

  /** Gives the slab back. Only when nobody looks at anything taken before. */
  recycle(): void {
    if (this.taken !== this.pos || this.finished.length > 0) return;
    if (this.buf.length === SLAB_BYTES && slabs.length < SLABS_KEPT) slabs.push(this.slab);
    ({ buf: this.buf, view: this.view } = this.slab = NO_SLAB);
    this.pos = 0;
    this.start = 0;
    this.taken = 0;
  }

  /** Makes room for `bytes` more. */
  ensure(bytes: number): void {
    if (this.pos + bytes > this.buf.length) this.nextSlab(bytes);
  }

  /** Copies bytes that are already encoded. */
  encoded(bytes: Uint8Array): void {
    if (this.pos + bytes.length > this.buf.length) this.nextSlab(bytes.length);
    this.buf.set(bytes, this.pos);
    this.pos += bytes.length;
  }

  arrayHeader(count: number): void {
    writerOf('arrayHeader')(this, count);
  }

  nil(): void {
    writerOf('nil')(this, undefined);
  }

  bool(value: boolean): void {
    writerOf('bool')(this, value);
  }

  u32(value: number): void {
    writerOf('u32')(this, value);
  }

  int(value: number): void {
    writerOf('int')(this, value);
  }

  u64(value: bigint): void {
    writerOf('u64')(this, value);
  }

  bytes(value: Uint8Array): void {
    writerOf('bytes')(this, value);
  }

  oid(value: ObjectId): void {
    writerOf('oid')(this, value);
  }

  /** Header of a byte string whose bytes the caller writes next. */
  binHeader(length: number): void {
    writerOf('binHeader')(this, length);
  }

  str(value: string): void {
    if (typeof value !== 'string') this.refuse(value, 'text');
    const length = Buffer.byteLength(value);
    if (this.pos + length + 5 > this.buf.length) this.nextSlab(length + 5);
    if (length < 32) {
      this.buf[this.pos++] = 0xa0 | length;
    } else if (length < 0x100) {
      this.buf[this.pos] = 0xd9;
      this.buf[this.pos + 1] = length;
      this.pos += 2;
    } else {
      this.wideHeader(0xda, length);
    }
    this.pos += this.buf.write(value, this.pos);
  }

  refuse(value: unknown, expected: string): never {
    throw invalid(`${String(value)} is not ${expected}`);
  }

  /** `tag` with a 16-bit length, or `tag + 1` with a 32-bit one. As for all `wide` methods, the caller has made room. */
  wideHeader(tag: number, length: number): void {
    if (length < 0x10000) {
      this.buf[this.pos] = tag;
      this.view.setUint16(this.pos + 1, length);
      this.pos += 3;
    } else {
      this.buf[this.pos] = tag + 1;
      this.view.setUint32(this.pos + 1, length);
      this.pos += 5;
    }
  }

  wideInt(value: number): void {
    if (!Number.isSafeInteger(value)) this.refuse(value, 'a safe integer');
    if (value >= TWO_32) this.int64(0xcf, value);
    else if (value >= 0) this.wideU32(value);
    else if (value >= -32) this.buf[this.pos++] = value & 0xff;
    else this.int64(0xd3, value);
  }

  wideU32(value: number): void {
    if (!(value >= 0 && value < TWO_32) || value !== Math.floor(value)) this.refuse(value, 'a u32');
    if (value < 0x100) {
      this.buf[this.pos] = 0xcc;
      this.buf[this.pos + 1] = value;
      this.pos += 2;
    } else if (value < 0x10000) {
      this.buf[this.pos] = 0xcd;
      this.view.setUint16(this.pos + 1, value);
      this.pos += 3;
    } else {
      this.buf[this.pos] = 0xce;
      this.view.setUint32(this.pos + 1, value);
      this.pos += 5;
    }
  }

  private int64(tag: number, value: number): void {
    this.buf[this.pos] = tag;
    this.view.setInt32(this.pos + 1, Math.floor(value / TWO_32));
    this.view.setUint32(this.pos + 5, value >>> 0);
    this.pos += 9;
  }

  private seal(): void {
    if (this.start > this.taken) this.finished.push(new BufferView(this.buf.buffer, this.taken, this.start - this.taken));
    this.taken = this.start;
  }

  protected nextSlab(bytes: number): void {
    const { buf, start, pos } = this;
    if (start > this.taken) this.seal();
    const size = Math.max(this.slabBytes, 2 * (pos - start + bytes));
    ({ buf: this.buf, view: this.view } = this.slab = (size === SLAB_BYTES ? slabs.pop() : undefined) ?? slabOf(size));
    if (pos > start) buf.copy(this.buf, 0, start, pos);
    this.pos = pos - start;
    this.start = 0;
    this.taken = 0;
  }
}

export function invalid(message: string): DaosError {
  return new DaosError('INVAL', message);
}
