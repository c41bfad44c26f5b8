import {
  OBJ_REPLICATED_PUNCH,
  OBJ_REPLICATED_PUNCH_AKEYS,
  OBJ_REPLICATED_PUNCH_DKEYS,
  OBJ_PUNCH,
  OBJ_PUNCH_AKEYS,
  OBJ_PUNCH_DKEYS,
  type ObjHead,
} from '../rpc.js';
import { DaosError } from '@daos/common';
import { modifyInTx } from './ec/modify.js';
import type { ObjIoOptions } from './io.js';
import { callModifying } from './modify.js';
import type { DcObject } from './object.js';
import type { ObjOptions } from './retry.js';
import { txPunchBounded, txPunchKeys, txPunchObject, txPunchWritten } from './tx/modify.js';
import { DcTx } from './tx/tx.js';
import { checkAkey, checkDkey, checkPunchFlags } from './validate.js';

/** Punches the whole object, with all of its groups at once: all that was written before is gone. */
export async function dcObjPunch(obj: DcObject, options: ObjOptions = {}): Promise<void> {
  obj.check(true);
  if (options.tx) {
    if (obj.isBounded) txPunchBounded(options.tx, obj, false);
    else txPunchObject(options.tx, obj);
  } else if (obj.groupCount > 1 || obj.erasure) {
    const tx = new DcTx(obj.cont);
    txPunchObject(tx, obj);
    await tx.commit(options);
  } else {
    await callModifying({
      obj,
      group: 0,
      rpc: OBJ_PUNCH,
      replicas: OBJ_REPLICATED_PUNCH,
      apiFlags: 0,
      options,
      make: (head, participants) => ({ head, participants }),
    });
  }
}

/**
 * As `dcObjPunch`, for an object that is likely to have no other dkey than this one. In a transaction, other groups are left alone if they were
 * never written; what others write there before the commit stays.
 */
export async function dcObjPunchSmall(obj: DcObject, dkey: Uint8Array | undefined, options: ObjOptions = {}): Promise<void> {
  obj.check(true);
  if (dkey) checkDkey(obj, dkey);
  if (dkey && options.tx && obj.isBounded) txPunchBounded(options.tx, obj, true);
  else if (dkey && options.tx && obj.groupCount > 1) await txPunchWritten(options.tx, obj, dkey, options);
  else await dcObjPunch(obj, options);
}

/** Punches an object in the group of a dkey only, when the transaction commits. The caller knows that no other group was ever written. */
export function dcTxPunchGroup(tx: DcTx, obj: DcObject, dkey: Uint8Array): void {
  obj.check(true);
  checkDkey(obj, dkey);
  if (obj.isBounded) txPunchBounded(tx, obj, true);
  else txPunchObject(tx, obj, [obj.groupOf(dkey)]);
}

/** Punches one dkey with all below it. DER_NONEXIST with `Cond.PUNCH` when it is not there. */
export function dcObjPunchDkey(obj: DcObject, dkey: Uint8Array, options: ObjIoOptions = {}): Promise<void> {
  return punchKeys(obj, dkey, undefined, options);
}

/** Punches akeys of one dkey, atomically. DER_NONEXIST with `Cond.PUNCH` when one of them is not there. */
export function dcObjPunchAkeys(obj: DcObject, dkey: Uint8Array, akeys: readonly Uint8Array[], options: ObjIoOptions = {}): Promise<void> {
  return punchKeys(obj, dkey, akeys, options);
}

async function punchKeys(obj: DcObject, dkey: Uint8Array, akeys: readonly Uint8Array[] | undefined, options: ObjIoOptions): Promise<void> {
  const apiFlags = options.flags ?? 0;
  obj.check(true);
  checkPunchFlags(apiFlags);
  checkDkey(obj, dkey);
  if (akeys?.length === 0) throw new DaosError('INVAL', 'no akey was given');
  for (const akey of akeys ?? []) checkAkey(obj, akey);
  if (options.tx) {
    await txPunchKeys(options.tx, obj, dkey, akeys, options);
  } else if (obj.erasure) {
    await modifyInTx(obj, dkey, options, (tx) => txPunchKeys(tx, obj, dkey, akeys, { ...options, tx }));
  } else if (akeys) {
    const group = obj.groupOf(dkey);
    const make = (head: ObjHead, participants: readonly number[]) => ({ head, dkey, akeys, participants });
    await callModifying({ obj, group, rpc: OBJ_PUNCH_AKEYS, replicas: OBJ_REPLICATED_PUNCH_AKEYS, apiFlags, options, make }, dkey);
  } else {
    const group = obj.groupOf(dkey);
    const make = (head: ObjHead, participants: readonly number[]) => ({ head, dkey, participants });
    await callModifying({ obj, group, rpc: OBJ_PUNCH_DKEYS, replicas: OBJ_REPLICATED_PUNCH_DKEYS, apiFlags, options, make }, dkey);
  }
}
