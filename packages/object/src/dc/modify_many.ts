import { DATA_BYTES_MAX } from '@daos/cart';
import { DaosError, type Iod } from '@daos/common';

import { BATCH_ITEMS_MAX, PAGE_BYTES_MAX, TxOpKind } from '../rpc.js';
import { forEachBounded } from './bounded.js';
import { dcObjUpdate } from './io.js';
import type { DcObject } from './object.js';
import { dcObjPunchDkey } from './punch.js';
import type { ObjOptions } from './retry.js';
import { dataBytesOf, operationOn, type TxOperation } from './tx/operation.js';
import { dcTxRun } from './tx/run.js';
import { checkDkey, checkUpdate } from './validate.js';

/** The values of one dkey, as `dcObjUpdate` takes them. */
export interface DkeyUpdate {
  readonly dkey: Uint8Array;
  readonly iods: readonly Iod[];
  readonly values: readonly Uint8Array[];
}

/** Modifications of one redundancy group that share an RPC. */
interface Batch {
  readonly operations: TxOperation[];
  bytes: number;
}

/**
 * Updates many dkeys, with one RPC per redundancy group, 1,024 dkeys and 1 MiB. Of a dkey that occurs twice, only the last update is made.
 * All arguments are checked before anything is sent. Each dkey is updated atomically; after a failure, any of them may have been updated.
 * Throws what `dcObjUpdate` throws.
 */
export async function dcObjUpdateMany(obj: DcObject, updates: readonly DkeyUpdate[], options: ObjOptions = {}): Promise<void> {
  obj.check(true);
  const operations = updates.map(({ dkey, iods, values }, i): TxOperation => {
    checkUpdate(obj, dkey, iods, values, 0);
    const bytes = dataBytesOf({ iods, values });
    if (bytes > DATA_BYTES_MAX) throw new DaosError('OVERFLOW', `update ${i} has ${bytes} bytes; the limit is ${DATA_BYTES_MAX}: split it`);
    return { kind: TxOpKind.UPDATE, obj, groups: [obj.groupOf(dkey)], dkey, iods, values };
  });
  await modifyMany(obj, operations, options);
}

/** Punches many dkeys, in batches like those of `dcObjUpdateMany`. */
export async function dcObjPunchMany(obj: DcObject, dkeys: readonly Uint8Array[], options: ObjOptions = {}): Promise<void> {
  obj.check(true);
  for (const dkey of dkeys) checkDkey(obj, dkey);
  await modifyMany(
    obj,
    dkeys.map((dkey) => operationOn(TxOpKind.PUNCH_DKEY, obj, dkey)),
    options,
  );
}

/** A batch is a transaction without reads, so it needs no write path of its own. */
async function modifyMany(obj: DcObject, given: readonly TxOperation[], options: ObjOptions): Promise<void> {
  const operations = lastOfEachDkey(given);
  if (options.tx) {
    for (const operation of operations) await modifyOne(operation, options);
    return;
  }
  const { timeoutMs, signal } = options;
  const batches = batchesOf(operations);
  await forEachBounded(batches.length, (index) => {
    const batch = (batches[index] as Batch).operations;
    if (batch.length === 1) return modifyOne(batch[0] as TxOperation, options);
    return dcTxRun(obj.cont, async (tx) => batch.forEach((operation) => tx.add(operation)), { zeroCopy: true, timeoutMs, signal });
  });
}

function modifyOne({ kind, obj, dkey, iods, values }: TxOperation, options: ObjOptions): Promise<void> {
  const key = dkey as Uint8Array;
  return kind === TxOpKind.UPDATE ? dcObjUpdate(obj, key, iods, values, options) : dcObjPunchDkey(obj, key, options);
}

/** Batches run concurrently, so no two of them may modify the same dkey. */
function lastOfEachDkey(operations: readonly TxOperation[]): Iterable<TxOperation> {
  const byDkey = new Map<string, TxOperation>();
  for (const operation of operations) {
    const dkey = operation.dkey as Uint8Array;
    const bytes = Buffer.isBuffer(dkey) ? dkey : Buffer.from(dkey.buffer, dkey.byteOffset, dkey.length);
    byDkey.set(bytes.toString('latin1'), operation);
  }
  return byDkey.values();
}

function batchesOf(operations: Iterable<TxOperation>): Batch[] {
  const batches: Batch[] = [];
  const open = new Map<number, Batch>();
  for (const operation of operations) {
    const group = operation.groups[0] as number;
    const bytes = (operation.dkey as Uint8Array).length + dataBytesOf(operation);
    let batch = open.get(group);
    if (!batch || batch.operations.length === BATCH_ITEMS_MAX || batch.bytes + bytes > PAGE_BYTES_MAX) {
      open.set(group, (batch = { operations: [], bytes: 0 }));
      batches.push(batch);
    }
    batch.operations.push(operation);
    batch.bytes += bytes;
  }
  return batches;
}
