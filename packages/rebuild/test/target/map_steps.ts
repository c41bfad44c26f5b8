import {
  ComponentStatus,
  MapOp,
  STATUS_MOVING,
  poolMapExclude,
  poolMapExtend,
  poolMapUpdate,
  type PoolMap,
  type PoolTarget,
} from '@daos/common';
import { isExcluded } from '@daos/common/internal';
import { failureMapsAfter, type FailureMaps } from '@daos/pool/internal';

import { FailureHistory } from '../../src/ds/target/failure_history.js';

export type Step = (map: PoolMap) => PoolMap;

const idsOf = (targets: readonly PoolTarget[]) => targets.map(({ id }) => id);
const update = (op: MapOp, map: PoolMap, targets: readonly PoolTarget[]) => poolMapUpdate(map, op, idsOf(targets)).map;
export const finish: Step = (map) =>
  poolMapUpdate(map, MapOp.FINISH_REBUILD, idsOf(map.targetsByStatus(STATUS_MOVING)), { excludeRank: true }).map;
export const fail =
  (rank: number, excludeRank = true) =>
  (map: PoolMap) =>
    poolMapExclude(map, idsOf(map.targetsOfRank(rank)), { excludeRank }).map;
export const back = (rank: number) => (map: PoolMap) => update(MapOp.REINT, map, map.targetsOfRank(rank).filter(isExcluded));
export const drain = (rank: number) => (map: PoolMap) =>
  update(
    MapOp.DRAIN,
    map,
    map.targetsOfRank(rank).filter(({ status }) => status === ComponentStatus.UPIN),
  );
export const extend: Step = (map) => {
  const grown = poolMapExtend(map, { ranks: [map.ranks().length], targetsPerRank: 2 });
  return poolMapUpdate(grown.map, MapOp.EXTEND, grown.newTargets).map;
};
export const after = (map: PoolMap, steps: Step[]) => steps.reduce((last, step) => step(last), map);

/** What the pool service has recorded after the steps. */
export const historyOf = (start: PoolMap, steps: Step[]) => new FailureHistory(recordOf(start, steps));

export function recordOf(start: PoolMap, steps: Step[], isUnclean = (_: PoolMap) => true): FailureMaps {
  let [map, maps]: [PoolMap, FailureMaps] = [start, { maps: [], gap: 0 }];
  for (const step of steps) {
    const next = step(map);
    maps = failureMapsAfter(maps, map, next, isUnclean.bind(null, map));
    map = next;
  }
  return maps;
}
