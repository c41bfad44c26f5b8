import { ObjectType, dkeyToEcStart, objectClassById, objectIdClassId, type ObjectId, type Uuid } from '@daos/common';

import { FIRST_DKEY, boundedGroupOf, hasFixedShape, isBounded } from './bound.js';

/** The group that holds all of an object while that is small. */
export interface SoleGroup {
  readonly group: number;
  /** Those that hold all of it each, and know so: the replicas, or the parity shards with their copies. */
  readonly shards: readonly number[];
}

/** Undefined when the object has none. */
export function soleGroupOf(container: Uuid, oid: ObjectId): SoleGroup | undefined {
  const found = objectClassById(objectIdClassId(oid));
  if (!found || !hasFixedShape(found)) return undefined;
  const { kind, groupCount, groupSize, dataCells, parityCells } = found;
  if ((groupCount > 1 || kind === 'ec') && !isBounded(container, oid)) return undefined;
  const group = boundedGroupOf(FIRST_DKEY, groupCount);
  const [start, count] =
    kind === 'ec' ? [dkeyToEcStart(ObjectType.ARRAY_BYTE, FIRST_DKEY, groupSize) + dataCells, parityCells] : [0, groupSize];
  const shards: number[] = [];
  for (let i = 0; i < count; i++) shards.push(group * groupSize + ((start + i) % groupSize));
  return { group, shards };
}

export const OID_BYTES = 16;

/** The object ID at an offset of a value; undefined when the value is too short. */
export function oidAt(value: Uint8Array, offset: number): ObjectId | undefined {
  if (value.length < offset + OID_BYTES) return undefined;
  const view = new DataView(value.buffer, value.byteOffset + offset, OID_BYTES);
  return { lo: view.getBigUint64(0, true), hi: view.getBigUint64(8, true) };
}
