import { createHash } from 'node:crypto';

import { hlcToUnixNs, type Epoch, type Uuid } from '@daos/common';

/** The ID of a snapshot that was not itself restored: see `lineage.ts`. Snapshots are named by it, so it is a stored format. */
export function restoredName(original: Uuid, epoch: Epoch): string {
  const digest = createHash('sha256').update(`${original} ${epoch}`).digest('hex');
  return `restored.${timeText(Number(hlcToUnixNs(epoch) / 1_000_000n)).slice(0, -4)}.${digest.slice(0, 12)}`;
}

/** The snapshot with which an operation can be undone. */
export function undoName(operation: 'rollback' | 'restore'): string {
  return `before-${operation}.${timeText(Date.now())}`;
}

/** `2027-01-02_030405.678`, in UTC. */
export function timeText(unixMs: number): string {
  return new Date(unixMs).toISOString().replace('T', '_').replaceAll(/[:Z]/g, '');
}
