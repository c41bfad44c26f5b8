import { f, messageCodec } from '@daos/cart';
import type { EpochRange, Uuid } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { ContKey, contPath } from '../layout.js';

/** Epochs that an excluded target has to discard before it is reintegrated. A target has at most one: it has nothing of later rewrites. */
export interface MissedUndo extends EpochRange {
  readonly targetId: number;
}

const CODEC = messageCodec({ missed: f.array(f.struct({ targetId: f.u32, lo: f.u64, hi: f.u64 })) });

export function missedUndos(tx: RdbTx, container: Uuid): readonly MissedUndo[] {
  const bytes = tx.exists(contPath(container)) ? tx.lookup(contPath(container), ContKey.UNDO_MISSED) : undefined;
  return bytes ? CODEC.decode(bytes).missed : [];
}

/** `targetIds`: all that have not taken part in the undo of the range. */
export function storeMissedUndos(tx: RdbTx, container: Uuid, targetIds: readonly number[], range: EpochRange): void {
  const earlier = new Map(missedUndos(tx, container).map((missed) => [missed.targetId, missed]));
  const all = targetIds.map((targetId) => earlier.get(targetId) ?? { targetId, ...range });
  store(tx, container, all);
}

export function forgetMissedUndo(tx: RdbTx, container: Uuid, id: number): void {
  const all = missedUndos(tx, container);
  const left = all.filter(({ targetId }) => targetId !== id);
  if (left.length < all.length) store(tx, container, left);
}

function store(tx: RdbTx, container: Uuid, missed: readonly MissedUndo[]): void {
  if (missed.length > 0) tx.updateCritical(contPath(container), ContKey.UNDO_MISSED, CODEC.encode({ missed }));
  else tx.delete(contPath(container), ContKey.UNDO_MISSED);
}
