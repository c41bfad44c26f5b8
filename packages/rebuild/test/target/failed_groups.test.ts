import { ComponentType, MapOp, ObjectType, objectClassByName, objectIdEncode, poolMapBuild, poolMapUpdate } from '@daos/common';
import { Placement } from '@daos/placement';

import { isGroupLost } from '../../src/ds/target/audit.js';
import { groupTolerance, isNeeded } from '../../src/ds/target/placement_plan.js';

const { EXCLUDE, FINISH_REBUILD, REINT } = MapOp;
const RULES = { faultLevel: ComponentType.RANK, since: 1 };

/** One target on each rank, so ranks are target IDs. */
function placed(ranks: number, ...steps: [MapOp, ...number[]][]): Placement {
  const built = poolMapBuild({ ranks: Array.from({ length: ranks }, (_, rank) => rank), targetsPerRank: 1 });
  return new Placement(steps.reduce((map, [op, ...ids]) => poolMapUpdate(map, op, ids).map, built));
}

function units(className: string) {
  const redundancy = objectClassByName(className)?.redundancy ?? 0;
  const oidOf = (i: number) => objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, redundancy, 1);
  return Array.from({ length: 100 }, (_, i) => ({ oid: oidOf(i), shard: 0, layoutVersion: 2 }));
}

const ranksOf = (placement: Placement, { oid }: ReturnType<typeof units>[number]) =>
  placement.placeObject(oid, RULES).shards.map(({ rank }) => rank);

describe('redundancy groups after failures', () => {
  const failed: [MapOp, ...number[]] = [EXCLUDE, 1, 2];

  it.each<[string, [MapOp, ...number[]][]]>([
    ['before the rebuild', [failed]],
    ['after the rebuild', [failed, [FINISH_REBUILD, 1, 2]]],
    ['while one rank is reintegrated', [failed, [FINISH_REBUILD, 1, 2], [REINT, 1]]],
    ['after one rank has returned', [failed, [FINISH_REBUILD, 1, 2], [REINT, 1], [FINISH_REBUILD, 1]]],
  ])('are lost when more shards have failed than the class tolerates: %s', (_, steps) => {
    const [whole, placement] = [placed(6), placed(6, ...steps)];
    for (const className of ['RP_2G1', 'EC_2P1G1']) {
      const held = units(className).filter((unit) => ranksOf(whole, unit).includes(2));
      const lost = held.filter((unit) => ranksOf(whole, unit).includes(1));
      expect(lost.length).toBeGreaterThan(0);
      expect(held.filter((unit) => isGroupLost(placement, unit, RULES))).toEqual(lost);
    }
    expect(units('S1').filter((unit) => isGroupLost(placement, unit, RULES))).toEqual([]);
  });

  it('tolerate fewer failures when the rebuild has put two shards into one fault domain', () => {
    const tolerated = (ranks: number, className: string) => {
      const placement = placed(ranks, [EXCLUDE, 1], [FINISH_REBUILD, 1]);
      return [...new Set(units(className).map((unit) => groupTolerance(placement, unit, RULES)))];
    };
    expect([tolerated(3, 'EC_2P1G1'), tolerated(3, 'RP_3G1'), tolerated(3, 'RP_2G1')]).toEqual([[0], [1], [1]]);
    expect([tolerated(4, 'EC_2P1G1'), tolerated(4, 'RP_3G1')]).toEqual([[1], [2]]);
  });

  it('keep their shards on a failed target that takes part in a later reclaim, unlike on a drained one', () => {
    const own = units('S1').filter((unit) => ranksOf(placed(4), unit)[0] === 1);
    const kept = (op: MapOp) => {
      const placement = placed(4, [op, 1], [FINISH_REBUILD, 1]);
      return [...new Set(own.map((unit) => isNeeded(placement, unit, { rank: 1, target: 0 }, RULES, false)))];
    };
    expect([kept(EXCLUDE), kept(MapOp.DRAIN)]).toEqual([[true], [false]]);
  });

  it.each([[[1]], [[1, 2]]])('keep their shards on ranks %j that return before the rebuild has finished', (ranks) => {
    const [whole, returning] = [placed(4), placed(4, [EXCLUDE, ...ranks], [REINT, ...ranks])];
    const kept = (className: string) => {
      const own = units(className).filter((unit) => ranksOf(whole, unit)[0] === 1);
      return [...new Set(own.map((unit) => isNeeded(returning, unit, { rank: 1, target: 0 }, RULES, true)))];
    };
    expect([kept('RP_2G1'), kept('EC_2P1G1')]).toEqual([[true], [true]]);
  });

  it.each(['RP_2G1', 'EC_2P1G1'])(
    'keep what a stand-in has received of %s through a failed rebuild, if too few shards are left',
    (name) => {
      const whole = placed(6);
      const kept = (placement: Placement) => {
        const lost = units(name).filter((unit) => String(ranksOf(whole, unit).slice(0, 2)) === '1,2');
        const standIn = (unit: (typeof lost)[number]) => ({ rank: ranksOf(placement, unit)[0] ?? -1, target: 0 });
        return [...new Set(lost.map((unit) => isNeeded(placement, unit, standIn(unit), RULES, true)))];
      };
      expect([kept(placed(6, [EXCLUDE, 1])), kept(placed(6, [EXCLUDE, 1], [EXCLUDE, 2]))]).toEqual([[false], [true]]);
    },
  );
});
