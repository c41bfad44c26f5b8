import { ComponentType } from './pool_component.js';
import type { PoolMap, PoolDomain } from './pool_map.js';
import type { DomainTree } from './pool_map_build.js';
import { isSurplus } from './target_status.js';

/** All members of the system in one fault domain of a tree. */
export interface DomainRanks {
  readonly id: number;
  readonly ranks: readonly number[];
}

/**
 * The tree with the ids that its domains have in the map, or with unused ones. The control plane numbers domains by position, so its ids
 * shift when a rank is retired; and a successor stands in the domains of the rank that it has replaced.
 */
export function locateDomains(map: PoolMap, tree: readonly DomainTree[], members: readonly DomainRanks[]): DomainTree[] {
  const places = map.domains.filter((domain) => !isSurplus(domain));
  let lastId = [...places, ...members].reduce((most, { id }) => Math.max(most, id), 0);
  const holds = (domain: PoolDomain, rank: number): boolean => map.targetsOf(domain).some((target) => target.rank === rank);
  const idOf = ({ type, id }: DomainTree): number => {
    const ranks = members.find((one) => one.id === id)?.ranks.filter((rank) => !isSurplus(map.rankDomain(rank) ?? { flags: 0 }));
    if (type === ComponentType.RANK || !ranks) return id;
    const layer = places.filter((domain) => domain.type === type);
    const found = layer.find((domain) => ranks.some((rank) => holds(domain, rank)));
    return found?.id ?? (layer.some((domain) => domain.id === id) ? ++lastId : id);
  };
  const locate = (domain: DomainTree): DomainTree => ({ ...domain, id: idOf(domain), children: domain.children.map(locate) });
  return tree.map(locate);
}
