import type { DaosObject, FetchIod, FetchedValue, Lease, SmallArray, Transaction, Tx, UpdateIod } from '@daos/client';
import type { Epoch, ObjectId } from '@daos/common';
import { decodeByteText, encodeByteText } from '@daos/gurt';

import {
  AKEY_INODE,
  AKEY_SYMLINK,
  INODE_BYTES_MAX,
  OID_BYTES,
  InodeOffset,
  XATTR_PREFIX,
  decodeInode,
  decodeOid,
  encodeInode,
  encodeOid,
  littleEndian,
  splitTime,
  type Inode,
} from './layout.js';
import { DEFAULT_ACL } from './rules/acl.js';
import type { Parent } from './rules/new_entry.js';

/** Entries of one folder: each is a dkey of the folder's object, named by the child. What is given a transaction is part of it. */

export const INODE_IOD: FetchIod = { akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: [{ idx: 0n, nr: BigInt(INODE_BYTES_MAX) }] };
const OID_RECXS = [{ idx: BigInt(InodeOffset.OID), nr: BigInt(OID_BYTES) }] as const;
/** Only which object it is: changes of mode, owner and times do not touch it. */
const OID_IOD: FetchIod = { akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: OID_RECXS };

/** What was found of an inode; undefined: nothing. */
export function inodeOf(value: FetchedValue | undefined): Inode | undefined {
  const last = value?.present.at(-1);
  return last && value && decodeInode(value.data, Number(last.idx + last.nr));
}

/** As `entryFetchOid` for each name, with one RPC per redundancy group. */
export async function entryFetchOids(folder: DaosObject, names: readonly Buffer[], tx?: Tx): Promise<(ObjectId | undefined)[]> {
  if (names.length === 1) return [await entryFetchOid(folder, names[0] as Buffer, tx)];
  return (await folder.fetchMany(names, [OID_IOD], { tx })).map(([value]) => (value?.present.length ? decodeOid(value.data) : undefined));
}

/** The object that an entry names, undefined when there is none. */
export async function entryFetchOid(folder: DaosObject, name: Buffer, tx?: Tx): Promise<ObjectId | undefined> {
  const [value] = await folder.fetch(tx, name, [OID_IOD]);
  return value === undefined || value.present.length === 0 ? undefined : decodeOid(value.data);
}

/** Lets the transaction fail unless the entry names this object when it commits; undefined: unless there is no entry. No round trip. */
export function entryExpect(tx: Transaction, folder: DaosObject, name: Buffer, oid: ObjectId | undefined): void {
  tx.expect(folder, name, naming(oid));
}

/** A lease on the entry's naming this object. */
export function entryLease(folder: DaosObject, name: Buffer, oid: ObjectId): Lease {
  return folder.lease(name, naming(oid));
}

/** A lease on the entry's naming this directory, and on the mode, group and default ACL that new entries inherit from it. */
export function entryParentLease(folder: DaosObject, name: Buffer, oid: ObjectId, { inode: { mode, gid }, defaultAcl }: Parent): Lease {
  const fields = [...changedFields({ mode }), { offset: InodeOffset.OID, bytes: encodeOid(oid) }, ...changedFields({ gid })];
  return folder.lease(name, [iodOfFields(fields), { akey: xattrKey(DEFAULT_ACL), type: 'single', value: defaultAcl ?? null }]);
}

/** The fields that identify a directory, decide who may use it, and that its new entries inherit. */
export function iodOfAccess({ mode, oid, chunkSize, objectClass, uid, gid }: Inode): UpdateIod {
  const id = { offset: InodeOffset.OID, bytes: encodeOid(oid) };
  return iodOfFields([...changedFields({ mode }), id, ...changedFields({ chunkSize, objectClass, uid, gid })]);
}

function naming(oid: ObjectId | undefined): UpdateIod[] {
  return [{ akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: OID_RECXS, value: oid ? encodeOid(oid) : null }];
}

/** Where the target writes the commit's epoch: at an offset of an extended attribute, or without one of the inode. */
export interface EpochPlace {
  readonly offset: number;
  readonly xattr?: string;
}

/** Writes a whole entry where there is none in this transaction. */
export async function entryWrite(
  tx: Tx | undefined,
  folder: DaosObject,
  name: Buffer,
  entry: WholeEntry,
  epoch?: EpochPlace,
): Promise<void> {
  const iods = iodsOf(entry);
  if (!epoch) return folder.update(tx, name, iods);
  // The offset refers to the first value.
  const akey = epoch.xattr === undefined ? AKEY_INODE : xattrKey(epoch.xattr);
  iods.sort((a, b) => Number(akey.equals(b.akey as Buffer)) - Number(akey.equals(a.akey as Buffer)));
  return folder.update(tx, name, iods, { epochAt: epoch.offset });
}

/** Writes an entry where there is none, while leases hold: see `DaosObject.insert`. */
export async function entryInsert(
  folder: DaosObject,
  name: Buffer,
  entry: WholeEntry,
  leases: readonly Lease[],
): Promise<Epoch | undefined> {
  return folder.insert(name, iodsOf(entry), leases);
}

