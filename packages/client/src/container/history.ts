// What rollbacks, diffs and incremental backups need beyond the interface `Container`.
import { DaosError, type Epoch, type ObjectId } from '@daos/common';
import {
  dcContAbortRewrite,
  dcContBeginRewrite,
  dcContChangeHold,
  dcContEndRewrite,
  type DcCont,
  type HoldChange,
} from '@daos/container/dc';
import { assert } from '@daos/gurt';
import {
  dcObjLife,
  dcObjListChanges,
  dcObjListRecxs,
  dcObjOpen,
  dcObjSettleFailed,
  type ChangedObject,
  type ObjLife,
} from '@daos/object/dc';

import { ClientContainer } from './container.js';
import type { Container } from './container_types.js';

/** A client waits this long for an undo that makes no progress. That covers the exclusion of a failed rank. */
const UNDO_STALLED_MS = 90_000;

/** See `dcObjListChanges`. `until`: a snapshot, or undefined for the present. */
export async function listChanges(
  container: Container,
  since: Epoch,
  until: Epoch | undefined,
  signal: AbortSignal,
): Promise<ChangedObject[]> {
  return since === until ? [] : dcObjListChanges(dcOf(container), since, { epoch: until, signal });
}

/** DER_NOTSUPPORTED unless `listChanges` works. */
export async function checkChangeLog(container: Container): Promise<void> {
  const dc = dcOf(container);
  await dcObjListChanges(dc, dc.info.openTime);
}

/** For an akey that has no value at a snapshot. */
export async function isArrayAkey(
  container: Container,
  { oid, dkey, akey }: { readonly oid: ObjectId; readonly dkey: Uint8Array; readonly akey: Uint8Array },
  epoch: Epoch,
  signal: AbortSignal,
): Promise<boolean> {
  const object = dcObjOpen(dcOf(container), oid, { writable: false });
  return (await dcObjListRecxs(object, dkey, akey, { epoch, signal, limit: 1, showsEmptyArray: true })).items.length > 0;
}

/** As `DaosObject.life`, at a snapshot or now. */
export function lifeAt(container: Container, oid: ObjectId, dkey: Uint8Array, epoch: Epoch | undefined): Promise<ObjLife> {
  return dcObjLife(dcObjOpen(dcOf(container), oid, { writable: false }), dkey, { epoch });
}

/**
 * Until `endRewrite`, other handles write nothing and read the snapshot `stable`, even if this process dies. That is a new snapshot of
 * this name, unless an interrupted rewrite is resumed.
 */
export function beginRewrite(
  container: Container,
  name: string,
  otherWriters: 'refuse' | 'evict' | 'keep',
): Promise<{ stable: Epoch; isResumed: boolean }> {
  return dcContBeginRewrite(dcOf(container), name, otherWriters);
}

/** Shows all modifications since `beginRewrite` at once. With a name, it also takes a snapshot of them. */
export function endRewrite(container: Container, name?: string): Promise<void> {
  return dcContEndRewrite(dcOf(container), name);
}

/**
 * Undoes the rewrite whose snapshot is `stable`, or with 0 the one that this handle owns. It needs no free space. Returns that snapshot,
 * which stays, or undefined if there is no such rewrite. `force` evicts its owner; otherwise that fails it with DER_BUSY.
 * After DER_INPROGRESS the servers complete it by themselves.
 */
export async function abortRewrite(
  container: Container,
  stable: Epoch,
  { force = false }: { readonly force?: boolean } = {},
): Promise<Epoch | undefined> {
  const dc = dcOf(container);
  await dcObjSettleFailed(dc);
  const first = await dcContAbortRewrite(dc, stable, force);
  let progressMs = performance.now();
  for (let status = first; status.isPending; status = await dcContAbortRewrite(dc, first.stable, force)) {
    if (status.failure === undefined) progressMs = performance.now();
    if (performance.now() - progressMs < UNDO_STALLED_MS) continue;
    throw new DaosError('INPROGRESS', `the servers complete the undo once all targets respond or are excluded: ${status.failure}`);
  }
  return first.stable > 0n ? first.stable : undefined;
}

export function changeHold(container: Container, change: HoldChange): Promise<void> {
  return dcContChangeHold(dcOf(container), change);
}

export function dcOf(container: Container): DcCont {
  assert(container instanceof ClientContainer, 'the container was opened by this library');
  return container.dc;
}
