// A pool map has only the last change of each target. So the service keeps the maps of the failures whose targets have not all returned.
import { f, messageCodec } from '@daos/cart';
import { ComponentStatus, PoolMap, type PoolTarget } from '@daos/common';
import type { RdbQueries, RdbTx } from '@daos/rdb';

import { isMissing } from '../health/tolerance.js';
import { PATH_ROOT, PoolKey } from '../service/layout.js';

const CODEC = messageCodec({ maps: f.array(f.struct({ version: f.u32, bytes: f.bytes })) });
const { DOWN, NEW, UPIN } = ComponentStatus;
/** Beyond either limit, the oldest are dropped. */
const MAPS_MAX = 64;
const BYTES_MAX = 1024 * 1024;

export interface EncodedMap {
  readonly version: number;
  readonly bytes: Uint8Array;
}

/** Oldest first. A leader of 0.7.0 records none. */
export function failureMaps(tx: RdbQueries): readonly EncodedMap[] {
  const bytes = tx.lookup(PATH_ROOT, PoolKey.FAILURE_MAPS);
  return bytes ? CODEC.decode(bytes).maps : [];
}

export function decodeMaps(maps: readonly EncodedMap[]): PoolMap[] {
  return maps.map(({ bytes, version }) => PoolMap.decode(bytes, version));
}

/** `tx` replaces the map `before`. */
export function noteFailures(tx: RdbTx, before: PoolMap, map: PoolMap): void {
  const stored = decodeMaps(failureMaps(tx));
  const next = failureMapsAfter(stored, before, map);
  if (next.length === stored.length && next.at(-1) === stored.at(-1)) return;
  const maps = next.slice(-MAPS_MAX).map((one) => ({ version: one.version, bytes: one.encode() }));
  while (maps.length > 1 && maps.reduce((sum, { bytes }) => sum + bytes.length, 0) > BYTES_MAX) maps.shift();
  tx.update(PATH_ROOT, PoolKey.FAILURE_MAPS, CODEC.encode({ maps }));
}

export function failureMapsAfter(stored: readonly PoolMap[], before: PoolMap, map: PoolMap): PoolMap[] {
  const isOut = ({ id }: PoolTarget): boolean => ![UPIN, NEW, undefined].some((status) => status === map.targetById(id)?.status);
  const kept = stored.filter(({ targets }) => targets.filter(isMissing).some(isOut));
  if (!map.targetsByStatus(DOWN).some(({ id, failSeq }) => before.targetById(id)?.failSeq !== failSeq)) return kept;
  const isContinued = ({ targets }: PoolMap): boolean => targets.filter(isMissing).every((target) => isMissingIn(map, target));
  return [...kept.filter((one) => !isContinued(one)), map];
}

/** Whether a map has this failure of a target, before its rebuild. */
export function isMissingIn(map: PoolMap, { id, failSeq }: PoolTarget): boolean {
  const target = map.targetById(id);
  return target?.failSeq === failSeq && isMissing(target);
}
