import { f, messageCodec } from '@daos/cart';
import { ComponentStatus, type PoolMap, type PoolTarget } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { PATH_ROOT, PoolKey } from './layout.js';

const CODEC = messageCodec({ failSeqs: f.array(f.u32) });
const { UP, DOWNOUT } = ComponentStatus;

/**
 * The `failSeq` of each target whose data was rebuilt elsewhere, and whose reintegration was then reverted. The map dates the end of such a
 * failure to the revert, so that it seems to overlap later ones. Its true consequences were stored before the reintegration began.
 */
export function revertedFailures(tx: RdbTx): Set<number> {
  const bytes = tx.lookup(PATH_ROOT, PoolKey.REVERTED_FAILURES);
  return new Set(bytes && CODEC.decode(bytes).failSeqs);
}

/** What `revertedFailures` returns once `map` has replaced `before`; undefined if that reverts nothing. */
export function revertedFailuresAfter(tx: RdbTx, before: PoolMap, map: PoolMap): Set<number> | undefined {
  const out = map.targetsByStatus(DOWNOUT);
  const isReverted = ({ id }: PoolTarget): boolean => before.targetById(id)?.status === UP;
  if (!out.some(isReverted)) return undefined;
  const earlier = revertedFailures(tx);
  return new Set(out.filter((target) => isReverted(target) || earlier.has(target.failSeq)).map(({ failSeq }) => failSeq));
}

/** `tx` replaces the map `before`. */
export function noteRevertedFailures(tx: RdbTx, before: PoolMap, map: PoolMap): void {
  const failSeqs = revertedFailuresAfter(tx, before, map);
  if (failSeqs) tx.update(PATH_ROOT, PoolKey.REVERTED_FAILURES, CODEC.encode({ failSeqs: [...failSeqs] }));
}
