import { ComponentStatus, PoolMap, type PoolComponent, type PoolTarget, type UnitOid } from '@daos/common';
import { LayoutMode, poolPlacement, type Placement } from '@daos/placement';

import { isUnreplicated, readableGroup, type MissingShard, type PlaceRules } from './placement_plan.js';

const { UP, UPIN } = ComponentStatus;
const NEVER_FAILED = 1;

/**
 * The unreplicated shards of a returning target that the pool has placed elsewhere during its absence, as an extension does. No rebuild
 * could read them, so the target hands them over before RECLAIM deletes them.
 */
export class StrandedShards {
  private readonly atFailure: Placement | undefined;

  constructor(
    private readonly placement: Placement,
    private readonly own: PoolTarget,
  ) {
    const map = mapAtFailure(placement.map, own);
    this.atFailure = map && poolPlacement(map);
  }

  of(unit: UnitOid, { faultLevel }: Pick<PlaceRules, 'faultLevel'>): MissingShard[] {
    const { atFailure, own } = this;
    const { oid, shard, layoutVersion } = unit;
    if (!isUnreplicated(unit)) return [];
    const [place] = this.placement.placeGroup(oid, shard, { faultLevel, layoutVersion, mode: LayoutMode.POST });
    if (!place || place.shard < 0 || place.targetId === own.id) return [];
    // It had moved away before the failure, and would bring back what was deleted since.
    if (atFailure && readableGroup(atFailure, unit, { faultLevel })[0]?.targetId !== own.id) return [];
    return [{ shard, targetId: place.targetId, sources: [{ ...place, rank: own.rank, target: own.index, targetId: own.id }] }];
  }
}

/**
 * A map with the layouts that were in service when a target failed. A map records only the last change of each target, so this is
 * undefined if others than new targets have changed since, apart from those that failed with it.
 */
function mapAtFailure(map: PoolMap, { failSeq }: PoolTarget): PoolMap | undefined {
  const { first, last } = outageAround(map, failSeq);
  const isOfOutage = (one: PoolComponent): boolean => first <= one.failSeq && one.failSeq <= last;
  const hasJoined = (one: PoolComponent): boolean => one.failSeq === NEVER_FAILED && one.inOutVersion > first;
  const isUnchanged = (one: PoolComponent): boolean => one.failSeq < first && one.inOutVersion < first;
  if (!map.targets.every((one) => isOfOutage(one) || hasJoined(one) || isUnchanged(one))) return undefined;
  const restored = (one: PoolComponent): PoolComponent => ({ ...one, status: isOfOutage(one) ? UPIN : hasJoined(one) ? UP : one.status });
  return PoolMap.fromComponents([...map.domains.slice(1), ...map.targets].map(restored), map.version);
}

/** The adjacent map versions in which targets have left. No rebuild has ended between them, because that takes a version too. */
function outageAround({ targets, domains }: PoolMap, version: number): { first: number; last: number } {
  const failSeqs = (all: readonly PoolComponent[]): number[] => all.flatMap(({ failSeq }) => (failSeq > NEVER_FAILED ? failSeq : []));
  // A domain takes the version after that of its last target.
  const versions = new Set([...failSeqs(targets), ...failSeqs(domains).map((failSeq) => failSeq + 1)]);
  let [first, last] = [version, version];
  while (versions.has(first - 1)) first--;
  while (versions.has(last + 1)) last++;
  return { first, last };
}
