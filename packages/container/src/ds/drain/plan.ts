import { ComponentStatus, ComponentType, GROUP_SIZE_MAX, objectClassById, type PoolMap, type PoolTarget } from '@daos/common';

/*
 * Whether a drain lowers redundancy. Placement puts the shards of a group into different fault domains as long as there are enough, so a
 * drain weakens a group exactly if it empties a domain and leaves fewer than the group has shards. No I/O.
 */

export interface DrainFacts {
  readonly map: PoolMap;
  /** The targets that the command drains. */
  readonly leaving: ReadonlySet<number>;
  /** Ranks that are in the pool and do not respond: no data can move there. */
  readonly silentRanks: readonly number[];
}

/** Redundancy that a container promises or its objects have. */
export interface Demand {
  /** For messages: a property or a class. */
  readonly subject: string;
  readonly domains: number;
}

/** The fault domains at one level that have a target for the data, without and with the drain. */
export interface Shrinkage {
  readonly level: number;
  readonly before: number;
  readonly after: number;
}

/** Targets that are being filled count: unless they fail, they enter service together with the end of the drain. */
const STAYING = ComponentStatus.UPIN | ComponentStatus.UP;

/** The levels at which the drain empties a fault domain. Drains that are under way count as complete. */
export function shrinkages({ map, leaving, silentRanks }: DrainFacts): Shrinkage[] {
  const stays = ({ id, status, rank }: PoolTarget): boolean => (status & STAYING) !== 0 && !leaving.has(id) && !silentRanks.includes(rank);
  const levels = new Set(map.domains.slice(1).map(({ type }) => type));
  return [...levels].flatMap((level) => {
    const domains = map.domainsOf(level).map((domain) => map.targetsOf(domain));
    const after = domains.filter((targets) => targets.some(stays)).length;
    const before = domains.filter((targets) => targets.some((target) => stays(target) || leaving.has(target.id))).length;
    return after < before ? [{ level, before, after }] : [];
  });
}

/** The widest demand of a container that the remaining fault domains do not meet. */
export function unmetDemand(redundancyFactor: number, classIds: readonly number[], { before, after }: Shrinkage): Demand | undefined {
  const ofClasses = classIds.flatMap((id): Demand[] => {
    const found = objectClassById(id);
    if (!found) return [];
    return [{ subject: `object class ${found.name}`, domains: found.groupSize === GROUP_SIZE_MAX ? before : found.groupSize }];
  });
  return [{ subject: `rd_fac:${redundancyFactor}`, domains: redundancyFactor + 1 }, ...ofClasses]
    .filter(({ domains }) => domains > Math.max(1, after))
    .sort((a, b) => b.domains - a.domains)[0];
}

/** The plural noun for the domains of a level. */
export function domainsName(level: number): string {
  return level === ComponentType.RANK ? 'ranks' : level === ComponentType.NODE ? 'hosts' : 'fault domains';
}
