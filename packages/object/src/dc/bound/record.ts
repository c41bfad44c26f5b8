// Operations on the record that holds an array's bound.
import { DaosError } from '@daos/common';
import { assert } from '@daos/gurt';

import { BOUND_BYTES, BOUND_DKEY, BOUND_IOD, decodeBound, decodeChunk, encodeChunk } from '../../bound.js';
import { TxOpKind } from '../../rpc.js';
import { askKeyHolders, type MemberRoute } from '../ec/members.js';
import type { DcObject } from '../object.js';
import type { ObjOptions } from '../retry.js';
import { fetchFrom } from '../shard_fetch.js';
import { operationOn, type TxOperation } from '../tx/operation.js';

export async function fetchBound(obj: DcObject, options: ObjOptions): Promise<bigint> {
  const { erasure } = obj;
  if (!erasure) return decodeBound((await fetchFrom(obj, BOUND_DKEY, [BOUND_IOD], [], options))[0]?.data);
  const seen = [{ obj, group: obj.groupOf(BOUND_DKEY), dkey: BOUND_DKEY, iods: [BOUND_IOD] }];
  const ask = (route: MemberRoute) => fetchFrom(obj, BOUND_DKEY, [BOUND_IOD], [], options, { route, seen, flags: 0 });
  // The first reply is that of a parity shard, or else of cell 0.
  return decodeBound((await askKeyHolders(obj, erasure, BOUND_DKEY, options, ask))[0]?.[0]?.data);
}

export function boundUpdate(obj: DcObject, bound: bigint): TxOperation {
  const value = encodeChunk(bound);
  assert(decodeBound(value) === bound, 'a bound is a power of two, or covers all groups');
  return { ...operationOn(TxOpKind.UPDATE, obj, BOUND_DKEY), iods: [{ ...BOUND_IOD, size: BOUND_BYTES }], values: [value] };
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
