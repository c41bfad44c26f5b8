import type { PoolTarget, UnitOid } from '@daos/common';
import { LayoutMode, poolPlacement, type Placement } from '@daos/placement';

import { mapAtFailure } from './outage.js';
import { isUnreplicated, readableGroup, type MissingShard, type PlaceRules } from './placement_plan.js';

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
