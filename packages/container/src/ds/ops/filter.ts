import { DaosError } from '@daos/common';

import { ContFilterFunc, ContFilterKey, FILTER_PARTS_MAX, type ContFilter, type ContInfo } from '../../types.js';
import type { ContService } from '../cont_service.js';

type Compare = (a: bigint, b: bigint) => boolean;

const KEYS = new Map<number, (info: ContInfo) => bigint>([
  [ContFilterKey.OPEN_TIME, ({ openTime }) => openTime],
  [ContFilterKey.MODIFY_TIME, ({ modifyTime }) => modifyTime],
  [ContFilterKey.SNAPSHOTS, ({ snapshotCount }) => BigInt(snapshotCount)],
  [ContFilterKey.HANDLES, ({ handleCount }) => BigInt(handleCount)],
]);
const FUNCS = new Map<number, Compare>([
  [ContFilterFunc.EQ, (a, b) => a === b],
  [ContFilterFunc.NE, (a, b) => a !== b],
  [ContFilterFunc.LT, (a, b) => a < b],
  [ContFilterFunc.LE, (a, b) => a <= b],
  [ContFilterFunc.GT, (a, b) => a > b],
  [ContFilterFunc.GE, (a, b) => a >= b],
]);

/** Containers that satisfy all conditions (or any of them), all without conditions. DER_INVAL for a bad filter. */
export function contFilter(service: ContService, filter: ContFilter): Promise<ContInfo[]> {
  const matches = matcher(filter);
  return service.pool.read((tx) =>
    service
      .listContainers(tx)
      .map(({ uuid }) => service.info(tx, uuid))
      .filter(matches),
  );
}

function matcher({ parts, matchAny }: ContFilter): (info: ContInfo) => boolean {
  if (parts.length > FILTER_PARTS_MAX)
    throw new DaosError('INVAL', `a filter can have at most ${FILTER_PARTS_MAX} conditions, not ${parts.length}`);
  if (parts.length === 0) return () => true;
  const conditions = parts.map(({ key, func, value }) => {
    const read = KEYS.get(key);
    const compare = FUNCS.get(func);
    if (!read || !compare) throw new DaosError('INVAL', `unsupported filter: key ${key} with function ${func}`);
    return (info: ContInfo): boolean => compare(read(info), value);
  });
  return (info) => (matchAny ? conditions.some((is) => is(info)) : conditions.every((is) => is(info)));
}
