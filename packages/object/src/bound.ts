// The stored format of bounded arrays; see docs/bounds.md.
import {
  DaosError,
  GROUPS_MAX,
  GROUP_SIZE_MAX,
  IodType,
  ObjectType,
  dkeyToGroup,
  objectClassById,
  objectIdClassId,
  objectIdType,
  type ObjectClass,
} from '@daos/common';
import type { Iod, ObjectId, Uuid } from '@daos/common';

import { PRIVATE_AKEY } from './rpc.js';

/** The bound of an array without a record. */
export const FIRST_BOUND = 1n;
export const NO_BOUND = 2n ** 64n - 1n;
export const BOUND_BYTES = 8;
/** It is stored in the group of `FIRST_DKEY`. */
export const BOUND_DKEY = encodeChunk(0n);
export const FIRST_DKEY = encodeChunk(FIRST_BOUND);
export const BOUND_IOD: Iod = { akey: PRIVATE_AKEY, type: IodType.SINGLE, size: 0, recxs: [] };

const BOUND_FACTOR = 8n;
/** The bits of an ID's low word that hold the mark. They spare those of inode numbers, and two by which recoveries advance the allocator. */
const MARK_MASK = 0xffff_fcff_0000_0000n;
const MARK_BIT = 1n << 63n;
/** The mark derives from this many digits at the end of the container's UUID. */
const MARK_DIGITS = 8;

/** Makes the byte arrays with this allocated low word bounded, if it has room for the mark. */
export function withBoundMark(container: Uuid, lo: bigint): bigint {
  return (lo & MARK_MASK) === 0n ? lo | markOf(container) : lo;
}

/** A UUID that has the mark of `original`, for a copy whose arrays are to stay bounded. Its first 12 bytes are those of `uuid`. */
export function withMarkOf(original: Uuid, uuid: Uuid): Uuid {
  return uuid.slice(0, -MARK_DIGITS) + original.slice(-MARK_DIGITS);
}

/** The number and size of its groups do not depend on the pool map. */
export function hasFixedShape({ groupCount, groupSize }: ObjectClass): boolean {
  return groupCount !== GROUPS_MAX && groupSize !== GROUP_SIZE_MAX;
}

/** Whether an object keeps a bound. One that a single replica holds entirely needs none. */
export function isBounded(container: Uuid, oid: ObjectId): boolean {
  if (oid.lo < MARK_BIT || objectIdType(oid) !== ObjectType.ARRAY_BYTE || (oid.lo & MARK_MASK) !== markOf(container)) return false;
  const found = objectClassById(objectIdClassId(oid));
  return found !== undefined && hasFixedShape(found) && (found.groupCount > 1 || found.kind === 'ec');
}

/**
 * Placing a group places all groups before it. An array with more groups than this therefore exchanges the group of its first chunk
 * with group 0. Narrower ones keep DAOS's order, so that older clients can read them.
 */
export const PLAIN_GROUPS_MAX = 16;

/** The group that holds a dkey of a bounded array. */
export function boundedGroupOf(dkey: Uint8Array, groupCount: number): number {
  const first = dkeyToGroup(ObjectType.ARRAY_BYTE, FIRST_DKEY, groupCount);
  const group = BOUND_DKEY.equals(dkey) ? first : dkeyToGroup(ObjectType.ARRAY_BYTE, dkey, groupCount);
  if (groupCount <= PLAIN_GROUPS_MAX) return group;
  return group === first ? 0 : group === 0 ? first : group;
}

/** The bound that the writer of a chunk sets. */
export function boundFor(chunk: bigint, groupCount: number): bigint {
  if (chunk <= FIRST_BOUND) return FIRST_BOUND;
  for (let bound = BOUND_FACTOR; bound < groupCount; bound *= BOUND_FACTOR) if (chunk <= bound) return bound;
  return NO_BOUND;
}

/** A chunk's number as a dkey, or as the value of a record. */
export function encodeChunk(chunk: bigint): Buffer {
  const bytes = Buffer.alloc(BOUND_BYTES);
  bytes.writeBigUInt64LE(chunk);
  return bytes;
}

export function decodeChunk(bytes: Uint8Array): bigint {
  if (bytes.length !== BOUND_BYTES) throw new DaosError('INVAL', `a chunk number must be ${BOUND_BYTES} bytes, got ${bytes.length}`);
  return Buffer.from(bytes.buffer, bytes.byteOffset, BOUND_BYTES).readBigUInt64LE();
}

/** Targets read the record without its checksum, so a value that is no power of two stands for all groups. */
export function decodeBound(record: Uint8Array | undefined): bigint {
  const bound = record?.length ? decodeChunk(record) : FIRST_BOUND;
  return bound > 0n && (bound & (bound - 1n)) === 0n ? bound : NO_BOUND;
}

/** It depends on the container, so that a copy by a program that knows no bounds is an ordinary array. */
function markOf(container: Uuid): bigint {
  return ((BigInt(parseInt(container.slice(-MARK_DIGITS), 16)) << 32n) & MARK_MASK) | MARK_BIT;
}
