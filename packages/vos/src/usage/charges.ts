import { GROUP_SIZE_MAX, objectClassById, objectIdClassId, type ObjectId } from '@daos/common';

/** What a dkey or akey is charged beyond its own bytes: about its row in the index. */
export const USAGE_PER_KEY_BYTES = 128;
/** What a stored version or extent is charged beyond its data. The charge of an akey includes one of these. */
export const USAGE_PER_RECORD_BYTES = 64;

export interface Tally {
  /** Of the keys and values that no punch or newer version hides. Undecided transactions count as committed. */
  usedBytes: number;
  /** Of all keys and versions in the index. */
  storedBytes: number;
}

export function keyCharge(key: Uint8Array): number {
  return USAGE_PER_KEY_BYTES + key.length;
}

export function recordCharge({ dataBytes }: { readonly dataBytes: number }): number {
  return USAGE_PER_RECORD_BYTES + dataBytes;
}

export function addTo(tally: Tally, usedBytes: number, storedBytes: number): void {
  tally.usedBytes += usedBytes;
  tally.storedBytes += storedBytes;
}

/** The part of an object's bytes that one shard is charged, so that replicas and parity add nothing to the sum over all shards. */
export function usageShareOf(oid: ObjectId): number {
  const found = objectClassById(objectIdClassId(oid));
  if (!found || found.groupSize === GROUP_SIZE_MAX) return 1;
  return (found.kind === 'ec' ? found.dataCells : 1) / found.groupSize;
}
