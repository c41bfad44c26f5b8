// The ratchet for pool maps: a flag is stored only at the feature level that introduces it, which older engines refuse.
import { ComponentFlag, DaosError, MapOp, type PoolMap } from '@daos/common';
import { FeatureLevel, RECORDED_LEVEL_MIN } from '@daos/common/internal';
import { getLogger } from '@daos/gurt';
import type { RdbTx } from '@daos/rdb';

import { poolLabel } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import { recordLevel, recordedLevel } from './record.js';

export const MAP_FLAG_LEVELS: Readonly<Record<keyof typeof ComponentFlag, FeatureLevel>> = {
  DOWN2OUT: FeatureLevel.BASE,
  DOWN2UP: FeatureLevel.BASE,
  SUCCESSOR: FeatureLevel.SUCCESSION,
  SURPLUS: FeatureLevel.SUCCESSION,
  WITHDRAWN: FeatureLevel.SUCCESSION,
};

const log = getLogger('pool');

export function levelOfMap(map: PoolMap): FeatureLevel {
  const used = map.components().reduce((all, { flags }) => all | flags, 0);
  const names = Object.keys(ComponentFlag) as (keyof typeof ComponentFlag)[];
  return Math.max(FeatureLevel.BASE, ...names.flatMap((name) => (used & ComponentFlag[name] ? MAP_FLAG_LEVELS[name] : []))) as FeatureLevel;
}

/** The level whose formats the pool may store. Early builds of 0.8.0 stored their maps without recording it. */
export function formatLevel({ map }: PoolService, tx: RdbTx): FeatureLevel {
  return Math.max(recordedLevel(tx), levelOfMap(map)) as FeatureLevel;
}

/** Why the pool cannot store a format of that level; undefined if it can. `action` completes "to". */
export function formatRefusal(service: PoolService, tx: RdbTx, level: number, action: string): string | undefined {
  if (level <= formatLevel(service, tx)) return undefined;
  const name = poolLabel(tx) ?? service.uuid;
  // Such an upgrade migrates shards, so it waits for every rank in service.
  const first = recordedLevel(tx) < RECORDED_LEVEL_MIN ? ', exclude those that are lost with dmg pool exclude --force' : '';
  return `pool ${name} needs feature level ${level} to ${action}: upgrade all servers${first}, and run dmg pool upgrade ${name}`;
}

/**
 * Precedes each change of the stored map. DER_NOTSUPPORTED for a map above the pool's level, except for two changes that cannot be
 * refused: the revert of a failed extension, which misplaces data without its mark, and a restore, which finds the map on the ranks.
 */
export function admitMap(service: PoolService, tx: RdbTx, map: PoolMap, op: MapOp): void {
  const refusal = formatRefusal(service, tx, levelOfMap(map), 'store this pool map');
  if (refusal === undefined) return;
  if (op !== MapOp.REVERT_REBUILD && !service.host.isRestoring?.(service.uuid)) throw new DaosError('NOTSUPPORTED', refusal);
  log.warn(`pool ${service.uuid}: raising the feature level, because older engines would misplace objects with map version ${map.version}`);
  raiseLevelFor(tx, map);
}

/** For a map that has to be stored: `tx` then records a level that covers it. */
export function raiseLevelFor(tx: RdbTx, map: PoolMap): void {
  if (levelOfMap(map) > Math.max(FeatureLevel.BASE, recordedLevel(tx))) recordLevel(tx);
}
