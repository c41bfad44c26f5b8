import { ComponentStatus, DaosError, objectIdClass, objectIdIsNil, objectIdToString, type PoolMap } from '@daos/common';
import type { DsContHandle } from '@daos/container/ds';
import type { Xstream } from '@daos/engine';
import { layoutGroup, type ShardPlace } from '@daos/placement';

import type { ObjHead } from '../rpc.js';
import { PoolRules, type ObjectRules } from './ec/pool_rules.js';

const REMEDY = 'reintegrate the excluded ranks, then set status:healthy, which gives up what is still missing';

/**
 * Guards handles that were opened with force on an unclean container. They may use what has survived; a redundancy group that has
 * lost more shards than its class tolerates would report its keys as absent, so it fails instead.
 */
export class Salvage {
  private readonly rules = new WeakMap<DsContHandle, ObjectRules>();

  constructor(private readonly xs: Xstream) {}

  /** DER_DATA_LOSS when the request addresses data that may have been lost since map version `healthyVersion`. */
  async check(handle: DsContHandle, head: ObjHead, healthyVersion: number): Promise<void> {
    const { oid, shard, layoutVersion, container } = head;
    if (objectIdIsNil(oid)) throw new DaosError('DATA_LOSS', `container ${container} is unclean and may lack objects; ${REMEDY}`);
    const { placement, faultLevel } = await this.rulesFor(handle, head);
    const { groupSize, allowedFailures } = objectIdClass(oid);
    const layout = placement.placeObject(oid, { faultLevel, layoutVersion, forClients: true });
    const places = layoutGroup(layout, Math.trunc(shard / groupSize)).slice(0, groupSize);
    const failed = places.filter((place) => hasFailed(place, healthyVersion) && !(groupSize === 1 && hasReturned(place, placement.map)));
    if (failed.length <= allowedFailures) return;
    throw new DaosError('DATA_LOSS', `shard ${shard} of object ${objectIdToString(oid)} was on targets that failed; ${REMEDY}`);
  }

  private async rulesFor(handle: DsContHandle, { pool, container, mapVersion }: ObjHead): Promise<ObjectRules> {
    const known = this.rules.get(handle);
    if (known?.placement.map.version === mapVersion) return known;
    const rules = await new PoolRules(this.xs, pool).of(container);
    const { version } = rules.placement.map;
    if (version !== mapVersion) {
      throw new DaosError(version > mapVersion ? 'STALE' : 'AGAIN', `pool map version ${mapVersion}, this target has ${version}`);
    }
    this.rules.set(handle, rules);
    return rules;
  }
}

function hasFailed({ shard, failSeq, rebuilding }: ShardPlace, healthyVersion: number): boolean {
  return shard < 0 || rebuilding || failSeq > healthyVersion;
}

/** The shard is on the target whose failure it suffered. Reintegration keeps the unreplicated objects of unclean containers. */
function hasReturned({ targetId, failSeq, rebuilding }: ShardPlace, map: PoolMap): boolean {
  const target = map.targetById(targetId);
  return !rebuilding && target?.status === ComponentStatus.UPIN && target.failSeq === failSeq;
}
