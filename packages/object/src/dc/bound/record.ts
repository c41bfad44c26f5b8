// Operations on the record that holds an array's bound.
import { DaosError } from '@daos/common';

import { BOUND_BYTES, BOUND_DKEY, BOUND_IOD, decodeBound, decodeChunk, encodeChunk } from '../../bound.js';
import { TxOpKind } from '../../rpc.js';
import { dcObjFetch } from '../fetch.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { operationOn, type TxOperation } from '../tx/operation.js';

export async function fetchBound(obj: DcObject, options: ObjOptions): Promise<bigint> {
  const [found] = await dcObjFetch(obj, BOUND_DKEY, [BOUND_IOD], [], options);
  return decodeBound(found?.data);
}

export function boundUpdate(obj: DcObject, bound: bigint): TxOperation {
  return { ...operationOn(TxOpKind.UPDATE, obj, BOUND_DKEY), iods: [{ ...BOUND_IOD, size: BOUND_BYTES }], values: [encodeChunk(bound)] };
}

/** Fails the commit with DER_TX_RESTART if the array has a record. */
export function firstBoundExpectation(obj: DcObject): TxOperation {
  return { ...operationOn(TxOpKind.EXPECT, obj, BOUND_DKEY), iods: [BOUND_IOD], values: [new Uint8Array(0)] };
}

/** The number of a chunk that a caller modifies. DER_INVAL for the dkey of the record. */
export function modifiedChunk(obj: DcObject, dkey: Uint8Array): bigint {
  const chunk = decodeChunk(dkey);
  if (chunk === 0n) throw new DaosError('INVAL', `dkey 0 of ${obj.subject} is reserved: the chunks of a file begin at dkey 1`);
  return chunk;
}
