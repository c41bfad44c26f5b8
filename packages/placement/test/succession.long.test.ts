import { ComponentStatus, ComponentType, MapOp, PoolMap, poolMapExclude, poolMapExtend, poolMapUpdate, type ObjectId } from '@daos/common';
import { successionBegin } from '@daos/common/internal';
import { itLong, seedsOf } from '@daos/gurt/testing';
import fc from 'fast-check';

import { LayoutMode, poolPlacement, type PlaceOptions, type ShardPlace } from '../src/index.js';
import { oidsOf } from './grid.js';
import { live, lives, poolOf, shapes } from './random_pool.js';

const { NEW, UP, DOWN, DRAIN } = ComponentStatus;
const SUCCESSOR = 1000;
const FINISH = [6];

const idsOf = (map: PoolMap, rank: number): number[] => map.targetsOfRank(rank).map(({ id }) => id);
const nameOf = ({ shard, rank, target }: ShardPlace): string => `${shard} on ${rank}/${target}`;
const shardsOf = (map: PoolMap, oid: ObjectId, options: PlaceOptions) => poolPlacement(map).placeObject(oid, options).shards;
const placesOf = (...args: Parameters<typeof shardsOf>): string[] => shardsOf(...args).map(nameOf);

/** A pool with a history, one of its ranks, and objects that fit. */
const cases = fc
  .tuple(shapes(6), lives, fc.nat(), fc.boolean(), fc.constantFrom(ComponentType.RANK, ComponentType.NODE))
  .map(([shape, life, choice, isDown, faultLevel]) => {
    const settled = live(poolOf(shape), [...life, ...FINISH]);
    const ranks = settled.ranks().filter((one) => settled.rankDomain(one)?.status !== NEW);
    const rank = ranks[choice % ranks.length]!;
    const map = isDown ? poolMapExclude(settled, idsOf(settled, rank), { excludeRank: true }).map : settled;
    const classes = [
      'S1',
      'S4',
      'RP_XSF',
      ...(map.domainsOf(map.faultLevel(faultLevel)).length >= 3 ? ['RP_2G2', 'RP_3G1', 'EC_2P1G2'] : []),
    ];
    return { map, rank, options: { faultLevel }, oids: classes.flatMap((name) => oidsOf(name, 8)) };
  });

