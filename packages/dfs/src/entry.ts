import type { DaosObject, FetchIod, FetchedValue, Lease, Transaction, Tx, UpdateIod } from '@daos/client';
import { DaosError, type Epoch, type ObjectId } from '@daos/common';

import {
  AKEY_INODE,
  AKEY_SYMLINK,
  INODE_BYTES_MAX,
  OID_BYTES,
  InodeOffset,
  S_IFLNK,
  S_IFMT,
  XATTR_PREFIX,
  decodeInode,
  decodeOid,
  encodeInode,
  encodeOid,
  splitTime,
  type Inode,
} from './layout.js';

/** Entries of one folder: each is a dkey of the folder's object, named by the child. What is given a transaction is part of it. */

export const INODE_IOD: FetchIod = { akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: [{ idx: 0n, nr: BigInt(INODE_BYTES_MAX) }] };
const OID_RECXS = [{ idx: BigInt(InodeOffset.OID), nr: BigInt(OID_BYTES) }] as const;
/** Only which object it is: changes of mode, owner and times do not touch it. */
const OID_IOD: FetchIod = { akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: OID_RECXS };

/** With the target of a symlink. */
export const ENTRY_IODS: readonly FetchIod[] = [INODE_IOD, { akey: AKEY_SYMLINK, type: 'single' }];

/** What was found of an inode; undefined: nothing. */
export function inodeOf(value: FetchedValue | undefined): Inode | undefined {
  const last = value?.present.at(-1);
  return last && value && decodeInode(value.data.subarray(0, Number(last.idx + last.nr)));
}

/** The inode of an entry, undefined when there is none. */
export async function entryFetch(folder: DaosObject, name: Buffer, tx?: Tx): Promise<Inode | undefined> {
  const [value] = await folder.fetch(tx, name, [INODE_IOD]);
  return inodeOf(value);
}

/** The object that an entry names, undefined when there is none. */
export async function entryFetchOid(folder: DaosObject, name: Buffer, tx?: Tx): Promise<ObjectId | undefined> {
  const [value] = await folder.fetch(tx, name, [OID_IOD]);
  return value === undefined || value.present.length === 0 ? undefined : decodeOid(value.data);
}

/** The inode and, in the same round trip, a symlink's target. */
export async function entryFetchWithTarget(folder: DaosObject, name: Buffer, tx?: Tx): Promise<FoundEntry | undefined> {
  const [value, link] = await folder.fetch(tx, name, ENTRY_IODS);
  return entryOf(value, link);
}

/** Decodes what was fetched with `ENTRY_IODS`. DER_IO for a damaged entry. */
export function entryOf(value: FetchedValue | undefined, link: FetchedValue | undefined): FoundEntry | undefined {
  const inode = inodeOf(value);
  if (!inode) return undefined;
  if ((inode.mode & S_IFMT) !== S_IFLNK) return { inode, target: undefined };
  if (link === undefined || link.size === 0 || link.size !== inode.valueLength) {
    throw new DaosError('IO', 'the length of the stored symlink target does not match its inode');
  }
  return { inode, target: Buffer.from(link.data) };
}

/** Lets the transaction fail unless the entry names this object when it commits; undefined: unless there is no entry. No round trip. */
export function entryExpect(tx: Transaction, folder: DaosObject, name: Buffer, oid: ObjectId | undefined): void {
  tx.expect(folder, name, naming(oid));
}

/** A lease on the entry's naming this object. */
export function entryLease(folder: DaosObject, name: Buffer, oid: ObjectId): Lease {
  return folder.lease(name, naming(oid));
}

/** What a new entry can inherit from its directory. */
export type ModeAndGroup = Pick<Inode, 'mode' | 'gid'>;

/** A lease on the entry's naming this object and having this mode and group. */
export function entryGroupLease(folder: DaosObject, name: Buffer, oid: ObjectId, { mode, gid }: ModeAndGroup): Lease {
  const fields = [...changedFields({ mode }), { offset: InodeOffset.OID, bytes: encodeOid(oid) }, ...changedFields({ gid })];
  return folder.lease(name, [iodOfFields(fields)]);
}

/** The fields that identify a directory, decide who may use it, and that its new entries inherit. */
export function iodOfAccess({ mode, oid, chunkSize, objectClass, uid, gid }: Inode): UpdateIod {
  const id = { offset: InodeOffset.OID, bytes: encodeOid(oid) };
  return iodOfFields([...changedFields({ mode }), id, ...changedFields({ chunkSize, objectClass, uid, gid })]);
}

function naming(oid: ObjectId | undefined): UpdateIod[] {
  return [{ akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: OID_RECXS, value: oid ? encodeOid(oid) : null }];
}

/** Writes a whole entry where there is none in this transaction. */
export function entryWrite(tx: Tx | undefined, folder: DaosObject, name: Buffer, entry: WholeEntry): Promise<void> {
  return folder.update(tx, name, iodsOf(entry, entry.xattrs));
}

/** Writes an entry where there is none, while leases hold: see `DaosObject.insert`. */
export function entryInsert(folder: DaosObject, name: Buffer, entry: FoundEntry, leases: readonly Lease[]): Promise<Epoch | undefined> {
  return folder.insert(name, iodsOf(entry, []), leases);
}

export function iodsOf({ inode, target }: FoundEntry, xattrs: readonly StoredXattr[]): UpdateIod[] {
  const value = encodeInode(inode);
  const iods: UpdateIod[] = [{ akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: [{ idx: 0n, nr: BigInt(value.length) }], value }];
  if (target) iods.push({ akey: AKEY_SYMLINK, type: 'single', value: target });
  for (const { akey, value } of xattrs) iods.push({ akey, type: 'single', value });
  return iods;
}

