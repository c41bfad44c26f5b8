import { objectIdClass, type PoolTarget, type UnitOid } from '@daos/common';
import { LayoutMode, type Placement } from '@daos/placement';

import type { FailureHistory } from './failure_history.js';
import { isUnreplicated, type MissingShard, type PlaceRules } from './placement_plan.js';

/**
 * The only copies on a returning target that the pool has placed elsewhere during its absence, as an extension does. No rebuild
 * could read them, so the target hands them over before RECLAIM deletes them.
 */
export class StrandedShards {
  constructor(
    private readonly placement: Placement,
    private readonly own: PoolTarget,
    private readonly history: FailureHistory,
  ) {}

  /** `since`: the map version at which its container was last healthy. `isOfLostGroup`: see `LostGroups`. */
  of(unit: UnitOid, { faultLevel }: Pick<PlaceRules, 'faultLevel'>, since: number, isOfLostGroup = false): MissingShard[] {
    const { history, own } = this;
    const { oid, shard, layoutVersion } = unit;
    if (!isUnreplicated(unit) && !isOfLostGroup) return [];
    const group = Math.trunc(shard / objectIdClass(oid).groupSize);
    const place = this.placement
      .placeGroup(oid, group, { faultLevel, layoutVersion, mode: LayoutMode.POST })
      .find((one) => one.shard === shard);
    if (!place || place.targetId === own.id) return [];
    // It had moved away before the failure, and would bring back what was deleted since.
    if (history.knows(own) && !history.wasServedBy(own, unit, { faultLevel }, since)) return [];
    return [{ shard, targetId: place.targetId, sources: [{ ...place, rank: own.rank, target: own.index, targetId: own.id }] }];
  }
}
