import { alignedBuffer } from '@daos/native';

import { copyBytes, viewOf } from '../../layout/bytes.js';
import type { IndexKey } from '../../layout/index_key.js';
import {
  DATA_WRITE_BYTES,
  RECORD_HEADER_BYTES,
  SECTOR_BYTES,
  recordBytes,
  recordSeal,
  type DataSum,
  type RecordPlace,
} from './log_record.js';

/**
 * Modifications of one batch as the log stores them: key bytes u16 (0x8000 set: removal) | value bytes u32 |
 * key | value; behind them the data writes that the batch depends on. The buffer is the record: what goes to the
 * file is what was collected here, without a copy.
 */
const CAPACITY_MIN = 128 * 1024;
const CAPACITY_KEPT_MAX = 1024 * 1024;
const REMOVAL = 0x8000;
const OP_BYTES = 6;

export class LogBuffer {
  buffer = allocate(CAPACITY_MIN);
  view = viewOf(this.buffer);
  private readonly data: DataSum[] = [];
  private end = RECORD_HEADER_BYTES;

  /** Bytes that the batch adds to the log, without the header. */
  get payloadBytes(): number {
    return this.end - RECORD_HEADER_BYTES + this.data.length * DATA_WRITE_BYTES;
  }

  /** Bytes of the record in the file. */
  get recordBytes(): number {
    return recordBytes(this.end - RECORD_HEADER_BYTES, this.data.length);
  }

  put(key: IndexKey, value: Uint8Array, start = 0, end = value.length): void {
    const at = this.op(key, end - start, 0);
    copyBytes(value, start, end, this.buffer, at);
    this.end = at + end - start;
  }

  remove(key: IndexKey): void {
    this.end = this.op(key, 0, REMOVAL);
  }

  dependsOn(sum: DataSum): void {
    this.data.push(sum);
  }

  /** Completes the record; the result is its bytes in the file. */
  seal(place: RecordPlace & { readonly durable: number }): number {
    const opsBytes = this.end - RECORD_HEADER_BYTES;
    this.reserve(this.recordBytes);
    const { view } = this;
    let at = this.end;
    for (const { offset, bytes, crc } of this.data) {
      view.setFloat64(at, offset, true);
      view.setUint32(at + 8, bytes, true);
      view.setUint32(at + 12, crc, true);
      at += DATA_WRITE_BYTES;
    }
    return recordSeal(this, place, opsBytes, this.data.length);
  }

  /** Empties the buffer for another batch; memory of an exceptionally large one is given back. */
  reset(): void {
    this.end = RECORD_HEADER_BYTES;
    this.data.length = 0;
    if (this.buffer.length > CAPACITY_KEPT_MAX) this.use(allocate(CAPACITY_MIN));
  }

  private op(key: IndexKey, valueBytes: number, mark: number): number {
    const keyBytes = key.length;
    const at = this.end;
    this.reserve(at + OP_BYTES + keyBytes + valueBytes);
    const { buffer } = this;
    buffer[at] = keyBytes & 0xff;
    buffer[at + 1] = (keyBytes | mark) >>> 8;
    buffer[at + 2] = valueBytes & 0xff;
    buffer[at + 3] = (valueBytes >>> 8) & 0xff;
    buffer[at + 4] = (valueBytes >>> 16) & 0xff;
    buffer[at + 5] = valueBytes >>> 24;
    const source = key.bytes;
    const start = at + OP_BYTES;
    for (let i = 0; i < keyBytes; i++) buffer[start + i] = source[i] as number;
    return start + keyBytes;
  }

  private reserve(end: number): void {
    if (end <= this.buffer.length) return;
    const wider = allocate(Math.max(recordBytes(end), this.buffer.length * 2));
    copyBytes(this.buffer, 0, this.end, wider, 0);
    this.use(wider);
  }

  private use(buffer: Uint8Array): void {
    this.buffer = buffer;
    this.view = viewOf(buffer);
  }
}

/** Memory that a disk takes as it is. */
function allocate(bytes: number): Uint8Array {
  const { buffer, byteOffset } = alignedBuffer(bytes, SECTOR_BYTES);
  return new Uint8Array(buffer, byteOffset, bytes);
}

/** Calls back for each modification of a logged batch, in order. `value` undefined: a removal. */
export function replayOps(ops: Buffer, apply: (key: Uint8Array, value: Uint8Array | undefined) => void): void {
  for (let at = 0; at < ops.length;) {
    const keyBytes = ops.readUInt16LE(at);
    const valueBytes = ops.readUInt32LE(at + 2);
    const keyAt = at + OP_BYTES;
    const valueAt = keyAt + (keyBytes & ~REMOVAL);
    at = valueAt + valueBytes;
    const removal = (keyBytes & REMOVAL) !== 0;
    apply(ops.subarray(keyAt, valueAt), removal ? undefined : ops.subarray(valueAt, at));
  }
}
