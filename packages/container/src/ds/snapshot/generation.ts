// A generation lasts until the container's content is replaced: by a rollback, an incremental restore, or an accepted rollback of the system.
// A handle belongs to the generation in which it was opened, and modifies nothing in another: its client has decided from other content.
import { DaosError, uuidToBytes, type Epoch, type Uuid } from '@daos/common';
import { decodeU64, encodeU64 } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';

import { OPEN_RECONNECTS } from '../../types.js';
import { ContKey, PATH_CONT_HANDLES, contPath } from '../layout.js';
import { contHandle, handleEncode, type ContHandleRecord } from '../records.js';

/** When it began; 0 for the first. A counter would repeat itself in a system that is restored from images. */
export function generationOf(tx: RdbTx, container: Uuid): Epoch {
  return storedEpoch(tx, container, ContKey.GENERATION);
}

/** The last generation that an accepted rollback of the system has begun; 0 if none. */
export function restoredAt(tx: RdbTx, container: Uuid): Epoch {
  return storedEpoch(tx, container, ContKey.RESTORED);
}

/** In the commit that ends a rewrite. Its owner moves along, unless that learns of generations by reopening. */
export function beginGeneration(tx: RdbTx, container: Uuid, now: Epoch, owner: Uuid): void {
  tx.update(contPath(container), ContKey.GENERATION, encodeU64(now));
  const record = contHandle(tx, container, owner);
  if (!reconnects(record)) tx.update(PATH_CONT_HANDLES, uuidToBytes(owner), handleEncode({ ...record, hce: now }));
}

/** After an accepted rollback of the system, which has evicted all handles. */
export function beginRestoredGeneration(tx: RdbTx, container: Uuid, now: Epoch): void {
  for (const key of [ContKey.GENERATION, ContKey.RESTORED]) tx.update(contPath(container), key, encodeU64(now));
}

/**
 * What is left to a handle. One of an earlier generation is `replaceable` if its client reconnects: all its requests fail with DER_NO_HDL,
 * so that the client learns of the generation before it sees any of it. Otherwise it is `readOnly`. Closing that would make a mount of an
 * earlier release reconnect, and commit what it has buffered.
 */
export type Standing = 'current' | 'replaceable' | 'readOnly';

export function standingOf(tx: RdbTx, record: ContHandleRecord): Standing {
  if (record.hce === generationOf(tx, record.container)) return 'current';
  return reconnects(record) ? 'replaceable' : 'readOnly';
}

/** DER_NO_HDL, as after an eviction. A mount would keep a change that `mayBeBuffered` and retry it for good; DER_NO_PERM makes it report the loss. */
export function generationRefusal(container: Uuid, standing: Exclude<Standing, 'current'>, mayBeBuffered = false): DaosError {
  const detail = `container ${container} was rolled back or restored since this client opened it; open or mount it again`;
  return new DaosError(standing === 'readOnly' && mayBeBuffered ? 'NO_PERM' : 'NO_HDL', detail);
}

function reconnects({ flags }: ContHandleRecord): boolean {
  return (flags & OPEN_RECONNECTS) !== 0;
}

function storedEpoch(tx: RdbTx, container: Uuid, key: Uint8Array): Epoch {
  const bytes = tx.lookup(contPath(container), key);
  return bytes ? decodeU64(bytes) : 0n;
}
