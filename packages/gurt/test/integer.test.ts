import { parseUnsigned, parseUnsignedBig, unsignedOption } from '../src/index.js';

describe('parsing an unsigned integer', () => {
  it.each([undefined, '', ' 1', '1\n', '-1', '+1', '1.0', '1e3', '0x10', '9007199254740992'])('rejects %j', (text) => {
    expect(parseUnsigned(text)).toBeUndefined();
  });

  it('includes both ends of the range', () => {
    expect(['1', '2', '004', '5'].map((text) => parseUnsigned(text, 2, 4))).toEqual([undefined, 2, 4, undefined]);
    expect(['18446744073709551615', '18446744073709551616'].map((text) => parseUnsignedBig(text))).toEqual([2n ** 64n - 1n, undefined]);
  });

  it('for an option throws the given class, and names the range', () => {
    expect(unsignedOption(RangeError, 1, 8)('8')).toBe(8);
    expect(() => unsignedOption(RangeError, 1, 8)('9')).toThrow('Expected an integer from 1 to 8.');
    expect(() => unsignedOption(RangeError)('x')).toThrow(RangeError);
  });
});