function iodsOf({ inode, target, xattrs }: WholeEntry): UpdateIod[] {
  const value = encodeInode(inode);
  const iods: UpdateIod[] = [{ akey: AKEY_INODE, type: 'array', recordSize: 1, recxs: [{ idx: 0n, nr: BigInt(value.length) }], value }];
  if (target) iods.push({ akey: AKEY_SYMLINK, type: 'single', value: target });
  for (const [key, stored] of xattrs) iods.push({ akey: xattrKey(key), type: 'single', value: stored });
  return iods;
}

export function xattrKey(name: string): Buffer {
  return Buffer.concat([XATTR_PREFIX, encodeByteText(name)]);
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

/** As `objectHlc` of an inode or a change in a transaction: the epoch of its commit. */
export const COMMIT_EPOCH = -1n;

/** Writes changed fields of an entry's inode, and extended attributes. One without a value is removed. */
export async function entryChange(
  tx: Tx | undefined,
  folder: DaosObject,
  name: Buffer,
  change: InodeChange,
  xattrs: Iterable<readonly [string, Uint8Array | undefined]> = [],
): Promise<void> {
  const fields = changedFields(change);
  const iods = fields.length === 0 ? [] : [iodOfFields(fields)];
  for (const [key, value] of xattrs) {
    if (value) iods.push({ akey: xattrKey(key), type: 'single', value });
    else await folder.punchAkeys(tx, name, [xattrKey(key)]);
  }
  const epochAt = fields.reduce((bytes, field) => bytes + (field.offset < InodeOffset.HLC ? field.bytes.length : 0), 0);
  if (iods.length > 0) await folder.update(tx, name, iods, change.objectHlc === COMMIT_EPOCH ? { epochAt } : {});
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
  const [mtime, ctime, atime] = [change.mtimeNs, change.ctimeNs, change.atimeNs].map((ns) => (ns === undefined ? ns : splitTime(ns)));
  const fields = [
    [InodeOffset.MODE, 4, change.mode],
    [InodeOffset.MTIME, 8, mtime?.sec],
    [InodeOffset.CTIME, 8, ctime?.sec],
    [InodeOffset.CHUNK, 8, change.chunkSize],
    [InodeOffset.CLASS, 4, change.objectClass],
    [InodeOffset.MTIME_NSEC, 8, mtime?.nsec],
    [InodeOffset.CTIME_NSEC, 8, ctime?.nsec],
    [InodeOffset.UID, 4, change.uid],
    [InodeOffset.GID, 4, change.gid],
    [InodeOffset.HLC, 8, change.objectHlc],
    [InodeOffset.ATIME, 8, atime?.sec],
    [InodeOffset.ATIME_NSEC, 4, atime?.nsec],
    [InodeOffset.LINKS, 4, change.linkCount],
  ] as const;
  return fields.flatMap(([offset, length, value]) => (value === undefined ? [] : { offset, bytes: littleEndian(value, length) }));
}

/** A change without the fields that are undefined. */
export function givenFields(fields: { readonly [Name in keyof InodeChange]?: InodeChange[Name] | undefined }): InodeChange {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** An entry as it is read on the way: the inode and, of a symlink, its target. */
export interface FoundEntry {
  readonly inode: Inode;
  readonly target: Buffer | undefined;
  /** The names of this file share its inode, and hold this id in place of the object's. */
  readonly sharedId?: ObjectId;
  /** The data of a small file, where it was read with the entry. */
  readonly small?: SmallArray | undefined;
}

/** Extended attributes by name, in byte text. */
export type Xattrs = ReadonlyMap<string, Buffer>;
export const NO_XATTRS: Xattrs = new Map();

/** All that an entry holds: what a rename carries along. */
export interface WholeEntry extends FoundEntry {
  readonly xattrs: Xattrs;
}

export async function entryXattrNames(folder: DaosObject, name: Buffer, tx?: Tx): Promise<string[]> {
  const names: string[] = [];
  for await (const akey of folder.akeys(name, tx)) {
    if (XATTR_PREFIX.equals(akey.subarray(0, XATTR_PREFIX.length))) names.push(decodeByteText(akey.subarray(XATTR_PREFIX.length)));
  }
  return names;
}

/** All extended attributes of an entry. One round trip where there are none, else two. */
export async function entryFetchXattrs(folder: DaosObject, name: Buffer, tx?: Tx): Promise<Xattrs> {
  const names = await entryXattrNames(folder, name, tx);
  const iods = names.map((key) => ({ akey: xattrKey(key), type: 'single' as const }));
  const values = iods.length === 0 ? [] : await folder.fetch(tx, name, iods);
  return new Map(names.map((key, i) => [key, Buffer.from(values[i]?.data ?? [])]));
}

/** Undefined for an attribute that is absent or empty. */
export async function entryFetchXattr(folder: DaosObject, name: Buffer, xattr: string, tx?: Tx): Promise<Buffer | undefined> {
  const [value] = await folder.fetch(tx, name, [{ akey: xattrKey(xattr), type: 'single' }]);
  return value?.size ? Buffer.from(value.data) : undefined;
}
