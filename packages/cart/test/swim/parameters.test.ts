import { swimParametersOf } from '../../src/swim/parameters.js';

describe('parameters', () => {
  it('come from the environment, else have defaults', () => {
    expect(swimParametersOf({})).toEqual({ periodMs: 1000, suspectTimeoutMs: 20_000, pingTimeoutMs: 900, subgroupSize: 2 });
    expect(
      swimParametersOf({
        SWIM_PROTOCOL_PERIOD_LEN: '500',
        SWIM_SUSPECT_TIMEOUT: '0',
        SWIM_PING_TIMEOUT: '400',
        SWIM_SUBGROUP_SIZE: '3',
      }),
    ).toEqual({ periodMs: 500, suspectTimeoutMs: 0, pingTimeoutMs: 400, subgroupSize: 3 });
  });

  it.each([
    ['SWIM_PING_TIMEOUT', '0'],
    ['SWIM_PROTOCOL_PERIOD_LEN', 'fast'],
    ['SWIM_SUBGROUP_SIZE', '1.5'],
    ['SWIM_SUSPECT_TIMEOUT', '-1'],
  ])('refuse %s=%s with its name', (name, value) => {
    expect(() => swimParametersOf({ [name]: value })).toThrow(`DER_INVAL(-1003): ${name}="${value}" is not an integer`);
  });
});