describe.each(seedsOf('succession', 1))('a successor (seed %i)', (seed) => {
  const forAll = (check: (one: typeof cases extends fc.Arbitrary<infer T> ? T : never) => void): void =>
    fc.assert(fc.property(cases, check), { seed, numRuns: 60 });

  itLong('changes no read, and receives exactly the shards that it has afterwards', () => {
    forAll(({ map, rank, options, oids }) => {
      const begun = successionBegin(map, rank, SUCCESSOR);
      const during = PoolMap.decode(begun.encode(), begun.version);
      const after = live(during, FINISH);
      expect([during.succession, after.succession, after.hasServingTarget(rank)]).toEqual([
        { rank, successor: SUCCESSOR },
        undefined,
        false,
      ]);
      for (const oid of oids) {
        expect(placesOf(during, oid, { ...options, readOnly: true })).toEqual(placesOf(map, oid, { ...options, readOnly: true }));
        const final = shardsOf(after, oid, options);
        expect(placesOf(during, oid, { ...options, mode: LayoutMode.POST })).toEqual(final.map(nameOf));
        expect(placesOf(during, oid, { ...options, forClients: true })).toEqual(expect.arrayContaining(final.map(nameOf)));
        const rebuilt = poolPlacement(during).findRebuild(oid, during.version, options);
        expect(rebuilt).toEqual(
          expect.arrayContaining(final.filter((place) => place.rank === SUCCESSOR).map(({ shard, targetId }) => ({ shard, targetId }))),
        );
      }
    });
  });

  it('is like a further rank on a host, which changes no read, also when it is reverted', () => {
    forAll(({ map, rank, options }) => {
      const node = map.domains[map.rankDomain(rank)!.parent]!;
      if (node.parent !== 0 || (node.status & (ComponentStatus.UPIN | DOWN)) === 0) return;
      const grown = poolMapExtend(map, { ranks: [SUCCESSOR], targetsPerRank: 2, faultDomains: [0, 2, 0, 1, 1, node.id, 1, SUCCESSOR] });
      const during = poolMapUpdate(grown.map, MapOp.EXTEND, grown.newTargets).map;
      const reverted = poolMapUpdate(during, MapOp.REVERT_REBUILD, grown.newTargets).map;
      const reads = (one: PoolMap) =>
        ['S4', 'S8', 'S32'].flatMap((name) => oidsOf(name, 4).map((oid) => placesOf(one, oid, { ...options, readOnly: true })));
      expect([reads(during), reads(reverted)]).toEqual([reads(map), reads(map)]);
    });
  });

  it('moves no shard to another rank in a pool without failures', () => {
    forAll(({ map, rank, options, oids }) => {
      if (map.activeTargetCount() < map.targets.length) return;
      const after = live(successionBegin(map, rank, SUCCESSOR), FINISH);
      const ranksIn = (one: PoolMap, oid: ObjectId) =>
        shardsOf(one, oid, options).map((place) => (place.rank === rank ? SUCCESSOR : place.rank));
      for (const oid of oids) expect(ranksIn(after, oid)).toEqual(ranksIn(map, oid));
    });
  });

  it('leaves every layout as it was when one of its targets fails, and can begin again', () => {
    forAll(({ map, rank, options, oids }) => {
      const during = successionBegin(map, rank, SUCCESSOR);
      const { map: reverted } = poolMapExclude(during, idsOf(during, SUCCESSOR).slice(-1), { excludeRank: true });
      expect([reverted.succession, reverted.targetsOfRank(SUCCESSOR).filter(({ status }) => status !== NEW)]).toEqual([undefined, []]);
      for (const oid of oids) expect(placesOf(reverted, oid, options)).toEqual(placesOf(map, oid, options));
      expect(successionBegin(reverted, rank, SUCCESSOR).targets).toHaveLength(during.targets.length);
    });
  });
});

it('an extension gives an object with a replica in each fault domain a further one, which nobody reads before it is filled', () => {
  const map = poolOf({ perfDomains: 0, nodes: [[2], [2], [2]] });
  const during = live(map, [5]);
  for (const oid of oidsOf('RP_XSF', 20)) {
    expect(placesOf(during, oid, { readOnly: true })).toEqual([...placesOf(map, oid, {}), '-1 on -1/-1']);
    expect(
      poolPlacement(during)
        .findRebuild(oid, during.version)
        .map(({ shard }) => shard),
    ).toContain(3);
  }
});

describe('a succession', () => {
  const map = poolOf({ perfDomains: 0, nodes: [[2], [2], [2]] });
  const during = successionBegin(map, 1, 3);

  it('ends when the rank fails or is drained, but not with another rank', () => {
    expect(poolMapExclude(during, idsOf(during, 1).slice(1)).map.succession).toBeUndefined();
    expect(poolMapUpdate(during, MapOp.DRAIN, idsOf(during, 1)).map.targetsByStatus(UP | DRAIN)).toMatchObject([{ rank: 1 }, { rank: 1 }]);
    const other = poolMapExclude(during, idsOf(during, 0), { excludeRank: true }).map;
    expect([other.succession, other.targetsByStatus(DOWN).length]).toEqual([during.succession, 2]);
  });

  it('excludes an extension, after which the replaced rank stays last and out', () => {
    const extension = { ranks: [4], targetsPerRank: 2, faultDomains: [0, 2, 0, 1, 1, 1, 1, 4] };
    expect(() => poolMapExtend(during, extension)).toThrow(/rank 1 is being replaced/);
    expect(() => successionBegin(during, 0, 4)).toThrow(/rank 3 is still being added/);
    const after = live(during, FINISH);
    expect(poolMapExtend(after, extension).map.ranks()).toEqual([0, 3, 4, 2, 1]);
    expect(() => poolMapExtend(after, { ...extension, ranks: [1], faultDomains: [0, 2, 0, 1, 1, 1, 1, 1] })).toThrow(
      /rank 1 has taken part in a replacement/,
    );
    expect(() => successionBegin(after, 3, 1)).toThrow(/choose a new rank/);
  });
});
