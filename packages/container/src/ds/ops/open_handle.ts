import { DaosError, type Uuid } from '@daos/common';
import type { OpId } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';
import { canReadData, canWriteData } from '@daos/security/rpc';

import type { ContService } from '../cont_service.js';
import { contHandle, type ContHandleRecord } from '../records.js';

/** An open container as a request names it. */
export interface HandleRef {
  readonly container: Uuid;
  readonly handle: Uuid;
}

/** The handle's record. DER_NONEXIST for an unknown container, DER_NO_HDL for a handle that is not open. */
export function openHandle(service: ContService, tx: RdbTx, ref: HandleRef): ContHandleRecord {
  service.checkExists(tx, ref.container);
  return contHandle(tx, ref.container, ref.handle);
}

/** A change under a handle: notes the time of it. */
export function change(service: ContService, op: OpId, ref: HandleRef, work: (tx: RdbTx, handle: ContHandleRecord) => void): Promise<void> {
  return service.pool.write(
    op,
    async (tx) => {
      work(tx, openHandle(service, tx, ref));
      service.touch(tx, ref.container);
      return { result: undefined };
    },
    () => undefined,
  );
}

/** Reads under a handle that may read data. */
export function readData<T>(service: ContService, ref: HandleRef, what: string, work: (tx: RdbTx) => T): Promise<T> {
  return service.pool.read((tx) => {
    if (!canReadData(openHandle(service, tx, ref).capas)) throw denied(what, ref);
    return work(tx);
  });
}

/** DER_NO_PERM unless the handle may write data. */
export function checkWrites({ capas }: ContHandleRecord, what: string, ref: HandleRef): void {
  if (!canWriteData(capas)) throw denied(what, ref);
}

export function denied(what: string, { container }: HandleRef): DaosError {
  return new DaosError('NO_PERM', `this handle lacks permission to ${what} container ${container}`);
}
