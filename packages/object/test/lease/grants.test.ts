import { nsToHlc } from '@daos/common';

import { LeaseGrants, LEASES_MAX, REMEMBERED_MS } from '../../src/ds/lease/grants.js';
import { LEASE_MS_MAX } from '../../src/rpc.js';

const KEY = { container: 'c', oid: { hi: 1n, lo: 2n }, dkey: Buffer.from('folder') };
const epochAt = (ms: number) => nsToHlc(BigInt(ms) * 1_000_000n);
const at = (ms: number) => ({ epoch: epochAt(ms), ms });

function leasedAt(ms: number): LeaseGrants {
  const grants = new LeaseGrants();
  expect(grants.grant(KEY, 'one', 0n, at(ms))).toEqual(at(ms + LEASE_MS_MAX));
  return grants;
}

describe('the leases of a target', () => {
  it('hold up a change of the dkey and of its object, and no other', () => {
    const grants = leasedAt(1000);
    const waitOf = (container: string, oid: typeof KEY.oid, dkey?: string) =>
      grants.waitMs(container, [{ oid, dkey: dkey === undefined ? undefined : Buffer.from(dkey) }], epochAt(1050), at(1050));
    expect(waitOf('c', KEY.oid, 'folder')).toBe(200);
    expect(waitOf('c', KEY.oid)).toBe(200);
    expect(waitOf('c', KEY.oid, 'file')).toBeUndefined();
    expect(waitOf('c', { hi: 2n, lo: 1n })).toBeUndefined();
    expect(waitOf('d', KEY.oid, 'folder')).toBeUndefined();
  });

  it('end when both their epochs and their time have passed', () => {
    const grants = leasedAt(1000);
    expect(grants.waitMs('c', [KEY], epochAt(1300), { epoch: epochAt(1300), ms: 1100 })).toBe(150);
    expect(grants.waitMs('c', [KEY], epochAt(1250), at(1300))).toBe(0);
    expect(grants.waitMs('c', [KEY], epochAt(1251), at(1300))).toBeUndefined();
  });

  it('last no longer than the value has', () => {
    const grants = new LeaseGrants();
    expect(grants.grant(KEY, 'one', epochAt(998), at(1000))).toBeUndefined();
    expect(grants.grant(KEY, 'one', epochAt(960), at(1000))).toEqual(at(1040));
  });

  it('are not renewed for two seconds after a change has waited', () => {
    const grants = leasedAt(1000);
    grants.waitMs('c', [KEY], epochAt(1100), at(1100));
    expect(grants.grant(KEY, 'two', 0n, at(3249))).toBeUndefined();
    expect(grants.grant(KEY, 'two', 0n, at(3250))).toBeDefined();
  });

  it('are given back one by one, for epochs from then on', () => {
    const grants = leasedAt(1000);
    grants.grant(KEY, 'two', 0n, at(1010));
    grants.takeBack(KEY, 'two', at(1020));
    expect(grants.waitMs('c', [KEY], epochAt(1030), at(1030))).toBe(220);
    grants.takeBack(KEY, 'one', at(1040));
    expect(grants.waitMs('c', [KEY], epochAt(1035), at(1050))).toBe(0);
    expect(grants.waitMs('c', [KEY], epochAt(1045), at(1050))).toBeUndefined();
  });

  it('are forgotten some seconds after their end, and their epochs stay refused', () => {
    const grants = leasedAt(1000);
    grants.sweep(1249 + REMEMBERED_MS);
    expect(grants.isEmpty).toBe(false);
    grants.sweep(1250 + REMEMBERED_MS);
    expect(grants.isEmpty).toBe(true);
    expect([1250, 1251].map((ms) => grants.mayHinder(epochAt(ms)))).toEqual([true, false]);
    expect(grants.waitMs('c', [KEY], epochAt(1250), at(20_000))).toBe(0);
  });

  it('are limited in number', () => {
    const grants = new LeaseGrants();
    const now = at(1000);
    for (let holder = 0; holder < LEASES_MAX; holder++) grants.grant(KEY, String(holder), 0n, now);
    expect(grants.grant(KEY, 'one more', 0n, now)).toBeUndefined();
    grants.sweep(2000 + REMEMBERED_MS);
    expect(grants.grant(KEY, 'one more', 0n, at(2000 + REMEMBERED_MS))).toBeDefined();
  });
});
