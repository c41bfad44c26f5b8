import { EMPTY } from '../../src/layout/bytes.js';
import { ValueRecord, singleBytes, singleEncode } from '../../src/value/value_record.js';

describe('a single value that is stored without making a record', () => {
  const checksums = { type: 2, length: 4, chunkBytes: 32_768, bytes: Buffer.from('sums') };

  it.each([1, 96, 97, 1000])('has the bytes that its record would have: %i bytes', (length) => {
    const value = Buffer.alloc(length, 'value');
    for (const sums of [undefined, checksums]) {
      const record = new ValueRecord(77n << 40n, 5, length, 0n, 0n, false, -1, sums, value);
      const bytes = new Uint8Array(9 + singleBytes(length, sums));
      singleEncode(bytes, 9, 77n << 40n, 5, value, sums);
      expect(bytes.subarray(9)).toEqual(record.toBytes());
    }
  });

  it('is plain only when it is committed, sound, and all there', () => {
    const record = new ValueRecord(1n, 1, 3, 0n, 0n, false, -1, undefined, Buffer.from('abc'));
    expect(record.isPlain).toBe(true);
    expect(record.with({ owner: 5 }).isPlain).toBe(false);
    expect(record.with({ isCorrupted: true }).isPlain).toBe(false);
    expect(record.asApart().isPlain).toBe(false);
    expect(new ValueRecord(1n, 1, 3, 0n, 0n, false, 9, undefined, EMPTY).isPlain).toBe(false);
  });
});
