import { DaosError, EPOCH_MAX, type Epoch } from '@daos/common';
import type { OpId } from '@daos/pool/ds';
import { rdbIntegerOf, type RdbTx } from '@daos/rdb';

import type { ContSnapshot, HoldChange } from '../../types.js';
import type { ContService } from '../cont_service.js';
import { contSnapshotsPath } from '../layout.js';
import { changeHold, checkNotHeld } from '../snapshot/holds.js';
import { checkNoRewrite, rewriteOf } from '../snapshot/rewrite.js';
import { removeSnapshot, storedSnapshots, takeSnapshot } from '../snapshot/store.js';
import { change, checkWrites, openHandle, readData, type HandleRef } from './open_handle.js';

/** See `takeSnapshot`. DER_BUSY during a rewrite. */
export function contCreateSnapshot(service: ContService, op: OpId, ref: HandleRef, name?: string): Promise<Epoch> {
  const check = (tx: RdbTx): void => {
    checkWrites(openHandle(service, tx, ref), 'create snapshots of', ref);
    checkNoRewrite(tx, ref.container);
  };
  return takeSnapshot(service, ref.container, { op, name, check });
}

/** Epochs, ascending. */
export function contListSnapshots(service: ContService, ref: HandleRef): Promise<Epoch[]> {
  return readData(service, ref, 'list snapshots of', (tx) => snapshotsOf(tx, ref));
}

/** Ascending by epoch. */
export function contListNamedSnapshots(service: ContService, ref: HandleRef): Promise<ContSnapshot[]> {
  return readData(service, ref, 'list snapshots of', (tx) =>
    storedSnapshots(tx, ref.container).map(({ epoch, name, holds }) => ({ epoch, name, ...(holds && { holds }) })),
  );
}

export function snapshotsOf(tx: RdbTx, { container }: Pick<HandleRef, 'container'>): Epoch[] {
  return [...tx.iterate(contSnapshotsPath(container))].map(({ key }) => rdbIntegerOf(key));
}

/** See `changeHold`. */
export async function contChangeHold(service: ContService, op: OpId, ref: HandleRef, wanted: HoldChange): Promise<void> {
  await change(service, op, ref, (tx, handle) => {
    checkWrites(handle, 'hold snapshots of', ref);
    changeHold(tx, ref.container, wanted);
  });
  service.scheduler.recheck();
}

/** DER_NONEXIST when there is no snapshot at this epoch, DER_BUSY when it is held. */
export async function contDestroySnapshot(service: ContService, op: OpId, ref: HandleRef, epoch: Epoch): Promise<void> {
  const { container } = ref;
  await change(service, op, ref, (tx, handle) => {
    checkWrites(handle, 'destroy snapshots of', ref);
    if (rewriteOf(tx, container)?.stable === epoch) checkNoRewrite(tx, container);
    checkNotHeld(tx, container, epoch);
    removeSnapshot(service, tx, container, epoch);
  });
  await service.host.snapshotDeleted(service.ranks(), service.pool.uuid, container);
  service.scheduler.recheck();
}

/**
 * A wish to aggregate up to an epoch (0: now). It is checked and noted as a change, and changes nothing else, as in
 * DAOS: aggregation goes on of its own accord. DER_INVAL for the highest epoch, which names no moment.
 */
export function contAggregate(service: ContService, op: OpId, ref: HandleRef, epoch: Epoch): Promise<void> {
  return change(service, op, ref, (_tx, handle) => {
    if (epoch === EPOCH_MAX) throw new DaosError('INVAL', 'invalid aggregation epoch: must be below the maximum epoch');
    checkWrites(handle, 'aggregate', ref);
  });
}
