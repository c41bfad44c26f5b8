import { envBoolean, envUnsigned } from '../src/index.js';

const error = (der: string, message: RegExp): Error =>
  expect.objectContaining({ name: 'GurtError', der, message: expect.stringMatching(message) as string }) as Error;

describe('getenv: numbers', () => {
  it('are read', () => {
    expect(envUnsigned('N', undefined, { N: '0' })).toBe(0);
    expect(envUnsigned('N', undefined, { N: ' 4294967295 ' })).toBe(4294967295);
    expect(envUnsigned('N', 7, { N: '7' })).toBe(7);
  });

  it('are absent when the variable is unset or empty', () => {
    expect(envUnsigned('N', undefined, {})).toBeUndefined();
    expect(envUnsigned('N', undefined, { N: '' })).toBeUndefined();
    expect(envUnsigned('N', undefined, { N: '  ' })).toBeUndefined();
  });

  it.each(['-1', '4294967296', '12x', '1.5', '0x10', '1 2', 'NaN', '+1', '1e3'])(
    'that are negative, overflow or have trailing garbage are refused: %j',
    (text) => {
      expect(() => envUnsigned('N', undefined, { N: text })).toThrow(
        error('INVAL', /^DER_INVAL: N=".*" is not an integer from 0 to 4294967295$/),
      );
    },
  );
});

describe('getenv: booleans', () => {
  it.each([
    ['0', false],
    ['1', true],
    ['true', true],
    ['FALSE', false],
    ['yes', true],
    ['off', false],
    ['', undefined],
  ])('%j is %j', (text, value) => {
    expect(envBoolean('B', { B: text })).toBe(value);
  });

  it('are absent when the variable is not set, and nothing else is taken', () => {
    expect(envBoolean('B', {})).toBeUndefined();
    expect(() => envBoolean('B', { B: '2' })).toThrow(error('INVAL', /^DER_INVAL: B="2"/));
  });
});