/** Removes an entry with its xattrs. */
export async function entryRemove(tx: Tx, folder: DaosObject, name: Buffer): Promise<void> {
  await folder.punchDkey(tx, name);
}

/** Fields of an inode that can change in place. */
export interface InodeChange {
  readonly mode?: number;
  readonly mtimeNs?: bigint;
  readonly ctimeNs?: bigint;
  readonly chunkSize?: number;
  readonly objectClass?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly objectHlc?: bigint;
  /** Only with the POSIX extension, as are those that follow. */
  readonly atimeNs?: bigint;
  readonly linkCount?: number;
}

/** Writes changed fields of an entry's inode, and other values beside them. */
export async function entryChange(
  tx: Tx | undefined,
  folder: DaosObject,
  name: Buffer,
  change: InodeChange,
  others: readonly UpdateIod[] = [],
): Promise<void> {
  const fields = changedFields(change);
  const iods = fields.length === 0 ? others : [iodOfFields(fields), ...others];
  if (iods.length > 0) await folder.update(tx, name, iods);
}

/** The update of some fields, and where `objectHlc` is in its value. */
export function iodOfChange(change: InodeChange): { readonly iod: UpdateIod; readonly hlcAt: number } {
  const fields = changedFields(change);
  const hlcAt = fields.reduce((bytes, field) => bytes + (field.offset < InodeOffset.HLC ? field.bytes.length : 0), 0);
  return { iod: iodOfFields(fields), hlcAt };
}

function iodOfFields(fields: readonly { offset: number; bytes: Buffer }[]): UpdateIod {
  return {
    akey: AKEY_INODE,
    type: 'array',
    recordSize: 1,
    recxs: fields.map(({ offset, bytes }) => ({ idx: BigInt(offset), nr: BigInt(bytes.length) })),
    value: Buffer.concat(fields.map(({ bytes }) => bytes)),
  };
}

function changedFields(change: InodeChange): { offset: number; bytes: Buffer }[] {
  const fields: { offset: number; bytes: Buffer }[] = [];
  const add32 = (offset: number, value: number | undefined) => {
    if (value === undefined) return;
    const bytes = Buffer.alloc(4);
    bytes.writeUInt32LE(value);
    fields.push({ offset, bytes });
  };
  const add64 = (offset: number, value: bigint | undefined) => {
    if (value === undefined) return;
    const bytes = Buffer.alloc(8);
    bytes.writeBigUInt64LE(BigInt.asUintN(64, value));
    fields.push({ offset, bytes });
  };
  const mtime = change.mtimeNs === undefined ? undefined : splitTime(change.mtimeNs);
  const ctime = change.ctimeNs === undefined ? undefined : splitTime(change.ctimeNs);
  add32(InodeOffset.MODE, change.mode);
  add64(InodeOffset.MTIME, mtime?.sec);
  add64(InodeOffset.CTIME, ctime?.sec);
  add64(InodeOffset.CHUNK, change.chunkSize === undefined ? undefined : BigInt(change.chunkSize));
  add32(InodeOffset.CLASS, change.objectClass);
  add64(InodeOffset.MTIME_NSEC, mtime?.nsec);
  add64(InodeOffset.CTIME_NSEC, ctime?.nsec);
  add32(InodeOffset.UID, change.uid);
  add32(InodeOffset.GID, change.gid);
  add64(InodeOffset.HLC, change.objectHlc);
  const atime = change.atimeNs === undefined ? undefined : splitTime(change.atimeNs);
  add64(InodeOffset.ATIME, atime?.sec);
  add32(InodeOffset.ATIME_NSEC, atime && Number(atime.nsec));
  add32(InodeOffset.LINKS, change.linkCount);
  return fields;
}

/** An entry as it is read on the way: the inode and, of a symlink, its target. */
export interface FoundEntry {
  readonly inode: Inode;
  readonly target: Buffer | undefined;
  /** The names of this file share its inode, and hold this id in place of the object's. */
  readonly sharedId?: ObjectId;
}

/** An extended attribute as it is stored: the akey has the prefix. */
export interface StoredXattr {
  readonly akey: Buffer;
  readonly value: Buffer;
}

/** All that an entry holds: what a rename carries along. */
export interface WholeEntry extends FoundEntry {
  readonly xattrs: readonly StoredXattr[];
}

/** Everything below an entry, undefined when there is none. */
export async function entryFetchWhole(folder: DaosObject, name: Buffer, tx: Tx): Promise<WholeEntry | undefined> {
  const [entry, xattrs] = await Promise.all([entryFetchWithTarget(folder, name, tx), entryFetchXattrs(folder, name, tx)]);
  return entry && { xattrs, ...entry };
}

/** All extended attributes of an entry. One round trip where there are none, else two. */
export async function entryFetchXattrs(folder: DaosObject, name: Buffer, tx?: Tx): Promise<StoredXattr[]> {
  const akeys: Buffer[] = [];
  for await (const akey of folder.akeys(name, tx)) {
    const bytes = Buffer.from(akey);
    if (bytes.subarray(0, XATTR_PREFIX.length).equals(XATTR_PREFIX)) akeys.push(bytes);
  }
  if (akeys.length === 0) return [];
  const values = await folder.fetch(
    tx,
    name,
    akeys.map((akey) => ({ akey, type: 'single' as const })),
  );
  return akeys.map((akey, i) => ({ akey, value: Buffer.from(values[i]?.data ?? []) }));
}
