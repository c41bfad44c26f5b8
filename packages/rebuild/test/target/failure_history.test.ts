import { jest } from '@jest/globals';
import { ComponentType, ObjectType, objectClassByName, objectIdClass, objectIdEncode, poolMapBuild, type PoolMap } from '@daos/common';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';
import { Placement, poolPlacement } from '@daos/placement';

import { isGroupLost } from '../../src/ds/target/audit.js';
import { FailureHistory } from '../../src/ds/target/failure_history.js';
import { readableGroup } from '../../src/ds/target/placement_plan.js';
import { after, back, drain, extend, fail, finish, historyOf, recordOf, type Step } from './map_steps.js';

const RULES = { faultLevel: ComponentType.RANK };
const BUILT = poolMapBuild({ ranks: [0, 1, 2, 3, 4, 5, 6], targetsPerRank: 2 });
const UNITS = Array.from({ length: 90 }, (_, i) => {
  const redundancy = objectClassByName(['RP_2G1', 'EC_2P1G1'][i % 2] as string)?.redundancy ?? 0;
  return { oid: objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, redundancy, 1), shard: 0, layoutVersion: 2 };
});
const OUTAGE = [fail(1), fail(2), finish];

const lostWith1And2 = (served: PoolMap) =>
  UNITS.filter((unit) => readableGroup(poolPlacement(served), unit, RULES).filter(({ rank }) => rank === 1 || rank === 2).length > 1);

function lostAfter(steps: Step[], since = BUILT.version) {
  const history = historyOf(BUILT, steps);
  return UNITS.filter((unit) => history.placesOfLost(unit, RULES, since).length > 0);
}

describe('an outage of two ranks', () => {
  it('has cost exactly the groups on both, whatever happens before, between and after the failures', () => {
    for (const seed of seedsOf('target/failure_history', 60)) {
      const random = seededRandom(seed);
      const pick = <T>(...items: T[]) => items[random.below(items.length)] as T;
      const changes = () =>
        Array.from({ length: random.below(5) }, () => {
          const rank = pick(2, 3, 4);
          return [pick(extend, fail(rank), drain(rank), back(rank), back(rank)), finish];
        }).flat();
      const before = [...changes(), back(2), finish];
      const lost = lostAfter([...before, fail(1), ...pick<Step[]>([], [extend]), fail(2), finish, ...changes(), back(1)]);
      expect({ seed, lost }).toEqual({ seed, lost: lostWith1And2(after(BUILT, before)) });
    }
  });

  it('keeps its container from becoming healthy by itself, because the audit finds each of those groups', () => {
    const [placement, lost] = [poolPlacement(after(BUILT, OUTAGE)), lostAfter(OUTAGE)];
    expect(lost.length).toBeGreaterThan(0);
    expect(lost.filter((unit) => isGroupLost(placement, unit, { ...RULES, since: BUILT.version }))).toEqual(lost);
  });

  it('counts no longer when both are back, or the container was set healthy since', () => {
    expect(lostAfter([...OUTAGE, back(1), back(2), finish])).toEqual([]);
    expect(lostAfter(OUTAGE, after(BUILT, OUTAGE).version)).toEqual([]);
  });
});

describe('a failed target', () => {
  const lostWith = (steps: Step[]) => {
    const history = historyOf(BUILT, steps);
    const own = after(BUILT, steps).targetsOfRank(1);
    const units = UNITS.flatMap((unit) => [0, 1, 2].slice(0, objectIdClass(unit.oid).groupSize).map((shard) => ({ ...unit, shard })));
    return units.filter((unit) => own.some((target) => history.wasLostWith(target, unit, RULES, BUILT.version)));
  };
  afterEach(() => jest.restoreAllMocks());

  it('has shards of lost groups after an outage of two ranks', () => {
    expect(lostWith(OUTAGE).map(({ oid }) => oid)).toEqual(lostWith1And2(BUILT).map(({ oid }) => oid));
  });

  it('has them alone where erasure-coded shards had to share its rank', () => {
    const lost = lostWith([...[2, 3, 4, 5, 6].flatMap((rank) => [drain(rank), finish]), fail(1), finish]);
    expect(new Set(lost.map(({ oid }) => objectIdClass(oid).kind))).toEqual(new Set(['ec']));
  });

  it('has none after a tolerated failure, and places no object to find that out', () => {
    const placeObject = jest.spyOn(Placement.prototype, 'placeObject');
    expect(lostWith([fail(2), finish, fail(1), finish])).toEqual([]);
    expect(placeObject).not.toHaveBeenCalled();
  });
});

describe('without the map of an outage, a returning rank keeps its shards of the lost groups', () => {
  function expectKept(unrecorded: Step[], recorded: Step[], since: number): void {
    const history = historyOf(after(BUILT, unrecorded), recorded);
    const map = after(BUILT, [...unrecorded, ...recorded]);
    const lost = lostWith1And2(BUILT);
    expect(lost.length).toBeGreaterThan(0);
    expect(lost.filter((unit) => history.holdersOfLost(map, map.targetsOfRank(2), unit, RULES, since).length > 0)).toEqual(lost);
  }

  it('if it has failed again since', () => expectKept([...OUTAGE, back(2), finish], [fail(2), finish, back(2)], BUILT.version));

  it('if the other rank was already down when the container was created', () =>
    expectKept([...OUTAGE, back(2)], [], fail(1)(BUILT).version));

  it('if both apply', () => expectKept([...OUTAGE, back(2), finish], [fail(2), finish, back(2)], fail(1)(BUILT).version));
});

it('a tolerated failure without a map does not blur a later outage', () => {
  const start = after(BUILT, [fail(3), finish]);
  const steps = [...OUTAGE, back(2)];
  const isUnclean = (map: PoolMap) => map.targetsOfRank(2).every(({ failSeq }) => failSeq > 1);
  const history = new FailureHistory(recordOf(start, steps, isUnclean));
  const map = after(start, steps);
  const kept = UNITS.filter((unit) => history.holdersOfLost(map, map.targetsOfRank(2), unit, RULES, BUILT.version).length > 0);
  expect(kept).toEqual(lostWith1And2(start));
});
