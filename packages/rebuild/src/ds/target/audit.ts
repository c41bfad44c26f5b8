import { PoolMap, isDaosError, objectIdClass, type UnitOid, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { ReqType, type TargetXstream } from '@daos/engine';
import { layoutGroup, poolPlacement, type Placement } from '@daos/placement';
import { dsPoolChildLookup, type ContainerAudit } from '@daos/pool/ds';
import { vosShardObjects } from '@daos/vos';

import { isUnreplicated } from './placement_plan.js';

const PAGE_OBJECTS = 64;

export interface AuditArgs {
  readonly pool: Uuid;
  readonly containers: readonly ContainerAudit[];
  /** Encoded. */
  readonly map: Uint8Array;
  readonly mapVersion: number;
}

/** The containers of which this failed target's reintegration restores every object that it holds; see `REBUILD_AUDIT`. */
export async function auditTarget(xs: TargetXstream, { pool, containers, map, mapVersion }: AuditArgs): Promise<Uuid[]> {
  const held = new Set(dsPoolChildLookup(xs, pool).vos.containerList());
  // every target in service gets a shard of each container that is opened: storage without any has been replaced
  if (held.size === 0) return [];
  const placement = poolPlacement(PoolMap.decode(map, mapVersion));
  const intact: Uuid[] = [];
  for (const container of containers) {
    if (!held.has(container.uuid) || !(await hasLostObject(xs, pool, placement, container))) intact.push(container.uuid);
  }
  return intact;
}

/**
 * Whether a redundancy group has had more failures since the map version than its class tolerates. Rebuild found no source for such
 * a group, so its shards in service may be empty. Unreplicated objects simply stay.
 */
export function isGroupLost(placement: Placement, unit: UnitOid, { since, faultLevel }: Omit<ContainerAudit, 'uuid'>): boolean {
  if (isUnreplicated(unit)) return false;
  const { oid, shard, layoutVersion } = unit;
  const { groupSize, allowedFailures } = objectIdClass(oid);
  const layout = placement.placeObject(oid, { faultLevel, layoutVersion, forClients: true });
  const places = layoutGroup(layout, Math.trunc(shard / groupSize)).slice(0, groupSize);
  return places.filter((place) => place.shard < 0 || place.rebuilding || place.failSeq > since).length > allowedFailures;
}

async function hasLostObject(xs: TargetXstream, pool: Uuid, placement: Placement, container: ContainerAudit): Promise<boolean> {
  try {
    return await hasObject(xs, pool, container.uuid, (unit) => isGroupLost(placement, unit, container));
  } catch (error) {
    // an object that cannot be placed, or a container that is being destroyed
    if (isDaosError(error, 'INVAL', 'NONEXIST')) return true;
    throw error;
  }
}

/** Scans a container's shard on this target, beside other work. */
export async function hasObject(xs: TargetXstream, pool: Uuid, container: Uuid, matches: (unit: UnitOid) => boolean): Promise<boolean> {
  const turns = xs.sched.request({ type: ReqType.MIGRATE, pool });
  try {
    let anchor: Uint8Array | undefined;
    do {
      await turns.yield();
      const page = await dsContShard(xs, pool, container, (vos) => vosShardObjects(vos, PAGE_OBJECTS, anchor));
      if (page.items.some(({ oid }) => matches(oid))) return true;
      anchor = page.next;
    } while (anchor);
    return false;
  } finally {
    turns.end();
  }
}
