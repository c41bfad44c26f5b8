import { ComponentType, ObjectType, objectClassByName, objectIdEncode, poolMapBuild, type PoolMap, type PoolTarget } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';
import { poolPlacement } from '@daos/placement';

import { isGroupLost } from '../../src/ds/target/audit.js';
import { Outage, widestOutage } from '../../src/ds/target/outage.js';
import { readableGroup } from '../../src/ds/target/placement_plan.js';
import { after, back, drain, extend, fail, finish, type Step } from './map_steps.js';

const RULES = { faultLevel: ComponentType.RANK };
const BUILT = poolMapBuild({ ranks: [0, 1, 2, 3, 4, 5, 6], targetsPerRank: 2 });
const UNITS = Array.from({ length: 90 }, (_, i) => {
  const redundancy = objectClassByName(['RP_2G1', 'EC_2P1G1'][i % 2] as string)?.redundancy ?? 0;
  return { oid: objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, redundancy, 1), shard: 0, layoutVersion: 2 };
});
const OUTAGE = [fail(1), fail(2), finish];

const outageOf = (map: PoolMap, rank: number) => new Outage(map, (map.targetOf(rank, 0) as PoolTarget).failSeq);
const lostWith1And2 = (served: PoolMap) =>
  UNITS.filter((unit) => readableGroup(poolPlacement(served), unit, RULES).filter(({ rank }) => rank === 1 || rank === 2).length > 1);

describe('an outage of two ranks', () => {
  it('has cost exactly the groups on both, if each other rank changes once afterwards', () => {
    for (const seed of seedsOf('target/outage', 60)) {
      const random = seededRandom(seed);
      const pick = <T>(...items: T[]) => items[random.below(items.length)] as T;
      const served = after(
        BUILT,
        pick<Step[]>([], [extend, finish], [fail(3), finish], [drain(3), finish], [fail(3), finish, back(3), finish]),
      );
      const changes = [extend, back(3), back(2), pick(fail(4), drain(4)), pick(fail(5), drain(5))];
      const absence = changes.flatMap((change) => pick<Step[]>([], [change, finish]));
      const outage = outageOf(after(served, [...OUTAGE, ...absence, back(1)]), 1);
      expect({ seed, lost: UNITS.filter((unit) => outage.hasExceeded(unit, RULES)) }).toEqual({ seed, lost: lostWith1And2(served) });
    }
  });

  it('keeps its container from becoming healthy by itself, because the audit finds each of those groups', () => {
    const map = after(BUILT, OUTAGE);
    const lost = UNITS.filter((unit) => outageOf(map, 1).hasExceeded(unit, RULES));
    expect(lost.length).toBeGreaterThan(0);
    expect(lost.filter((unit) => isGroupLost(poolPlacement(map), unit, { ...RULES, since: BUILT.version }))).toEqual(lost);
  });

  it.each([1, 2])('is hidden when one of them fails again, and rank %i then counts all failures', (rank) => {
    expect(widestOutage(after(BUILT, OUTAGE), RULES, BUILT.version)).toBe(2);
    const map = after(BUILT, [...OUTAGE, back(2), finish, fail(2), finish, back(rank)]);
    expect(widestOutage(map, RULES, BUILT.version)).toBe(1);
    const lost = UNITS.filter((unit) => outageOf(map, rank).hasExceeded(unit, RULES, BUILT.version));
    expect(lost).toEqual(expect.arrayContaining(lostWith1And2(BUILT)));
  });
});
