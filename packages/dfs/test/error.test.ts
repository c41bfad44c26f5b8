import { errnoOfDer } from '../src/error.js';

describe('the errno of a DAOS error', () => {
  it.each(['EP_OLD', 'DATA_LOSS', 'RF'] as const)('is EIO when data is missing: DER_%s', (der) => {
    expect(errnoOfDer(der)).toBe('EIO');
  });
});
