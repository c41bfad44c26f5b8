import { crc32c } from '@daos/native';

import { ownCopy } from '../../layout/bytes.js';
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
  return crcUpdate(length, bytes, 0, length);
}

/** Appends the checksum to the value that `bytes` holds from `start` to before `end`. */
export function rowSeal(keySum: number, bytes: Uint8Array, start: number, end: number): void {
  const crc = crcUpdate(keySum, bytes, start, end);
  for (let i = 0; i < ROW_CHECKSUM_BYTES; i++) bytes[end + i] = crc >>> (8 * i);
}

/** Whether the bytes are a value with its checksum. */
export function valueIsIntact(keySum: number, value: Uint8Array): boolean {
  return value.length >= ROW_CHECKSUM_BYTES && syndromeOf(keySum, value) === 0;
}

export function rowIsIntact({ key, value }: UmemEntry): boolean {
  return valueIsIntact(keyChecksum(key, key.length), value);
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
  const syndrome = syndromeOf(keyChecksum(key, key.length), value);
  // a syndrome of one bit points at the checksum itself
  if ((syndrome & (syndrome - 1)) !== 0) {
    const bit = flippedBit(syndrome, 8 * (key.length + valueBytes));
    if (bit === undefined) return undefined;
    const [bytes, at] = bit >>> 3 < key.length ? [key, bit >>> 3] : [value, (bit >>> 3) - key.length];
    bytes[at] = (bytes[at] as number) ^ (1 << (bit & 7));
  }
  rowSeal(keyChecksum(key, key.length), value, 0, valueBytes);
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

function syndromeOf(keySum: number, value: Uint8Array): number {
  const end = value.length - ROW_CHECKSUM_BYTES;
  let syndrome = crcUpdate(keySum, value, 0, end);
  for (let i = 0; i < ROW_CHECKSUM_BYTES; i++) syndrome ^= (value[end + i] as number) << (8 * i);
  return syndrome;
}

/** Continues a CRC-32C, four bytes per step (Kounavis and Berry, slicing-by-4). Most rows are too short to pay for a native call. */
function crcUpdate(crc: number, bytes: Uint8Array, start: number, end: number): number {
  if (end - start >= NATIVE_BYTES_MIN) return crc32c(new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start), crc >>> 0) | 0;
  let register = ~crc;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    register =
      (TABLES[768 + ((register & 255) ^ (bytes[at] as number))] as number) ^
      (TABLES[512 + (((register >>> 8) & 255) ^ (bytes[at + 1] as number))] as number) ^
      (TABLES[256 + (((register >>> 16) & 255) ^ (bytes[at + 2] as number))] as number) ^
      (TABLES[(register >>> 24) ^ (bytes[at + 3] as number)] as number);
  }
  for (; at < end; at++) register = (TABLES[(register & 255) ^ (bytes[at] as number)] as number) ^ (register >>> 8);
  return ~register;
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
