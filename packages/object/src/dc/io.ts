import type { Checksummer, Epoch, Iod } from '@daos/common';

import { checksummerOf } from '../checksum.js';
import { OBJ_REPLICATED_UPDATE, OBJ_UPDATE, type ObjHead, type ObjIod, type ObjUpdateIn } from '../rpc.js';
import { modifyInTx } from './ec/modify.js';
import { callModifying, type Modification } from './modify.js';
import type { DcObject } from './object.js';
import type { ObjOptions } from './retry.js';
import { txUpdate } from './tx/modify.js';
import { checkUpdate } from './validate.js';
import { exactValues, wireIods } from './wire_iod.js';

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
  checkUpdate(obj, dkey, iods, values, options.flags ?? 0);
  if (options.tx) return txUpdate(options.tx, obj, dkey, iods, values, options);
  const epoch = obj.erasure
    ? await modifyInTx(obj, dkey, options, (tx) => txUpdate(tx, obj, dkey, iods, values, { ...options, tx }))
    : await callModifying(new Update(obj, dkey, iods, values, options), dkey);
  options.inSession?.(epoch);
}

/** An update that was checked, of an object without erasure code. */
export class Update implements Modification<ObjUpdateIn> {
  readonly rpc = OBJ_UPDATE;
  readonly replicas = OBJ_REPLICATED_UPDATE;
  readonly group: number;
  readonly apiFlags: number;
  readonly data: readonly Uint8Array[];
  private readonly checksummer: Checksummer | undefined;
  private readonly dkeyChecksum: Uint8Array | undefined;
  private readonly iods: readonly ObjIod[];

  constructor(
    readonly obj: DcObject,
    private readonly dkey: Uint8Array,
    iods: readonly Iod[],
    values: readonly Uint8Array[],
    readonly options: ObjIoOptions,
    readonly notAfter?: Epoch,
  ) {
    this.group = obj.groupOf(dkey);
    this.apiFlags = options.flags ?? 0;
    this.data = exactValues(iods, values);
    this.checksummer = checksummerOf(obj.cont);
    this.dkeyChecksum = this.checksummer?.key(dkey);
    this.iods = wireIods(iods, this.checksummer, this.data);
  }

  make(head: ObjHead, participants: readonly number[]): ObjUpdateIn & { readonly participants: readonly number[] } {
    const { dkey, dkeyChecksum, checksummer, iods } = this;
    return {
      head,
      dkey,
      dkeyChecksum,
      checksumType: checksummer?.type ?? 0,
      checksumChunk: checksummer?.chunkBytes ?? 0,
      iods,
      participants,
    };
  }
}
