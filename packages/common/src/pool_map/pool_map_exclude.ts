import { ComponentStatus } from './pool_component.js';
import type { PoolMap } from './pool_map.js';
import { MapOp, poolMapUpdate, type MapUpdate } from './pool_map_update.js';

const { NEW, UP, UPIN, DRAIN } = ComponentStatus;

/**
 * Takes targets out of service, whatever happens to them: a movement of data that has not ended is taken back first. What was being filled
 * is out as it was before, since others still hold its data; what was being drained fails like any other. Marked as failed in the middle of
 * it, a target would count as one that had held its shards, and readers would look for them where they never were.
 * New targets stay new. `changedVersion` is 0 when only a rank changed, since no data has to move then.
 * Throws DER_NONEXIST for an unknown target.
 */
export function poolMapExclude(map: PoolMap, targetIds: readonly number[], options: { excludeRank?: boolean } = {}): MapUpdate {
  const having = (of: PoolMap, mask: number) => targetIds.filter((id) => ((of.targetById(id)?.status ?? mask) & mask) !== 0);
  const reverted = poolMapUpdate(map, MapOp.REVERT_REBUILD, having(map, UP | DRAIN));
  const known = targetIds.filter((id) => reverted.map.targetById(id)?.status !== NEW);
  // a joining rank becomes NEW with the first of its targets, although the others go on
  const joining = reverted.map.targetsByStatus(UP).flatMap(({ id, rank }) => (reverted.map.rankDomain(rank)?.status === NEW ? id : []));
  const resumed = poolMapUpdate(reverted.map, MapOp.EXTEND, joining, { excludeRank: true });
  const excluded = poolMapUpdate(resumed.map, MapOp.EXCLUDE, known, options);
  const hasFailed = having(reverted.map, UPIN).length > 0;
  return { map: excluded.map, changedVersion: hasFailed ? excluded.changedVersion : reverted.changedVersion };
}
