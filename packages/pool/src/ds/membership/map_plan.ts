import {
  ComponentStatus,
  DaosError,
  MapOp,
  poolMapExclude,
  poolMapExtend,
  poolMapFailureGuard,
  poolMapUpdate,
  type PoolMap,
  type PoolTarget,
} from '@daos/common';

import type { RankTargets } from '../../membership_rpc.js';
import type { AbsenceKind } from './rebuild_hold.js';

/** Who wants a change: the administrator, or the detection of failures. */
export type MapChangeSource = 'admin' | 'detection';

export interface TargetsChange {
  readonly op: MapOp;
  readonly targets: readonly RankTargets[];
  readonly source: MapChangeSource;
  /** Excludes whatever redundancy is lost by that. */
  readonly force?: boolean;
  /** Of an exclusion whose rebuild waits for the ranks to return. */
  readonly absence?: AbsenceKind;
}

export interface Extension {
  readonly ranks: readonly number[];
  readonly targetsPerRank: number;
  /** Complete path to every new rank, as the control plane sends it; empty: they join the pool's only node. */
  readonly faultDomains: readonly number[];
  /** See `poolMapExtend`. */
  readonly domainRanks?: readonly { readonly id: number; readonly ranks: readonly number[] }[];
}

export interface MapRules {
  /** Most nodes that may have targets whose data is not rebuilt yet (`DAOS_POOL_RF`). */
  readonly failedNodesMax: number;
  /** Property `reintegration:no_data_sync`: an exclusion starts no rebuild. */
  readonly isReadOnly?: boolean;
}

export interface MapPlan {
  readonly map: PoolMap;
  /** Version that names the movement of data to schedule; 0: none. */
  readonly rebuildVersion: number;
}

/** Operations after which data moves. */
const MOVING: readonly MapOp[] = [MapOp.EXCLUDE, MapOp.DRAIN, MapOp.REINT, MapOp.EXTEND];
const LEAVING: readonly MapOp[] = [MapOp.EXCLUDE, MapOp.DRAIN];

/**
 * What a change makes of a pool map; the same map when it means nothing there. An administrator who names an unknown
 * rank or target gets DER_NONEXIST, detection passes over them. DER_INVAL for no targets, and for the last ones of the pool, DER_RF for an exclusion that
 * costs too much redundancy, DER_BUSY or DER_NOSYS for targets in a state that does not allow it.
 */
export function planTargetsChange(map: PoolMap, change: TargetsChange, rules: MapRules): MapPlan {
  const { op, targets, source, force = false } = change;
  if (targets.length === 0) throw new DaosError('INVAL', 'no targets specified');
  const named = namedTargets(map, change);
  const late = named.flatMap((target) => (isLeftOut(map, target) ? target.id : []));
  const ids = named.flatMap(({ id }) => (late.includes(id) ? [] : id));
  const plan = apply(map, op, ids, source, rules);
  if (op === MapOp.REINT && late.length > 0) return apply(plan.map, MapOp.EXTEND, late, source, rules);
  if (LEAVING.includes(op) && plan.map !== map) checkHasPlaces(plan.map);
  if (op === MapOp.EXCLUDE && !force && plan.map !== map) poolMapFailureGuard(withoutReturning(plan.map), rules.failedNodesMax);
  return plan;
}

/** Its rank has joined the pool without it, because its device was faulty. */
export function isLeftOut(map: PoolMap, { status, rank }: PoolTarget): boolean {
  return status === ComponentStatus.NEW && map.targetsOfRank(rank).some((other) => other.status !== ComponentStatus.NEW);
}

/** Data have to be somewhere, and to have somewhere to go: a pool keeps a target that serves and one that stays. */
export function checkHasPlaces(map: PoolMap): void {
  const { UP, UPIN } = ComponentStatus;
  if (map.targetsInService().length > 0 && map.targetsByStatus(UPIN | UP).length > 0) return;
  throw new DaosError('INVAL', 'the pool would have no target left for its data');
}

/** The map as if nothing were being filled: what a returning target gets is not there yet, and what it had is gone. */
export function withoutReturning(map: PoolMap): PoolMap {
  const returning = map.targetsByStatus(ComponentStatus.UP).map(({ id }) => id);
  return poolMapUpdate(map, MapOp.REVERT_REBUILD, returning).map;
}

/**
 * Adds ranks, and starts to use them. An extension that was cut short after its ranks were added goes on. DER_ALREADY
 * when all ranks are members; DER_INVAL for an impossible tree. Targets that are not working stay NEW until they are reintegrated.
 */
export function planExtension(
  map: PoolMap,
  extension: Extension,
  rules: MapRules,
  isWorking: (target: PoolTarget) => boolean = () => true,
): MapPlan {
  const { ranks, targetsPerRank, faultDomains, domainRanks = [] } = extension;
  const tree = faultDomains.length > 0 ? { faultDomains, domainRanks } : {};
  const grown = poolMapExtend(map, { ranks, targetsPerRank, ...tree });
  const added = new Set(grown.newTargets);
  const ids = grown.map.targets.flatMap((target) => (added.has(target.id) && isWorking(target) ? target.id : []));
  return apply(grown.map, MapOp.EXTEND, ids, 'admin', rules);
}

function apply(map: PoolMap, op: MapOp, ids: readonly number[], source: MapChangeSource, { isReadOnly }: MapRules): MapPlan {
  const options = { excludeRank: source === 'detection' };
  const { map: changed, changedVersion } = op === MapOp.EXCLUDE ? poolMapExclude(map, ids, options) : poolMapUpdate(map, op, ids, options);
  // It stays DOWN: no other target has its data, and readers must not look for it elsewhere.
  if (isReadOnly && op === MapOp.EXCLUDE) return { map: changed, rebuildVersion: 0 };
  return { map: changed, rebuildVersion: MOVING.includes(op) ? changedVersion : 0 };
}

/** DER_NONEXIST for a rank or target that the pool has not, when the administrator names it. */
export function namedTargets(map: PoolMap, { targets, source }: Pick<TargetsChange, 'targets' | 'source'>): PoolTarget[] {
  return targets.flatMap((address) => targetsAt(map, address, source));
}

function targetsAt(map: PoolMap, { rank, targets = [] }: RankTargets, source: MapChangeSource): readonly PoolTarget[] {
  const known = map.targetsOfRank(rank);
  if (known.length === 0) {
    if (source === 'detection') return [];
    throw new DaosError('NONEXIST', `rank ${rank} is not in the pool`);
  }
  if (targets.length === 0) return known;
  return targets.flatMap((index) => {
    const target = known.find((other) => other.index === index);
    if (target) return [target];
    if (source === 'detection') return [];
    throw new DaosError('NONEXIST', `rank ${rank} has no target ${index} in the pool`);
  });
}
