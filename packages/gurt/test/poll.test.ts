import { pollUntil } from '../src/index.js';

describe('pollUntil', () => {
  it('stops at the first check that succeeds', async () => {
    let checks = 0;
    expect([await pollUntil(async () => ++checks >= 3, { everyMs: 1, timeoutMs: Infinity }), checks]).toEqual([true, 3]);
  });

  it('checks once even without any time, and returns false after the timeout', async () => {
    expect(await pollUntil(() => true, { everyMs: 1, timeoutMs: 0 })).toBe(true);
    expect(await pollUntil(() => false, { everyMs: 1, timeoutMs: 5 })).toBe(false);
  });
});
