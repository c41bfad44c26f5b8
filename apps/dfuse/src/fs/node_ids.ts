// The kernel's node IDs. The high bits name the part of the mount, and the low ones the inode in that part's Vfs.
import { randomInt } from 'node:crypto';

import type { ObjectId } from '@daos/common';
import { ROOT_ID, type NodeId } from '@daos/dfs/vfs';

const PART_SHIFT = 48n;

export function partOf(node: bigint): number {
  return Number(node >> PART_SHIFT);
}

export function kernelNodeOf(part: number, id: NodeId): bigint {
  return part === 0 ? BigInt(id) : (BigInt(part) << PART_SHIFT) + BigInt(id);
}

export function rootOf(part: number): bigint {
  return kernelNodeOf(part, ROOT_ID);
}

export function vfsNodeOf(node: bigint): NodeId {
  return Number(BigInt.asUintN(Number(PART_SHIFT), node));
}

/**
 * Distinguishes the nodes of a part from those that had the same IDs before it was opened. A handle of `name_to_handle_at` consists of both
 * numbers, and outlives the mount.
 */
export function newGeneration(): number {
  return randomInt(1, 2 ** 31);
}

/** `st_ino`, as DAOS numbers the files of a mounted container. */
export function inoOf(oid: ObjectId, part: number): bigint {
  const container = part === 0 ? 0n : BigInt(part + 1) << PART_SHIFT;
  return BigInt.asUintN(64, ((oid.hi & 0xffff_ffffn) | container) ^ (oid.lo << 32n));
}
