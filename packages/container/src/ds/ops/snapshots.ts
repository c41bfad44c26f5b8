import { DaosError, EPOCH_MAX, type Epoch } from '@daos/common';
import { encodeU64, type OpId } from '@daos/pool/ds';
import { rdbIntegerKey, rdbIntegerOf, type RdbTx } from '@daos/rdb';

import { SNAPSHOT_NAME_BYTES_MAX, type ContSnapshot } from '../../types.js';
import type { ContService } from '../cont_service.js';
import { ContKey, contPath, contSnapshotsPath } from '../layout.js';
import { change, checkWrites, openHandle, readData, type HandleRef } from './open_handle.js';

/** The value of a snapshot's key is this byte, followed by the name in UTF-8. Earlier releases do not read the value. */
const RECORD_VERSION = 1;

/**
 * Keeps the present state readable: chooses an epoch, has every target end what it writes below it, and records it. So
 * what is read at a snapshot never changes. A rank that does not answer fails it. DER_EXIST when `name` is taken, DER_INVAL for a bad one.
 *
 * The pool service is not locked while the targets wait: their writes may need a handle from it, or the exclusion of a failed rank.
 */
export function contCreateSnapshot(service: ContService, op: OpId, ref: HandleRef, name?: string): Promise<Epoch> {
  const { pool } = service;
  const { container } = ref;
  const check = (tx: RdbTx): void => {
    checkWrites(openHandle(service, tx, ref), 'create snapshots of', ref);
    if (name !== undefined) checkName(tx, ref, name);
  };
  return service.snapshotLock.write(async () => {
    const chosen = await pool.read((tx) => {
      if (pool.hasOutcome(tx, op)) return undefined;
      check(tx);
      return { epoch: pool.host.hlc.get(), term: pool.leaderTerm, ranks: service.ranks() };
    });
    if (chosen) await service.host.snapshotTaken(chosen.ranks, pool.uuid, container, chosen.epoch);
    return pool.write(
      op,
      async (tx) => {
        // another leader may have let the targets aggregate past the epoch
        if (chosen?.term !== pool.leaderTerm) throw new DaosError('NOTLEADER', 'the leader changed while the snapshot was taken');
        const { epoch } = chosen;
        check(tx);
        tx.update(contSnapshotsPath(container), rdbIntegerKey(epoch), Buffer.concat([Buffer.of(RECORD_VERSION), Buffer.from(name ?? '')]));
        count(service, tx, ref, 1);
        service.touch(tx, container);
        return { result: epoch, data: encodeU64(epoch) };
      },
      (_tx, data) => Buffer.from(data).readBigUInt64LE(),
    );
  });
}

/** Epochs, ascending. */
export function contListSnapshots(service: ContService, ref: HandleRef): Promise<Epoch[]> {
  return readData(service, ref, 'list snapshots of', (tx) => snapshotsOf(tx, ref));
}

/** Ascending by epoch. */
export function contListNamedSnapshots(service: ContService, ref: HandleRef): Promise<ContSnapshot[]> {
  return readData(service, ref, 'list snapshots of', (tx) => namedSnapshotsOf(tx, ref));
}

function namedSnapshotsOf(tx: RdbTx, { container }: HandleRef): ContSnapshot[] {
  return [...tx.iterate(contSnapshotsPath(container))].map(({ key, value }) => ({
    epoch: rdbIntegerOf(key),
    name: value.length > 1 ? Buffer.from(value.subarray(1)).toString() : undefined,
  }));
}

function checkName(tx: RdbTx, ref: HandleRef, name: string): void {
  if (name === '' || Buffer.byteLength(name) > SNAPSHOT_NAME_BYTES_MAX || /\p{Cc}/u.test(name)) {
    throw new DaosError('INVAL', `a snapshot name must have 1 to ${SNAPSHOT_NAME_BYTES_MAX} bytes, and no control characters`);
  }
  if (namedSnapshotsOf(tx, ref).some((snapshot) => snapshot.name === name)) {
    throw new DaosError('EXIST', `container ${ref.container} already has a snapshot ${JSON.stringify(name)}: choose another name`);
  }
}

export function snapshotsOf(tx: RdbTx, { container }: Pick<HandleRef, 'container'>): Epoch[] {
  return [...tx.iterate(contSnapshotsPath(container))].map(({ key }) => rdbIntegerOf(key));
}

/** DER_NONEXIST when there is no snapshot at this epoch. */
export async function contDestroySnapshot(service: ContService, op: OpId, ref: HandleRef, epoch: Epoch): Promise<void> {
  const { container } = ref;
  await change(service, op, ref, (tx, handle) => {
    checkWrites(handle, 'destroy snapshots of', ref);
    const path = contSnapshotsPath(container);
    if (!tx.lookup(path, rdbIntegerKey(epoch))) throw new DaosError('NONEXIST', `container ${container} has no snapshot at epoch ${epoch}`);
    tx.delete(path, rdbIntegerKey(epoch));
    count(service, tx, ref, -1);
    tx.update(contPath(container), ContKey.SNAP_DELETED, encodeU64(service.pool.host.hlc.get()));
  });
  await service.host.snapshotDeleted(service.ranks(), service.pool.uuid, container);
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

function count(service: ContService, tx: RdbTx, { container }: HandleRef, by: 1 | -1): void {
  const key = ContKey.NSNAPSHOTS;
  service.setCounter(tx, container, key, service.counter(tx, container, key) + by);
}
