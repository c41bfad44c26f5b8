import { Slab } from '@daos/gurt';

/** Byte helpers of the hot path: no allocation, no calls into the runtime for short inputs. */

export const EMPTY = new Uint8Array(0);

export function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  const length = a.length;
  if (length !== b.length) return false;
  if (length > 64) return Buffer.compare(a, b) === 0;
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** As memcmp, the shorter first. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = a.length < b.length ? a.length : b.length;
  for (let i = 0; i < length; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Spreads keys over cache slots: FNV-1a with a final mix (the multiply of murmur3's finaliser). */
export function hash32(bytes: Uint8Array, seed: number, end = bytes.length, start = 0): number {
  let h = (seed ^ 0x811c9dc5) | 0;
  for (let i = start; i < end; i++) h = Math.imul(h ^ (bytes[i] as number), 0x01000193);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  return h ^ (h >>> 13);
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** As `subarray`, without a new view when that would be all of them. */
export function partOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return start === 0 && end >= bytes.length ? bytes : bytes.subarray(start, end);
}

export function setU48(view: DataView, at: number, value: number): void {
  view.setUint16(at, Math.floor(value / 0x1_0000_0000));
  view.setUint32(at + 2, value >>> 0);
}

export function getU48(view: DataView, at: number): number {
  return view.getUint16(at) * 0x1_0000_0000 + view.getUint32(at + 2);
}

/** Up to this length a loop is faster than a call of the runtime, which wants a view of the bytes first. */
const LOOP_BYTES_MAX = 96;

/** Copies the bytes of `from` from `start` to before `end` to byte `at` of `into`. */
export function copyBytes(from: Uint8Array, start: number, end: number, into: Uint8Array, at: number): void {
  const length = end - start;
  if (length <= LOOP_BYTES_MAX) for (let i = 0; i < length; i++) into[at + i] = from[start + i] as number;
  else into.set(length === from.length ? from : from.subarray(start, end), at);
}

/** An own copy outside of the runtime's shared slabs, for bytes that are kept for long. */
export function ownCopy(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Small, because a cached head keeps the whole slab alive. */
const headSlab = new Slab(512);

/** A copy of the bytes from `start` to before `end`, for a head or one of its records. It shares its buffer with others. */
export function headCopy(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
  const copy = headSlab.take(end - start);
  copyBytes(bytes, start, end, copy, 0);
  return copy;
}
