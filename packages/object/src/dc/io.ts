import type { CallResult } from '@daos/cart';
import type { Epoch, Iod } from '@daos/common';

import { OBJ_REPLICATED_UPDATE, OBJ_UPDATE, type ObjAnswer } from '../rpc.js';
import { modifyInTx } from './ec/modify.js';
import { callModifying } from './modify.js';
import type { DcObject } from './object.js';
import type { ObjOptions } from './retry.js';
import { txUpdate } from './tx/modify.js';
import { checkUpdate } from './validate.js';
import { checksummerFor, wireValues } from './wire_iod.js';

export interface ObjIoOptions extends ObjOptions {
  /** `Cond` bits. */
  readonly flags?: number | undefined;
  /** In a transaction: the commit's epoch replaces 8 bytes at this offset of the first value, which must be small. */
  readonly epochAt?: number | undefined;
}

/**
 * Writes values below one dkey, atomically; returns when they are durable. `values[i]` holds the bytes of `iods[i]`
 * (ignored where `size` is 0, which punches) and stays unchanged until then. Throws DER_INVAL, DER_REC2BIG, DER_NO_PERM,
 * DER_EXIST or DER_NONEXIST (conditions), DER_NOSPACE, DER_CSUM.
 */
export async function dcObjUpdate(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  values: readonly Uint8Array[],
  options: ObjIoOptions = {},
): Promise<void> {
  const apiFlags = options.flags ?? 0;
  checkUpdate(obj, dkey, iods, values, apiFlags);
  if (options.tx) {
    await txUpdate(options.tx, obj, dkey, iods, values, options);
    return;
  }
  if (obj.erasure) {
    const epoch = await modifyInTx(obj, options, (tx) => txUpdate(tx, obj, dkey, iods, values, { ...options, tx }));
    options.inSession?.(epoch);
    return;
  }
  const { output } = await callUpdating(obj, dkey, iods, values, options);
  options.inSession?.(output.epoch);
}

/** Sends an update that was checked, of an object without erasure code. `notAfter`: the last epoch that it may get. */
export function callUpdating(
  obj: DcObject,
  dkey: Uint8Array,
  iods: readonly Iod[],
  values: readonly Uint8Array[],
  options: ObjIoOptions,
  notAfter?: Epoch,
): Promise<CallResult<ObjAnswer>> {
  const checksummer = checksummerFor(obj.cont);
  const checksumType = checksummer?.type ?? 0;
  const checksumChunk = checksummer?.chunkBytes ?? 0;
  const data: Uint8Array[] = [];
  const wire = wireValues(iods, values, checksummer, data);
  const dkeyChecksum = checksummer?.key(dkey);
  return callModifying(
    {
      obj,
      group: obj.groupOf(dkey),
      rpc: OBJ_UPDATE,
      replicas: OBJ_REPLICATED_UPDATE,
      apiFlags: options.flags ?? 0,
      data,
      options,
      notAfter,
      make: (head, participants) => ({ head, dkey, dkeyChecksum, checksumType, checksumChunk, iods: wire, participants }),
    },
    dkey,
  );
}
