import { crc32c } from '@daos/native';

import { ownCopy, viewOf } from '../../layout/bytes.js';
import type { UmemEntry } from '../umem.js';

/**
 * A stored value ends with the CRC-32C (little endian) of its key followed by the value. The CRC starts from the key's length instead of 0,
 * so it also covers the boundary between the two.
 */
export const ROW_CHECKSUM_BYTES = 4;

const POLYNOMIAL = 0x82f63b78;
/** From this length on, the addon is faster than the tables although the call needs a view. */
const NATIVE_BYTES_MIN = 256;
const TABLES = slicingTables();

export function keyChecksum(bytes: Uint8Array, length: number): number {
  let register = ~length;
  for (let at = 0; at < length; at++) register = withByte(register, bytes[at] as number);
  return ~register;
}

/** Appends the checksum to the value that `view` holds from `start` to before `end`. */
export function rowSeal(keySum: number, view: DataView, start: number, end: number): void {
  view.setInt32(end, crcUpdate(keySum, view, start, end), true);
}

/** Whether the first `length` bytes of `view` are a value with its checksum. */
export function valueIsIntact(keySum: number, view: DataView, length: number): boolean {
  return length >= ROW_CHECKSUM_BYTES && syndromeOf(keySum, view, length) === 0;
}

export function rowIsIntact({ key, value }: UmemEntry): boolean {
  return valueIsIntact(keyChecksum(key, key.length), viewOf(value), value.length);
}

/**
 * The row as it was written, if exactly one of its bits has flipped. A CRC is linear, so the difference between the stored and the computed
 * checksum depends only on the position of that bit. Other damage passes for a flipped bit with a probability of (bits in the row) / 2^31.
 */
export function rowCorrect(row: UmemEntry): UmemEntry | undefined {
  if (row.value.length < ROW_CHECKSUM_BYTES) return undefined;
  const key = ownCopy(row.key);
  const value = ownCopy(row.value);
  const valueBytes = value.length - ROW_CHECKSUM_BYTES;
  const syndrome = syndromeOf(keyChecksum(key, key.length), viewOf(value), value.length);
  // a syndrome of one bit points at the checksum itself
  if ((syndrome & (syndrome - 1)) !== 0) {
    const bit = flippedBit(syndrome, 8 * (key.length + valueBytes));
    if (bit === undefined) return undefined;
    const [bytes, at] = bit >>> 3 < key.length ? [key, bit >>> 3] : [value, (bit >>> 3) - key.length];
    bytes[at] = (bytes[at] as number) ^ (1 << (bit & 7));
  }
  rowSeal(keyChecksum(key, key.length), viewOf(value), 0, valueBytes);
  return { key, value };
}

function flippedBit(syndrome: number, bits: number): number | undefined {
  let effect = 1;
  for (let bit = bits - 1; bit >= 0; bit--) {
    effect = shifted(effect);
    if (effect === syndrome) return bit;
  }
  return undefined;
}

function syndromeOf(keySum: number, view: DataView, length: number): number {
  const end = length - ROW_CHECKSUM_BYTES;
  return crcUpdate(keySum, view, 0, end) ^ view.getInt32(end, true);
}

/** Continues a CRC-32C, four bytes per step (Kounavis and Berry, slicing-by-4). Most rows are too short to pay for a native call. */
function crcUpdate(crc: number, view: DataView, start: number, end: number): number {
  if (end - start >= NATIVE_BYTES_MIN) return crc32c(new Uint8Array(view.buffer, view.byteOffset + start, end - start), crc >>> 0) | 0;
  let register = ~crc;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    register ^= view.getInt32(at, true);
    register =
      (TABLES[768 + (register & 255)] as number) ^
      (TABLES[512 + ((register >>> 8) & 255)] as number) ^
      (TABLES[256 + ((register >>> 16) & 255)] as number) ^
      (TABLES[register >>> 24] as number);
  }
  for (; at < end; at++) register = withByte(register, view.getUint8(at));
  return ~register;
}

function withByte(register: number, byte: number): number {
  return (TABLES[(register ^ byte) & 255] as number) ^ (register >>> 8);
}

/** The CRC register after one more zero bit. */
function shifted(register: number): number {
  return (register >>> 1) ^ (register & 1 ? POLYNOMIAL : 0);
}

/** Table `n` holds the effect of each byte when `n` more bytes follow it. */
function slicingTables(): Int32Array {
  return Int32Array.from({ length: 1024 }, (_, at) => {
    let register = at & 255;
    for (let bits = 8 * (1 + (at >>> 8)); bits > 0; bits--) register = shifted(register);
    return register;
  });
}
