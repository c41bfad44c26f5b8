import { GROUPS_MAX, GROUP_SIZE_MAX, dkeyToGroup, objectClassById, objectIdClassId, objectIdType } from '@daos/common';
import type { ObjectId, Uuid } from '@daos/common';

import { FIRST_DKEY, isBounded } from './bound.js';

/** The group of which each shard holds all of an object while that is small, and knows so. Undefined when the object has none. */
export function soleGroupOf(container: Uuid, oid: ObjectId): number | undefined {
  const found = objectClassById(objectIdClassId(oid));
  if (!found || found.kind === 'ec' || found.groupCount === GROUPS_MAX || found.groupSize === GROUP_SIZE_MAX) return undefined;
  if (found.groupCount === 1) return 0;
  return isBounded(container, oid) ? dkeyToGroup(objectIdType(oid), FIRST_DKEY, found.groupCount) : undefined;
}

export const OID_BYTES = 16;

/** The object ID at an offset of a value; undefined when the value is too short. */
export function oidAt(value: Uint8Array, offset: number): ObjectId | undefined {
  if (value.length < offset + OID_BYTES) return undefined;
  const view = new DataView(value.buffer, value.byteOffset + offset, OID_BYTES);
  return { lo: view.getBigUint64(0, true), hi: view.getBigUint64(8, true) };
}
