import { internedBytes, seededRandom } from '../src/index.js';

describe('interned bytes', () => {
  it('are one buffer for equal short strings', () => {
    expect(internedBytes(Buffer.from('..akey.'), 2, 4)).toBe(internedBytes(Buffer.from('akey')));
  });

  it('keep their content when the source changes and their slot is reused', () => {
    const random = seededRandom(1);
    const source = Buffer.alloc(100);
    const taken = Array.from({ length: 5000 }, () => {
      source[random.below(source.length)] = random.below(3);
      const [start, length] = [random.below(20), random.below(80)];
      return { bytes: internedBytes(source, start, length), hex: source.toString('hex', start, start + length) };
    });
    expect(taken.filter(({ bytes, hex }) => bytes.toString('hex') !== hex)).toEqual([]);
  });
});
