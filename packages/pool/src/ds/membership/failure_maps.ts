// A pool map has only the last change of each target. So the service keeps the maps of the failures whose targets have not all returned.
import { f, messageCodec } from '@daos/cart';
import { ComponentStatus, PoolMap, type PoolTarget } from '@daos/common';
import type { RdbQueries, RdbTx } from '@daos/rdb';

import { isMissing } from '../health/tolerance.js';
import { PATH_ROOT, PoolKey } from '../service/layout.js';
import { isOutAfterFailure } from './return_plan.js';

const CODEC = messageCodec({ maps: f.array(f.struct({ version: f.u32, bytes: f.bytes })) });
const GAP_CODEC = messageCodec({ version: f.u32 });
const { DOWN, NEW, UPIN } = ComponentStatus;
/** Beyond either limit, the oldest are dropped. */
const MAPS_MAX = 64;
const BYTES_MAX = 1024 * 1024;

export interface EncodedMap {
  readonly version: number;
  readonly bytes: Uint8Array;
}

export interface FailureMaps<Map = PoolMap> {
  /** Oldest first. */
  readonly maps: readonly Map[];
  /** An outage up to this map version may have no map: that was dropped, or the leader ran 0.7.0, which records none. */
  readonly gap: number;
}

export function failureMaps(tx: RdbQueries): FailureMaps<EncodedMap> {
  const [maps, gap] = [PoolKey.FAILURE_MAPS, PoolKey.FAILURE_GAP].map((key) => tx.lookup(PATH_ROOT, key));
  return { maps: maps ? CODEC.decode(maps).maps : [], gap: gap ? GAP_CODEC.decode(gap).version : 0 };
}

export function decodeMaps({ maps, gap }: FailureMaps<EncodedMap>): FailureMaps {
  return { maps: maps.map(({ bytes, version }) => PoolMap.decode(bytes, version)), gap };
}

/** `tx` replaces the map `before`, under which `hasUnclean` tells whether some container is unclean. */
export function noteFailures(tx: RdbTx, before: PoolMap, map: PoolMap, hasUnclean: () => boolean): void {
  const stored = decodeMaps(failureMaps(tx));
  const next = failureMapsAfter(stored, before, map, hasUnclean);
  let { gap } = next;
  if (next.maps.length !== stored.maps.length || next.maps.at(-1) !== stored.maps.at(-1)) {
    const maps = next.maps.map((one) => ({ version: one.version, bytes: one.encode() }));
    const isOverLimit = (): boolean => maps.length > MAPS_MAX || maps.reduce((sum, { bytes }) => sum + bytes.length, 0) > BYTES_MAX;
    while (maps.length > 1 && isOverLimit()) gap = Math.max(gap, maps.shift()?.version ?? 0);
    tx.update(PATH_ROOT, PoolKey.FAILURE_MAPS, CODEC.encode({ maps }));
  }
  if (gap !== stored.gap) tx.update(PATH_ROOT, PoolKey.FAILURE_GAP, GAP_CODEC.encode({ version: gap }));
}

/** The stored gap, or the end of the failures in `map` that are later than the last recorded one. */
export function gapIn({ maps, gap }: FailureMaps<{ readonly version: number }>, map: PoolMap): number {
  const unrecorded = map.targets.filter((target) => isOutAfterFailure(target, 0) && target.failSeq > (maps.at(-1)?.version ?? 0));
  return unrecorded.reduce((last, { failSeq, inOutVersion }) => Math.max(last, failSeq, inOutVersion), gap);
}

export function failureMapsAfter(stored: FailureMaps, before: PoolMap, map: PoolMap, hasUnclean: () => boolean): FailureMaps {
  const { maps } = stored;
  let gap = gapIn(stored, before);
  // No earlier outage has cost anything.
  if (gap > 0 && !hasUnclean()) gap = 0;
  const isOut = ({ id }: PoolTarget): boolean => ![UPIN, NEW, undefined].some((status) => status === map.targetById(id)?.status);
  const kept = maps.filter(({ targets }) => targets.filter(isMissing).some(isOut));
  if (!map.targetsByStatus(DOWN).some(({ id, failSeq }) => before.targetById(id)?.failSeq !== failSeq)) return { maps: kept, gap };
  const isContinued = ({ targets }: PoolMap): boolean => targets.filter(isMissing).every((target) => isMissingIn(map, target));
  return { maps: [...kept.filter((one) => !isContinued(one)), map], gap };
}

/** Whether a map has this failure of a target, before its rebuild. */
export function isMissingIn(map: PoolMap, { id, failSeq }: PoolTarget): boolean {
  const target = map.targetById(id);
  return target?.failSeq === failSeq && isMissing(target);
}
