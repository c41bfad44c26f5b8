import { viewOf } from '../../layout/bytes.js';
import type { StoreSpan } from '../lmdb_store.js';
import { ROW_CHECKSUM_BYTES, rowSeal } from './row_checksum.js';

const BYTES_MIN = 16 * 1024;

/** Copies of values with their checksums appended, in memory that is reused from one transaction to the next. */
export class SealedValues {
  private span = spanOf(BYTES_MIN);
  private view = viewOf(this.span);
  private source: { readonly bytes: Uint8Array; readonly view: DataView } | undefined;

  /** The result is lent until the next call. Its bytes stay until `clear`, because lmdb reads them when it commits. */
  add(keySum: number, value: Uint8Array, start: number, end: number): StoreSpan {
    const length = end - start;
    if (this.span.end + length + ROW_CHECKSUM_BYTES > this.view.byteLength) this.grow(length + ROW_CHECKSUM_BYTES);
    if (this.source?.bytes !== value) this.source = { bytes: value, view: viewOf(value) };
    const { span, view } = this;
    const from = this.source.view;
    const at = span.end;
    let i = 0;
    for (; i + 4 <= length; i += 4) view.setInt32(at + i, from.getInt32(start + i, true), true);
    for (; i < length; i++) view.setUint8(at + i, from.getUint8(start + i));
    rowSeal(keySum, view, at, at + length);
    span.start = at;
    span.end = at + length + ROW_CHECKSUM_BYTES;
    return span;
  }

  clear(): void {
    this.span.end = 0;
  }

  /** lmdb keeps the old buffer alive for the rows that are in it. */
  private grow(bytes: number): void {
    this.span = spanOf(2 * Math.max(bytes, this.view.byteLength));
    this.view = viewOf(this.span);
  }
}

function spanOf(bytes: number): StoreSpan {
  return Object.assign(new Uint8Array(bytes), { start: 0, end: 0 });
}
