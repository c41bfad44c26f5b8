import { Cond, type Iod } from '@daos/common';

import { FIRST_BOUND } from '../../bound.js';
import { TxOpKind } from '../../rpc.js';
import { expectCells } from '../ec/expect.js';
import type { DcLease } from '../lease/lease.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { checkValues } from '../validate.js';
import { exactValue } from '../wire_iod.js';
import { checkKeysExist, checkUpdateConditions } from './exists.js';
import { operationOn, type TxOperation } from './operation.js';
import type { DcTx } from './tx.js';
import { writtenGroups } from './written_groups.js';

/** Modifications in a transaction: arguments are checked already, conditions are judged here and now. */

type Conditional = ObjOptions & { readonly flags?: number | undefined; readonly epochAt?: number | undefined };

/** What is written, as copies unless the transaction leaves them to the caller until the commit. */
function valuesOn(
  kind: TxOpKind,
  tx: DcTx,
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  values: readonly Uint8Array[],
  epochAt?: number,
): TxOperation {
  const keptIods: Iod[] = [];
  const keptValues: Uint8Array[] = [];
  for (let i = 0; i < iods.length; i++) {
    const iod = iods[i] as Iod;
    const value = values[i] as Uint8Array;
    // no spread: the objects would not be seen to be alike
    keptIods.push({ akey: Buffer.from(iod.akey), type: iod.type, size: iod.size, recxs: iod.recxs, flags: 0 });
    keptValues.push(tx.isZeroCopy ? value : Buffer.from(exactValue(iod, value)));
  }
  return { kind, obj, groups: [obj.groupOf(dkey)], dkey: Buffer.from(dkey), iods: keptIods, values: keptValues, epochAt };
}

/** Keeps an operation when what it depends on holds. Without a condition it is kept before this returns. */
async function addWhen(tx: DcTx, operation: TxOperation, holds: (() => Promise<void>) | undefined): Promise<void> {
  if (!holds) return tx.add(operation);
  tx.checkWriting(operation.obj);
  await tx.during(async () => {
    await holds();
    tx.add(operation);
  });
}

/** Writes values below one dkey when the transaction commits. DER_EXIST or DER_NONEXIST at once for a condition that does not hold. */
export async function txUpdate(
  tx: DcTx,
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  values: readonly Uint8Array[],
  options: Conditional,
): Promise<void> {
  const { flags = 0, epochAt } = options;
  const operation = valuesOn(TxOpKind.UPDATE, tx, obj, dkey, iods, values, epochAt);
  await addWhen(tx, operation, flags === 0 ? undefined : () => checkUpdateConditions(obj, dkey, iods, flags, options));
}

/** Punches a dkey, or akeys of it, when the transaction commits. */
export async function txPunchKeys(
  tx: DcTx,
  obj: DcObject,
  dkey: Uint8Array,
  akeys: readonly Uint8Array[] | undefined,
  options: Conditional,
): Promise<void> {
  const kind = akeys ? TxOpKind.PUNCH_AKEYS : TxOpKind.PUNCH_DKEY;
  const operation = operationOn(
    kind,
    obj,
    Buffer.from(dkey),
    akeys?.map((akey) => Buffer.from(akey)),
  );
  const isConditional = ((options.flags ?? 0) & Cond.PUNCH) !== 0;
  await addWhen(tx, operation, isConditional ? () => checkKeysExist(obj, dkey, akeys, options) : undefined);
}

/** Punches an object when the transaction commits: as a whole, or in some of its groups. */
export function txPunchObject(tx: DcTx, obj: DcObject, groups = Array.from({ length: obj.groupCount }, (_, group) => group)): void {
  tx.add({ kind: TxOpKind.PUNCH_OBJECT, obj, groups, iods: [], values: [] });
}

/** As `txPunchObject`, for a bounded array. The commit adds the other groups within the bound. */
export function txPunchBounded(tx: DcTx, obj: DcObject, isLikelySmall: boolean): void {
  tx.add({ kind: TxOpKind.PUNCH_OBJECT, obj, groups: obj.groupsWithin(FIRST_BOUND), iods: [], values: [], isLikelySmall });
}

/** As `txPunchObject`, in the group of a dkey and in those that have been written by now. */
export async function txPunchWritten(tx: DcTx, obj: DcObject, dkey: Uint8Array, options: ObjOptions): Promise<void> {
  tx.checkWriting(obj);
  await tx.during(async () => txPunchObject(tx, obj, await writtenGroups(tx, obj, obj.groupOf(dkey), options)));
}

/**
 * Demands that values are there when the transaction commits, which else fails with DER_TX_RESTART: for who knows them already. A value of size 0
 * stands for nothing. Nothing is read now.
 */
export function dcTxExpect(tx: DcTx, obj: DcObject, dkey: Uint8Array, iods: readonly Iod[], values: readonly Uint8Array[]): void {
  obj.check(false);
  checkValues(obj, dkey, iods, values);
  // no shard has all of a value
  if (obj.erasure) tx.expect(() => expectCells(tx, obj, dkey, iods, values));
  else tx.add(valuesOn(TxOpKind.EXPECT, tx, obj, dkey, iods, values));
}

/** As `dcTxExpect`, for the values of a lease. */
export function dcTxRely(tx: DcTx, lease: DcLease): void {
  const { obj, dkey, iods, values } = lease;
  obj.check(false);
  if (obj.erasure) dcTxExpect(tx, obj, dkey, iods, values);
  else tx.rely(lease);
}
