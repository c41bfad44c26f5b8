import { IodType, type Iod } from '@daos/common';
import type { DcCont } from '@daos/container/dc';

import { checksummerOf } from '../../checksum.js';
import { valueChecksumCount } from '../../chunks.js';
import { TxOpKind, type ObjCpdIn } from '../../rpc.js';
import type { DcObject } from '../object.js';
import { exactValue, exactValues, wireIods } from '../wire_iod.js';

/** One operation of a transaction: a modification that it makes, or something that it has read. */
export interface TxOperation {
  readonly kind: TxOpKind;
  readonly obj: DcObject;
  /** Groups of the object that it concerns. */
  readonly groups: readonly number[];
  readonly dkey?: Uint8Array | undefined;
  readonly iods: readonly Iod[];
  /** Of UPDATE and EXPECT, one per descriptor. */
  readonly values: readonly Uint8Array[];
  /** UPDATE: where in the first value the target writes the commit's epoch. */
  readonly epochAt?: number | undefined;
  /** READ: only whether the key or object exists. */
  readonly isExistence?: boolean;
  /** PUNCH_OBJECT of a bounded array: it probably has only its first chunk. */
  readonly isLikelySmall?: boolean;
  /** Of an object with erasure code: which members of its groups do this; all, unless given. */
  readonly members?: readonly number[];
}

/** An operation as it travels, but for who does it. */
export type EncodedOperation = Omit<ObjCpdIn['ops'][number], 'places'>;

const NO_KEY = new Uint8Array(0);
const NO_VALUES: readonly Uint8Array[] = [];
/** What an operation, a descriptor, an extent and the place of a shard take in a message at most, beside keys and checksums. */
export const OPERATION_BYTES = 64;
export const IOD_BYTES = 64;
export const RECX_BYTES = 18;
export const PLACE_BYTES = 10;
const CHECKSUM_BYTES = 64;

/** Whether an operation only looks: it can fail because others have changed something, and changes nothing itself. */
export function isReading({ kind }: TxOperation): boolean {
  return kind === TxOpKind.READ || kind === TxOpKind.EXPECT;
}

/** An operation on keys that changes or reads no value. */
export function operationOn(kind: TxOpKind, obj: DcObject, dkey: Uint8Array, akeys?: readonly Uint8Array[]): TxOperation {
  const iods = akeys?.map((akey) => ({ akey, type: IodType.NONE, size: 0, recxs: [] })) ?? [];
  return { kind, obj, groups: [obj.groupOf(dkey)], dkey, iods, values: NO_VALUES };
}

/** Makes the message of operations; appends the bytes of their values to `data`. */
export function encodeOperations(cont: DcCont, operations: readonly TxOperation[], data: Uint8Array[]): EncodedOperation[] {
  const checksummer = checksummerOf(cont);
  return operations.map(({ kind, obj, dkey, iods, values, isExistence = false, epochAt }) => {
    const hasValues = kind === TxOpKind.UPDATE || kind === TxOpKind.EXPECT;
    const exact = hasValues ? exactValues(iods, values) : NO_VALUES;
    const wire = wireIods(iods, hasValues ? checksummer : undefined, exact);
    let dataBytes = 0;
    for (const value of exact) {
      if (value.length > 0) data.push(value);
      dataBytes += value.length;
    }
    const dkeyChecksum = hasValues && dkey ? checksummer?.key(dkey) : undefined;
    if (epochAt !== undefined) wire.push({ akey: NO_KEY, type: IodType.NONE, size: epochAt, recxs: [], flags: 0 });
    return {
      kind: epochAt === undefined ? kind : TxOpKind.STAMPED_UPDATE,
      oid: obj.oid,
      dkey,
      dkeyChecksum,
      iods: wire,
      isExistence,
      dataBytes,
    };
  });
}

/** Bytes of the values of an operation. */
export function dataBytesOf({ iods, values }: Pick<TxOperation, 'iods' | 'values'>): number {
  let bytes = 0;
  for (let i = 0; i < values.length; i++) bytes += exactValue(iods[i] as Iod, values[i] as Uint8Array).length;
  return bytes;
}

/** What an operation takes of a message at most, beside its values. */
export function bodyBytesOf({ obj, groups, dkey, iods, values }: TxOperation): number {
  const { checksum } = obj.cont;
  let bytes = OPERATION_BYTES + (dkey?.length ?? 0) + groups.length * obj.groupWidth * PLACE_BYTES;
  for (const iod of iods) {
    bytes += IOD_BYTES + iod.akey.length + iod.recxs.length * RECX_BYTES;
    if (checksum && values.length > 0) bytes += CHECKSUM_BYTES * (1 + valueChecksumCount(checksum.chunkBytes, iod));
  }
  return bytes;
}
