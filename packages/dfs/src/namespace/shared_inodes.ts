import type { DaosObject } from '@daos/client';
import { objectIdEquals, type ObjectId } from '@daos/common';

import { NO_XATTRS, type FoundEntry, type WholeEntry } from '../entry.js';
import type { EntryPlace } from '../handles/handle.js';
import { ROOT_NAME, S_IFMT, S_IFSHARED, encodeOid, type Inode } from '../layout.js';

/**
 * Inodes of files that have, or had, several names. Such a file's inode stands beside the root's, in the superblock's object, and each of
 * its names holds an id that leads there. So a name that goes takes nothing along, and what changes is seen under all names.
 */

/** Hard links that one file can have. */
export const LINKS_MAX = 0xffff_ffff;
/** In place of the type of an object id: no object has it. */
const SHARED_TYPE = 0xfen;
const TYPE_SHIFT = 56n;
const NAME_PREFIX = 'i:';

/** What the names of a file hold once it has had more than one. */
export function sharedIdOf({ hi, lo }: ObjectId): ObjectId {
  return { hi: BigInt.asUintN(Number(TYPE_SHIFT), hi) | (SHARED_TYPE << TYPE_SHIFT), lo };
}

/** Where the inode stands that names with this id share. */
export function sharedName(id: ObjectId): Buffer {
  return Buffer.from(NAME_PREFIX + encodeOid(id).toString('hex'));
}

/** Whether a dkey of the superblock's object holds an inode. The others hold its settings, sessions, locks and uploads. */
export function isInodeKey(dkey: Uint8Array): boolean {
  return ROOT_NAME.equals(dkey) || Buffer.from(dkey).toString('latin1').startsWith(NAME_PREFIX);
}

/** An entry that leads to the shared inode with this ID. */
export function referenceTo(oid: ObjectId): WholeEntry {
  const now = BigInt(Date.now()) * 1_000_000n;
  const inode = { mode: S_IFSHARED, oid, mtimeNs: now, ctimeNs: now, chunkSize: 0, objectClass: 0, uid: 0, gid: 0, valueLength: 0 };
  return { inode: { ...inode, objectHlc: 0n }, target: undefined, xattrs: NO_XATTRS };
}

/** True for an entry that only leads to a shared inode. */
export function isReference({ mode }: Pick<Inode, 'mode'>): boolean {
  return (mode & S_IFMT) === S_IFSHARED;
}

/** True for an id that a name holds in place of an object's. */
export function isSharedId({ hi }: ObjectId): boolean {
  return hi >> TYPE_SHIFT === SHARED_TYPE;
}

/** True when a name that holds an id is one of the names of an object. */
export function leadsTo(held: ObjectId, oid: ObjectId): boolean {
  return objectIdEquals(held, isSharedId(held) ? sharedIdOf(oid) : oid);
}

/** Where the inode of an entry stands that was found at a place. */
export function placeOf(
  { shared }: { readonly shared: DaosObject },
  place: EntryPlace,
  { sharedId }: Pick<FoundEntry, 'sharedId'>,
): EntryPlace {
  return sharedId ? { folder: shared, name: sharedName(sharedId), path: place.path } : place;
}
