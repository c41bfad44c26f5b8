import { DaosError, type ObjectId, type Uuid } from '@daos/common';

import { UUID_BYTES, uuidPut } from './uuid_codec.js';

const SLAB_BYTES = 256 * 1024;
/** Slabs that no writer of this thread needs now. */
const SLABS_KEPT = 16;
const TWO_32 = 0x1_0000_0000;
const U64_MAX = 0xffff_ffff_ffff_ffffn;
export const OID_BYTES = 16;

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
 * Writers that have nothing to write have no slab: the few that are in use stay in the cache.
 *
 * Invariant: taken <= start <= pos <= buf.length. Bytes in [taken, start) are finished messages.
 */
export class BodyWriter {
  buf = NO_SLAB.buf;
  view = NO_SLAB.view;
  private slab = NO_SLAB;
  pos = 0;
  private messageStart = 0;
  private taken = 0;
  private finished: Uint8Array[] = [];

  constructor(private readonly slabBytes = SLAB_BYTES) {}

  /** Starts a message. What was not finished by `end` is forgotten. */
  begin(): this {
    this.pos = this.messageStart;
    return this;
  }

  /** Position of the first byte of the message being written; changes when the slab does. */
  get start(): number {
    return this.messageStart;
  }

  /** Finishes the message. */
  end(): void {
    this.messageStart = this.pos;
  }

  /** Puts a block behind the finished messages without copying it. The caller leaves it unchanged until it is sent. */
  attach(block: Uint8Array): void {
    this.seal();
    this.finished.push(block);
  }

  /** Finished bytes in the present slab that nobody took yet. */
  get pendingBytes(): number {
    return this.messageStart - this.taken;
  }

  /** Finished messages and attached blocks in order, each handed out once. */
  take(): Uint8Array[] {
    this.seal();
    const out = this.finished;
    this.finished = [];
    return out;
  }

  /** Gives the slab back. Only when nobody looks at anything taken before. */
  recycle(): void {
    if (this.taken !== this.pos || this.finished.length > 0) return;
    if (this.buf.length === SLAB_BYTES && slabs.length < SLABS_KEPT) slabs.push(this.slab);
    this.use(NO_SLAB);
    this.pos = 0;
    this.messageStart = 0;
    this.taken = 0;
  }

  /** Makes room for `bytes` more. */
  ensure(bytes: number): void {
    if (this.pos + bytes > this.buf.length) this.nextSlab(bytes);
  }

  /** Copies bytes that are already encoded. */
  encoded(bytes: Uint8Array): void {
    this.ensure(bytes.length);
    this.buf.set(bytes, this.pos);
    this.pos += bytes.length;
  }

  arrayHeader(count: number): void {
    this.ensure(5);
    if (count < 16) this.buf[this.pos++] = 0x90 | count;
    else this.lengthHeader(0xdc, count);
  }

  nil(): void {
    this.ensure(1);
    this.buf[this.pos++] = 0xc0;
  }

  bool(value: boolean): void {
    this.ensure(1);
    this.buf[this.pos++] = value ? 0xc3 : 0xc2;
  }

  u32(value: number): void {
    if (!Number.isInteger(value) || value < 0 || value >= TWO_32) this.refuse(value, 'a u32');
    this.ensure(5);
    this.uint(value);
  }

  int(value: number): void {
    if (!Number.isSafeInteger(value)) this.refuse(value, 'a safe integer');
    this.ensure(9);
    if (value >= TWO_32) this.int64(0xcf, value);
    else if (value >= 0) this.uint(value);
    else if (value >= -32) this.buf[this.pos++] = value & 0xff;
    else this.int64(0xd3, value);
  }

  u64(value: bigint): void {
    checkU64(value);
    this.ensure(9);
    this.buf[this.pos] = 0xcf;
    this.view.setBigUint64(this.pos + 1, value);
    this.pos += 9;
  }

  bytes(value: Uint8Array): void {
    if (!(value instanceof Uint8Array)) this.refuse(value, 'a byte string');
    const length = value.length;
    this.binHeader(length);
    this.buf.set(value, this.pos);
    this.pos += length;
  }

  uuid(value: Uuid): void {
    this.binHeader(UUID_BYTES);
    uuidPut(this.view, this.pos, value);
    this.pos += UUID_BYTES;
  }

  oid({ hi, lo }: ObjectId): void {
    this.binHeader(OID_BYTES);
    this.view.setBigUint64(this.pos, hi);
    this.view.setBigUint64(this.pos + 8, lo);
    this.pos += OID_BYTES;
  }

  /** Header of a byte string whose bytes the caller writes next. */
  binHeader(length: number): void {
    this.ensure(length + 5);
    if (length < 0x100) {
      this.buf[this.pos] = 0xc4;
      this.buf[this.pos + 1] = length;
      this.pos += 2;
    } else {
      this.lengthHeader(0xc5, length);
    }
  }

  str(value: string): void {
    if (typeof value !== 'string') this.refuse(value, 'text');
    const length = Buffer.byteLength(value);
    this.ensure(length + 5);
    if (length < 32) {
      this.buf[this.pos++] = 0xa0 | length;
    } else if (length < 0x100) {
      this.buf[this.pos] = 0xd9;
      this.buf[this.pos + 1] = length;
      this.pos += 2;
    } else {
      this.lengthHeader(0xda, length);
    }
    this.pos += this.buf.write(value, this.pos);
  }

  refuse(value: unknown, expected: string): never {
    throw invalid(`${String(value)} is not ${expected}`);
  }

  /** @deprecated Use `u32`. */
  wideU32(value: number): void {
    this.u32(value);
  }

  /** @deprecated Use `int`. */
  wideInt(value: number): void {
    this.int(value);
  }

  /** @deprecated Use `arrayHeader` or `binHeader`. */
  wideHeader(tag: number, length: number): void {
    this.lengthHeader(tag, length);
  }

  /** `tag` with a 16-bit length, or `tag + 1` with a 32-bit one. */
  private lengthHeader(tag: number, length: number): void {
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

  private uint(value: number): void {
    if (value < 0x80) {
      this.buf[this.pos++] = value;
    } else if (value < 0x100) {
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
    if (this.messageStart > this.taken) this.finished.push(this.buf.subarray(this.taken, this.messageStart));
    this.taken = this.messageStart;
  }

  private use(slab: Slab): void {
    this.slab = slab;
    this.buf = slab.buf;
    this.view = slab.view;
  }

  private nextSlab(bytes: number): void {
    this.seal();
    const { buf, messageStart: start, pos } = this;
    const size = Math.max(this.slabBytes, 2 * (pos - start + bytes));
    this.use((size === SLAB_BYTES ? slabs.pop() : undefined) ?? slabOf(size));
    if (pos > start) buf.copy(this.buf, 0, start, pos);
    this.pos = pos - start;
    this.messageStart = 0;
    this.taken = 0;
  }
}

/** Throws DER_INVAL for anything but a bigint of 64 bits. */
export function checkU64(value: unknown): asserts value is bigint {
  if (typeof value !== 'bigint') throw invalid(`${String(value)} is not a u64: expected a bigint, got ${typeof value}`);
  if (value < 0n || value > U64_MAX) throw invalid(`${value} is not a u64`);
}

export function invalid(message: string): DaosError {
  return new DaosError('INVAL', message);
}
