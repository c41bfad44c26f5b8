import { objectIdClass, type ObjectId, type PoolMap } from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import { poolPlacement, type ObjectLayout, type PlaceOptions, type Placement, type ShardPlace } from '@daos/placement';

export type { ObjectLayout } from '@daos/placement';

/** One per map version that is in use; goes with the map. */
const placements = new WeakMap<PoolMap, Placement>();

/** Where an object of a container lives on a version of the pool map. */
export function computeLayout(map: PoolMap, oid: ObjectId, cont: DcCont): ObjectLayout {
  return placementOf(map).placeObject(oid, optionsOf(cont));
}

/** One group of an object, without the cost of those after it. Undefined while shards are moving, when that takes the whole layout. */
export function computeGroup(cont: DcCont, oid: ObjectId, group: number): readonly ShardPlace[] | undefined {
  const placement = placementOf(cont.pool.map);
  return placement.isChanging ? undefined : placement.placeGroup(oid, group, optionsOf(cont));
}

/** A layout whose `shards` end after group 0, for an object of a fixed shape. Undefined as `computeGroup`. */
export function computeLayoutStart(cont: DcCont, oid: ObjectId): ObjectLayout | undefined {
  const shards = computeGroup(cont, oid, 0);
  const { groupCount, groupSize } = objectIdClass(oid);
  return shards && { version: cont.pool.map.version, groupCount, groupSize, classGroupSize: groupSize, peers: 0, shards };
}

function placementOf(map: PoolMap): Placement {
  let placement = placements.get(map);
  if (!placement) {
    placement = poolPlacement(map);
    placements.set(map, placement);
  }
  return placement;
}

function optionsOf(cont: DcCont): PlaceOptions {
  return { faultLevel: cont.redundancyLevel, layoutVersion: cont.objectVersion, forClients: true };
}
