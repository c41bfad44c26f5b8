import type { ArrayLink, DaosObject, SmallArray, Tx, UpdateIod } from '@daos/client';

import { iodOfAccess, xattrKey } from '../entry.js';
import type { FileSystem } from '../file_system.js';
import { AKEY_VERSIONING, ROOT_NAME, isDirectory, isFile, type Inode } from '../layout.js';
import { LINK_XATTR } from '../links/container_link.js';
import { Fields, intact, lookUp, type Entry as NamedEntry } from '../namespace/lookup.js';
import { sharedName } from '../namespace/shared_inodes.js';
import { ACCESS_ACL, DEFAULT_ACL } from '../rules/acl.js';
import type { KeyPath } from './key.js';

/** The extended attributes that are read with an entry. */
export const Xattr = {
  annotation: 'user.daos.annotation',
  acl: ACCESS_ACL,
  link: LINK_XATTR,
  mark: 'user.daos.mark',
  defaultAcl: DEFAULT_ACL,
} as const;

const FIELDS = new Fields(Object.values(Xattr), false);
const ROOT_FIELDS = new Fields(FIELDS.xattrs, false, AKEY_VERSIONING);
/** The other attributes belong to directories. */
export const FILE_FIELDS = new Fields([Xattr.annotation, Xattr.acl], false);

export interface Entry extends Readonly<Record<keyof typeof Xattr, Buffer | undefined>> {
  readonly inode: Inode;
  readonly named: NamedEntry;
  /** Where the inode and its extended attributes are stored. */
  readonly holder: DaosObject;
  readonly dkey: Buffer;
  /** The data of a small file, where it was read with the entry. */
  readonly small: SmallArray | undefined;
}

/** Symbolic links, special files and container links have no key, and are never followed. */
export function kindOf({ inode, link }: Entry): 'file' | 'directory' | 'other' {
  return isFile(inode) ? 'file' : isDirectory(inode) && !link ? 'directory' : 'other';
}

/** Whether the entry has the type of the key. */
export function isKeyOf(path: KeyPath, entry: Entry | undefined): entry is Entry {
  return entry !== undefined && kindOf(entry) === (path.isDirectory ? 'directory' : 'file');
}

export async function fetchEntries(
  { shared }: FileSystem,
  directory: DaosObject,
  names: readonly Buffer[],
  tx: Tx | undefined,
  fields = FIELDS,
  link?: ArrayLink,
): Promise<(Entry | undefined)[]> {
  return (await lookUp(directory, names, fields, { tx, shared, link })).map(intact).map((named) => named && entryOf(named, shared));
}

export async function fetchEntry(fs: FileSystem, directory: DaosObject, name: Buffer, tx: Tx): Promise<Entry | undefined> {
  return (await fetchEntries(fs, directory, [name], tx, name.equals(ROOT_NAME) ? ROOT_FIELDS : FIELDS))[0];
}

/** Most entries are files, so only directories are read again with all attributes. Each entry is read at a moment of its own. */
export async function fetchListed(
  fs: FileSystem,
  directory: DaosObject,
  names: readonly Buffer[],
  link?: ArrayLink,
): Promise<(Entry | undefined)[]> {
  const entries = await fetchEntries(fs, directory, names, undefined, FILE_FIELDS, link);
  const again = names.filter((_, i) => entries[i] && isDirectory(entries[i].inode));
  const directories = await fetchEntries(fs, directory, again, undefined);
  return entries.map((entry) => (entry && isDirectory(entry.inode) ? directories.shift() : entry));
}

/** All that a path depends on in a directory's entry, for `Transaction.expect` and leases. */
export function guardOf(entry: Entry): UpdateIod[] {
  const xattrs = (['link', 'mark', 'acl', 'defaultAcl'] as const).map((name): UpdateIod => ({
    akey: xattrKey(Xattr[name]),
    type: 'single',
    value: entry[name] ?? null,
  }));
  if (entry.dkey.equals(ROOT_NAME)) xattrs.push({ akey: AKEY_VERSIONING, type: 'single', value: entry.named.record ?? null });
  return [iodOfAccess(entry.inode), ...xattrs];
}

function entryOf(named: NamedEntry, shared: DaosObject): Entry {
  const { inode, sharedId, small, xattrs } = named;
  return {
    inode,
    named,
    holder: sharedId ? shared : named.folder,
    dkey: sharedId ? sharedName(sharedId) : named.name,
    small,
    annotation: xattrs.get(Xattr.annotation),
    acl: xattrs.get(Xattr.acl),
    link: xattrs.get(Xattr.link),
    mark: xattrs.get(Xattr.mark),
    defaultAcl: xattrs.get(Xattr.defaultAcl),
  };
}
