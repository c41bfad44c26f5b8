import { GRANT_KEPT_MS, SpaceGrants } from '../src/space_grants.js';

const MIB = 1 << 20;

describe('grants of space', () => {
  it('never promise more than is free, and shrink with it', () => {
    const grants = new SpaceGrants();
    const granted = Array.from({ length: 30 }, (_, i) => grants.renew(String(i), 32 * MIB, 0, 256 * MIB, 0));
    expect([granted[0], granted.at(-1)]).toEqual([32 * MIB, 0]);
    expect(grants.bytes).toBe(granted.reduce((sum, bytes) => sum + bytes));
    expect(grants.bytes).toBeLessThan(256 * MIB);
  });

  it('keep what a holder has buffered reserved when it gets no new one, until they lapse', () => {
    const grants = new SpaceGrants();
    grants.renew('a', 32 * MIB, 0, 256 * MIB, 0);
    expect([grants.renew('a', 32 * MIB, 5 * MIB, 0, 1000), grants.bytes]).toEqual([0, 5 * MIB]);
    expect([grants.renew('b', MIB, 100 * MIB, 0, 1000), grants.bytes]).toEqual([0, 5 * MIB]);
    grants.expire(1000 + GRANT_KEPT_MS);
    expect(grants.bytes).toBe(0);
  });
});
