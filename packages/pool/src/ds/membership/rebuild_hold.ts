import type { RdbTx } from '@daos/rdb';

import { decodeU64, encodeU64 } from '../service/codec.js';
import { PATH_ROOT, PoolKey } from '../service/layout.js';
import { eventDelayMs } from './event_delay.js';

/** A rank that was excluded so that writes can go on, and may be back soon. */
export type AbsenceKind = 'planned' | 'unplanned';

/** In multiples of the event delay. */
const HOLDS: Readonly<Record<AbsenceKind, number>> = { planned: 12, unplanned: 3 };

export function holdMsOf(absence: AbsenceKind): number {
  return HOLDS[absence] * eventDelayMs();
}

/** How much longer the rebuild of excluded ranks waits for them. A wall clock that was set back cannot make that longer than any hold. */
export function rebuildHoldMs(tx: Pick<RdbTx, 'lookup'>): number {
  const bytes = tx.lookup(PATH_ROOT, PoolKey.REBUILD_HOLD);
  const leftMs = bytes ? Number(decodeU64(bytes)) - Date.now() : 0;
  return leftMs > 0 && leftMs <= 2 * holdMsOf('planned') ? leftMs : 0;
}

/** Queues a hold of this length; 0 ends one. */
export function rebuildHoldSet(tx: RdbTx, ms: number): void {
  if (ms > 0) tx.update(PATH_ROOT, PoolKey.REBUILD_HOLD, encodeU64(BigInt(Date.now() + ms)));
  else if (tx.lookup(PATH_ROOT, PoolKey.REBUILD_HOLD)) tx.delete(PATH_ROOT, PoolKey.REBUILD_HOLD);
}
