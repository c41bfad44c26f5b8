import { copyBytes } from '../../layout/bytes.js';
import type { StoreSpan } from '../lmdb_store.js';
import { ROW_CHECKSUM_BYTES, rowSeal } from './row_checksum.js';

const BYTES_MIN = 16 * 1024;

/** Copies of values with their checksums appended, in memory that is reused from one transaction to the next. */
export class SealedValues {
  private span = spanOf(BYTES_MIN);

  /** The result is lent until the next call. Its bytes stay until `clear`, because lmdb reads them when it commits. */
  add(keySum: number, value: Uint8Array, start: number, end: number): StoreSpan {
    const length = end - start;
    if (this.span.end + length + ROW_CHECKSUM_BYTES > this.span.length) this.grow(length + ROW_CHECKSUM_BYTES);
    const { span } = this;
    const at = span.end;
    copyBytes(value, start, end, span, at);
    rowSeal(keySum, span, at, at + length);
    span.start = at;
    span.end = at + length + ROW_CHECKSUM_BYTES;
    return span;
  }

  clear(): void {
    this.span.end = 0;
  }

  /** lmdb keeps the old buffer alive for the rows that are in it. */
  private grow(bytes: number): void {
    this.span = spanOf(2 * Math.max(bytes, this.span.length));
  }
}

function spanOf(bytes: number): StoreSpan {
  return Object.assign(new Uint8Array(bytes), { start: 0, end: 0 });
}
