import { EMPTY } from '../../src/layout/bytes.js';
import { ValueRecord } from '../../src/value/value_record.js';

describe('a single value', () => {
  it('is plain only when it is committed, sound, and all there', () => {
    const record = new ValueRecord(1n, 1, 3, 0n, 0n, false, -1, undefined, Buffer.from('abc'));
    expect(record.isPlain).toBe(true);
    expect(record.with({ owner: 5 }).isPlain).toBe(false);
    expect(record.with({ isCorrupted: true }).isPlain).toBe(false);
    expect(record.asApart().isPlain).toBe(false);
    expect(new ValueRecord(1n, 1, 3, 0n, 0n, false, 9, undefined, EMPTY).isPlain).toBe(false);
  });
});
