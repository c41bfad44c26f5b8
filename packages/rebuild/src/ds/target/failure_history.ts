import { objectIdClass, type PoolMap, type PoolTarget, type UnitOid } from '@daos/common';
import { isInService } from '@daos/common/internal';
import { poolPlacement, type Placement, type ShardPlace } from '@daos/placement';
import { isOutAfterFailure } from '@daos/pool/ds';
import { isMissing, isMissingIn, type FailureMaps } from '@daos/pool/internal';

import { isGroupLost } from './audit.js';
import { isReadable, servedGroup, type PlaceRules } from './placement_plan.js';

type Rules = Pick<PlaceRules, 'faultLevel'>;
export type Holder = Pick<ShardPlace, 'targetId' | 'shard'>;

/** Where the shards were when targets failed, from the maps that the pool service has kept. */
export class FailureHistory {
  private readonly placements: readonly Placement[];
  private readonly gap: number;
  /** By map version, fault level and the shape of a group: `mayHaveCost`. */
  private readonly verdicts = new Map<string, boolean>();

  constructor({ maps, gap }: FailureMaps = { maps: [], gap: 0 }) {
    this.gap = gap;
    this.placements = maps.map((map) => poolPlacement(map));
  }

  /** Whether it has the last failure of a target. */
  knows(target: PoolTarget): boolean {
    return this.placements.some(({ map }) => isMissingIn(map, target));
  }

  /**
   * Whether a target was serving a shard when it failed. That includes the stand-in of a target that was down at the map version `since`,
   * when the container was healthy: clients have written there.
   */
  wasServedBy({ id }: PoolTarget, unit: UnitOid, rules: Rules, since: number): boolean {
    const { oid, shard, layoutVersion } = unit;
    const isOwn = (place: ShardPlace): boolean => !isReadable(place) && place.targetId === id && place.shard === shard;
    return this.placements.some((placement) => {
      if (servedGroup(placement, unit, rules).some(isOwn)) return true;
      const healthy = { faultLevel: rules.faultLevel, layoutVersion, forClients: true, version: since };
      return since < placement.map.version && placement.placeObject(oid, healthy).shards.some(isOwn);
    });
  }

  /** Whether a shard's group has lost more than it tolerates after a map version, in the last outage of the target that served it. */
  wasLostWith(own: PoolTarget, unit: UnitOid, rules: Rules, since: number): boolean {
    const isOwn = (place: ShardPlace): boolean => !isReadable(place) && place.targetId === own.id && place.shard === unit.shard;
    const outages = this.placements.filter(({ map }) => map.version > since && isMissingIn(map, own) && this.mayHaveCost(map, unit, rules));
    return outages.map((placement) => servedGroup(placement, unit, rules)).some((group) => isLost(group, unit) && group.some(isOwn));
  }

  /** If a shard's group has lost more than it tolerates after a map version: which shards of it the `failed` targets of `map` may hold. */
  holdersOfLost(map: PoolMap, failed: readonly PoolTarget[], unit: UnitOid, rules: Rules, since: number): Holder[] {
    const known = this.placesOfLost(unit, rules, since).filter(({ targetId }) => failed.some(({ id }) => id === targetId));
    const unknown = failed.filter((target) => target.failSeq > since && (this.gap > since || !this.knows(target)));
    if (unknown.length === 0) return known;
    // Without the map of an outage, the audit's overestimate applies. It can bring deleted data back.
    const start = map.targets.reduce((first, one) => (isOutAfterFailure(one, since) ? Math.min(first, one.failSeq - 1) : first), since);
    if (!isGroupLost(poolPlacement(map), unit, { faultLevel: rules.faultLevel, since: start })) return known;
    return [...known, ...unknown.map(({ id }) => ({ targetId: id, shard: unit.shard }))];
  }

  /** If a shard's group has lost more than it tolerates after a map version: its places that were missing then, or have failed since. */
  placesOfLost(unit: UnitOid, rules: Rules, since: number): ShardPlace[] {
    const groups = this.placements.filter(({ map }) => map.version > since).map((placement) => servedGroup(placement, unit, rules));
    const first = groups.findIndex((group) => isLost(group, unit));
    return first < 0 ? [] : groups.slice(first).flatMap((group) => group.filter((place) => !isReadable(place)));
  }

  /** Whether more fault domains are missing than a class tolerates, or its shards share them. Placing a wide object takes milliseconds. */
  private mayHaveCost(map: PoolMap, { oid }: UnitOid, { faultLevel }: Rules): boolean {
    const { groupSize, allowedFailures } = objectIdClass(oid);
    const key = `${map.version} ${faultLevel} ${groupSize} ${allowedFailures}`;
    let verdict = this.verdicts.get(key);
    if (verdict === undefined) {
      const domains = map.domainsOf(map.faultLevel(faultLevel)).map((domain) => map.targetsOf(domain));
      const missing = domains.filter((targets) => targets.some(isMissing));
      const used = domains.filter((targets) => targets.some((target) => isInService(target) || isMissing(target)));
      this.verdicts.set(key, (verdict = missing.length > allowedFailures || used.length < groupSize));
    }
    return verdict;
  }
}

function isLost(group: readonly ShardPlace[], { oid }: UnitOid): boolean {
  const { groupSize, allowedFailures } = objectIdClass(oid);
  return groupSize - group.filter(isReadable).length > allowedFailures;
}
