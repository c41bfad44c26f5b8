import { BufferView, DONE, appended, extended, internedBytes } from '../src/index.js';

describe('the deprecated helpers', () => {
  it('appended creates and extends a list', () => {
    expect([1, 2, 3, 4].reduce<number[] | undefined>((list, item) => appended(list, item), undefined)).toEqual([1, 2, 3, 4]);
  });

  it('extended copies an object with more fields', () => {
    const base = { a: 1, b: 2 };
    expect(extended(base, { b: 3, c: 4 })).toEqual({ a: 1, b: 3, c: 4 });
    expect(base).toEqual({ a: 1, b: 2 });
  });

  it('internedBytes copies a range', () => {
    const source = Uint8Array.of(1, 2, 3, 4);
    const copies = [internedBytes(source), internedBytes(source, 1), internedBytes(source, 1, 2), internedBytes(source, 4)];
    source.fill(0);
    expect(copies.map((copy) => copy.toString('hex'))).toEqual(['01020304', '020304', '0203', '']);
  });

  it('BufferView shares the memory that it is given', () => {
    const bytes = new Uint8Array(4);
    new BufferView(bytes.buffer, 1, 2).writeUInt16BE(0x0102);
    expect([...bytes]).toEqual([0, 1, 2, 0]);
  });

  it('DONE is resolved', async () => {
    await expect(DONE).resolves.toBeUndefined();
  });
});
