import { f, messageCodec } from '@daos/cart';
import type { RdbTx } from '@daos/rdb';

import { PATH_ROOT, PoolKey } from '../service/layout.js';
import type { Absence } from './return_plan.js';

const absence = f.struct({ rank: f.u32, targets: f.array(f.struct({ id: f.u32, failSeq: f.u32 })), attempts: f.u32, attemptedMs: f.int });
const codec = messageCodec({ absences: f.array(absence) });

export function absencesLoad(tx: Pick<RdbTx, 'lookup'>): readonly Absence[] {
  const bytes = tx.lookup(PATH_ROOT, PoolKey.ABSENCES);
  return bytes ? codec.decode(bytes).absences : [];
}

/** Queues a change of the stored records. */
export function absencesUpdate(tx: RdbTx, change: (absences: readonly Absence[]) => readonly Absence[]): void {
  const before = absencesLoad(tx);
  const absences = change(before);
  if (before.length + absences.length > 0) tx.update(PATH_ROOT, PoolKey.ABSENCES, codec.encode({ absences }));
}
