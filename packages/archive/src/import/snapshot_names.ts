import { createHash } from 'node:crypto';

import { hlcToUnixNs, type Epoch, type Uuid } from '@daos/common';

/** The snapshot in a restored container that equals a snapshot of the original. Only this name records it, so it is a stored format. */
export function restoredName(original: Uuid, epoch: Epoch): string {
  const digest = createHash('sha256').update(`${original} ${epoch}`).digest('hex');
  return `restored.${timeText(Number(hlcToUnixNs(epoch) / 1_000_000n)).slice(0, -4)}.${digest.slice(0, 12)}`;
}

export function isRestoredName(name: string | undefined): boolean {
  return /^restored\.[\d_-]{17}\.[\da-f]{12}$/.test(name ?? '');
}

/** The snapshot with which an operation can be undone. */
export function undoName(operation: 'rollback' | 'restore'): string {
  return `before-${operation}.${timeText(Date.now())}`;
}

/** `2027-01-02_030405.678`, in UTC. */
function timeText(unixMs: number): string {
  return new Date(unixMs).toISOString().replace('T', '_').replaceAll(/[:Z]/g, '');
}
