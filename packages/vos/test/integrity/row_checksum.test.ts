import { crc32c } from '@node-rs/crc32';

import { viewOf } from '../../src/layout/bytes.js';
import { keyChecksum, rowCorrect, rowIsIntact, rowSeal } from '../../src/umem/integrity/row_checksum.js';

function sealed(valueBytes: number): { key: Uint8Array; value: Uint8Array } {
  const key = Uint8Array.from({ length: 11 }, (_, i) => i * 37);
  const value = Uint8Array.from({ length: valueBytes + 4 }, (_, i) => i * 11);
  rowSeal(keyChecksum(key, key.length), value, 0, valueBytes);
  return { key, value };
}

function flipped({ key, value }: ReturnType<typeof sealed>, ...bits: number[]): ReturnType<typeof sealed> {
  const all = Uint8Array.of(...key, ...value);
  for (const bit of bits) all[bit >> 3]! ^= 1 << (bit & 7);
  return { key: all.slice(0, key.length), value: all.slice(key.length) };
}

describe.each([0, 7, 300])('a row with a value of %d bytes', (valueBytes) => {
  const row = sealed(valueBytes);
  const bits = Array.from({ length: 8 * (row.key.length + row.value.length) }, (_, bit) => bit);

  it('ends with the CRC-32C of key and value, started from the length of the key', () => {
    const expected = crc32c(Buffer.concat([row.key, row.value.subarray(0, valueBytes)]), row.key.length);
    expect(viewOf(row.value).getUint32(valueBytes, true)).toBe(expected);
    expect(rowIsIntact(row)).toBe(true);
  });

  it('has any one flipped bit detected and corrected', () => {
    const text = (of: unknown): string => JSON.stringify(of);
    expect(bits.filter((bit) => rowIsIntact(flipped(row, bit)) || text(rowCorrect(flipped(row, bit))) !== text(row))).toEqual([]);
  });

  it('is not corrected when two bits have flipped', () => {
    expect(bits.slice(1).filter((bit) => rowCorrect(flipped(row, 0, bit)) !== undefined)).toEqual([]);
  });
});
