import { ComponentType, MapOp, poolMapBuild, poolMapExtend, poolMapUpdate, type PoolMap } from '@daos/common';
import { successionBegin } from '@daos/common/internal';

import { domainRanksOf, encodeFaultDomains } from '../../src/system/fault_domain_tree.js';
import type { Member } from '../../src/system/member.js';

/** The index of a fault domain is its rank; a retired rank has none. */
const membersOf = (domains: readonly string[]): Member[] =>
  domains.flatMap((faultDomain, rank) => (faultDomain ? ({ rank, faultDomain } as Member) : []));
const created = (domains: readonly string[], ranks: number[]): PoolMap =>
  poolMapBuild({ ranks, targetsPerRank: 1, faultDomains: encodeFaultDomains(membersOf(domains), ranks) });

function replaced(map: PoolMap, rank: number, successor: number): PoolMap {
  const during = successionBegin(map, rank, successor);
  return poolMapUpdate(during, MapOp.FINISH_REBUILD, [during.targets.length - 1]).map;
}

function extended(map: PoolMap, domains: readonly string[], ranks: number[]): PoolMap {
  const members = membersOf(domains);
  const tree = { faultDomains: encodeFaultDomains(members, ranks), domainRanks: domainRanksOf(members, ranks) };
  return poolMapExtend(map, { ranks, targetsPerRank: 1, ...tree }).map;
}

const ranksBy = (map: PoolMap, type: number): number[][] => map.domainsOf(type).map((one) => map.targetsOf(one).map(({ rank }) => rank));

describe('the fault domain of a rank that extends a pool', () => {
  const pool = created(['/a', '/b', '/c'], [0, 1, 2]);

  it('is that of a successor on the same host', () => {
    const map = extended(replaced(pool, 0, 3), ['', '/b', '/c', '/d', '/d'], [4]);
    expect(ranksBy(map, ComponentType.NODE)).toEqual([[3, 4], [1], [2], [0]]);
  });

  it('is not that of another host whose id it has got by a retirement', () => {
    const map = extended(pool, ['', '/b', '/c', '/d', '/e', '/b'], [3, 4, 5]);
    expect(ranksBy(map, ComponentType.NODE)).toEqual([[0], [1, 5], [2], [3], [4]]);
  });

  it('is in the rack of its neighbors', () => {
    const racks = created(['/r/a', '/s/b', '/s/c'], [0, 1, 2]);
    const map = extended(replaced(racks, 0, 3), ['', '/s/b', '/s/c', '/r/d', '/s/e', '/r/f'], [4, 5]);
    expect(ranksBy(map, ComponentType.PERF)).toEqual([
      [3, 5, 0],
      [1, 2, 4],
    ]);
  });
});
