import { DaosError, type Epoch, type Uuid } from '@daos/common';
import { SNAPSHOT_PERIODS, type SnapshotPeriod } from '@daos/common/internal';
import { decodeU64, encodeU64, type OpId } from '@daos/pool/ds';
import { rdbIntegerKey, rdbIntegerOf, type RdbTx } from '@daos/rdb';

import { SNAPSHOT_NAME_BYTES_MAX, type ContSnapshot } from '../../types.js';
import type { ContService } from '../cont_service.js';
import { ContKey, contPath, contSnapshotsPath } from '../layout.js';
import { holdsOf } from './holds.js';

/** The value of a snapshot's key is one of these bytes, followed by the name in UTF-8. Earlier releases skip the byte. */
const Origin = { user: 1, hourly: 2, daily: 3, weekly: 4 } as const;

export interface StoredSnapshot extends ContSnapshot {
  /** Set if the schedule has taken it. */
  readonly period?: SnapshotPeriod | undefined;
}

export interface NewSnapshot extends Omit<StoredSnapshot, 'epoch' | 'holds'> {
  /** The request that a resend must not repeat. */
  readonly op?: OpId;
  /** Throws if the snapshot must not be taken. It runs before the targets are asked, and again in the commit. */
  readonly check: (tx: RdbTx) => void;
  /** Changes the container's `Rewrite` in the same commit. */
  readonly changeRewrite?: (tx: RdbTx, epoch: Epoch) => void;
}

/**
 * Keeps the present state readable: chooses an epoch, has every target end what it writes below it, and records it. So
 * what is read at a snapshot never changes. A rank that does not answer fails it. DER_EXIST when `name` is taken, DER_INVAL for a bad one.
 *
 * The pool service is not locked while the targets wait: their writes may need a handle from it, or the exclusion of a failed rank.
 */
export function takeSnapshot(service: ContService, container: Uuid, wanted: NewSnapshot): Promise<Epoch> {
  const { pool } = service;
  const { op, name, period } = wanted;
  const check = (tx: RdbTx): void => {
    wanted.check(tx);
    if (name !== undefined) checkName(tx, container, name);
  };
  return service.snapshotLock.write(async () => {
    const askTargets = async (): Promise<{ epoch: Epoch; term: typeof pool.leaderTerm } | undefined> => {
      const proposed = await pool.read((tx) => {
        if (op && pool.hasOutcome(tx, op)) return undefined;
        check(tx);
        return { epoch: pool.host.hlc.get(), term: pool.leaderTerm, ranks: service.ranks() };
      });
      if (proposed) await service.host.snapshotTaken(proposed.ranks, pool.uuid, container, proposed.epoch);
      return proposed;
    };
    // A target's clock may be ahead of this one. The replies of the first round advance it past every write acknowledged so far.
    const first = await askTargets();
    const chosen = first && (await askTargets());
    const record = async (tx: RdbTx): Promise<{ result: Epoch; data: Uint8Array }> => {
      // another leader may have let the targets aggregate past the epoch
      if (chosen?.term !== pool.leaderTerm) throw new DaosError('NOTLEADER', 'the leader changed while the snapshot was taken');
      const { epoch } = chosen;
      check(tx);
      wanted.changeRewrite?.(tx, epoch);
      const value = Buffer.concat([Buffer.of(Origin[period ?? 'user']), Buffer.from(name ?? '')]);
      tx.update(contSnapshotsPath(container), rdbIntegerKey(epoch), value);
      count(service, tx, container, 1);
      service.touch(tx, container);
      return { result: epoch, data: encodeU64(epoch) };
    };
    const commit = async (): Promise<Epoch> =>
      op ? pool.write(op, record, (_tx, data) => decodeU64(data)) : (await pool.change(record)).result;
    return wanted.changeRewrite ? service.rewriteGate.change(container, commit) : commit();
  });
}

/** Ascending by epoch. */
export function storedSnapshots(tx: RdbTx, container: Uuid): StoredSnapshot[] {
  const holds = holdsOf(tx, container);
  return [...tx.iterate(contSnapshotsPath(container))].map(({ key, value }) => ({
    epoch: rdbIntegerOf(key),
    name: value.length > 1 ? Buffer.from(value.subarray(1)).toString() : undefined,
    holds: holds.get(rdbIntegerOf(key)),
    period: SNAPSHOT_PERIODS.find((period) => Origin[period] === value[0]),
  }));
}

/** Queues the removal of one snapshot. DER_NONEXIST when there is none at this epoch. */
export function removeSnapshot(service: ContService, tx: RdbTx, container: Uuid, epoch: Epoch): void {
  const path = contSnapshotsPath(container);
  if (!tx.lookup(path, rdbIntegerKey(epoch))) throw new DaosError('NONEXIST', `container ${container} has no snapshot at epoch ${epoch}`);
  tx.delete(path, rdbIntegerKey(epoch));
  count(service, tx, container, -1);
  tx.update(contPath(container), ContKey.SNAP_DELETED, encodeU64(service.pool.host.hlc.get()));
}

function checkName(tx: RdbTx, container: Uuid, name: string): void {
  if (name === '' || Buffer.byteLength(name) > SNAPSHOT_NAME_BYTES_MAX || /\p{Cc}/u.test(name)) {
    throw new DaosError('INVAL', `a snapshot name must have 1 to ${SNAPSHOT_NAME_BYTES_MAX} bytes, and no control characters`);
  }
  if (storedSnapshots(tx, container).some((snapshot) => snapshot.name === name)) {
    throw new DaosError('EXIST', `container ${container} already has a snapshot ${JSON.stringify(name)}: choose another name`);
  }
}

function count(service: ContService, tx: RdbTx, container: Uuid, by: 1 | -1): void {
  const key = ContKey.NSNAPSHOTS;
  service.setCounter(tx, container, key, service.counter(tx, container, key) + by);
}
