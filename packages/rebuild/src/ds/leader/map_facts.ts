import { ComponentStatus, STATUS_MOVING, type PoolMap } from '@daos/common';

import { RebuildOp } from '../../rpc.js';

const { UP, UPIN, DRAIN } = ComponentStatus;

/** Ids of the targets whose data, or whose new data, a rebuild at this map moves; in the order of their changes. */
export function movingTargets(map: PoolMap): number[] {
  return map.targetsByStatus(STATUS_MOVING).map(({ id }) => id);
}

/** Targets whose change can be taken back when it fails: what is DOWN stays so. */
export function revertibleTargets(map: PoolMap): number[] {
  return map.targetsByStatus(UP | DRAIN).map(({ id }) => id);
}

/** True if `next` leaves no movement whose run would delete what clients wrote to the destinations of `before`. */
export function endsMovement(before: PoolMap, next: PoolMap): boolean {
  return revertibleTargets(before).length > 0 && movingTargets(next).length === 0;
}

/** Whether data can be copied from anywhere, and to anywhere. The pool's service refuses changes after which they cannot. */
export function canMove(map: PoolMap): boolean {
  return map.targetsInService().length > 0 && map.targetsByStatus(UPIN | UP).length > 0;
}

/** Ranks that hold data, or are being filled: each takes part in every run. */
export function takingPart(map: PoolMap): number[] {
  return map.servingRanks().sort((a, b) => a - b);
}

/** What has to be deleted before data moves: with a change under way, half copies too. */
export function cleaningOp(map: PoolMap): RebuildOp {
  return movingTargets(map).length > 0 ? RebuildOp.FAIL_RECLAIM : RebuildOp.RECLAIM;
}
