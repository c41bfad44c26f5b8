import type { ArrayLink, DaosObject, FetchIod, FetchedValue, SmallArray, Tx, UpdateIod } from '@daos/client';
import { DaosError } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { INODE_IOD, entriesFetchLinked, inodeOf, iodOfAccess, xattrKey } from '../entry.js';
import type { FileSystem } from '../file_system.js';
import { isDirectory, isFile, type Inode } from '../layout.js';
import { LINK_XATTR } from '../links/container_link.js';
import { isReference, sharedName } from '../names/shared_inodes.js';
import { ACCESS_ACL, DEFAULT_ACL } from '../rules/acl.js';

const LINKS_IN_FLIGHT = 32;

/** The extended attributes that are read with an entry. */
export const Xattr = {
  annotation: 'user.daos.annotation',
  acl: ACCESS_ACL,
  link: LINK_XATTR,
  mark: 'user.daos.mark',
  defaultAcl: DEFAULT_ACL,
} as const;

const IODS: readonly FetchIod[] = [INODE_IOD, ...Object.values(Xattr).map((name) => ({ akey: xattrKey(name), type: 'single' as const }))];
/** The other attributes belong to directories. */
export const FILE_IODS = IODS.slice(0, 3);

export interface Entry extends Readonly<Record<keyof typeof Xattr, Buffer | undefined>> {
  readonly inode: Inode;
  /** The record under the name: `inode`, or for a hard link the reference to it. */
  readonly named: Inode;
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

export async function fetchEntry(
  fs: FileSystem,
  directory: DaosObject,
  name: Buffer,
  tx: Tx,
  iods = IODS,
  link?: ArrayLink,
): Promise<Entry | undefined> {
  const [found] = await entriesFetchLinked(directory, [name], iods, link, tx);
  const entry = decodeEntry(directory, name, found?.values ?? [], found?.array);
  if (!entry || !isReference(entry.inode)) return entry;
  const dkey = sharedName(entry.inode.oid);
  const shared = decodeEntry(fs.shared, dkey, await fs.shared.fetch(tx, dkey, iods));
  if (!shared) throw new DaosError('IO', 'the inode of a hard link is missing');
  return { ...shared, named: entry.inode };
}

/** Entries with the attributes of files, as they are stored under these names: hard links are not resolved. */
export async function fetchOwnEntries(directory: DaosObject, names: readonly Buffer[], tx: Tx): Promise<(Entry | undefined)[]> {
  const values = await directory.fetchMany(names, FILE_IODS, { tx });
  return names.map((name, i) => decodeEntry(directory, name, values[i] ?? []));
}

/** A few RPCs per redundancy group. Each entry is read at a moment of its own. */
export async function fetchListed(fs: FileSystem, directory: DaosObject, names: readonly Buffer[]): Promise<(Entry | undefined)[]> {
  const fetch = async (wanted: readonly Buffer[], iods: readonly FetchIod[]): Promise<void> => {
    const values = await directory.fetchMany(wanted, iods);
    wanted.forEach((name, i) => entries.set(name, decodeEntry(directory, name, values[i] ?? [])));
  };
  const entries = new Map<Buffer, Entry | undefined>();
  const having = (isKind: (inode: Inode) => boolean): Buffer[] =>
    [...entries].flatMap(([name, entry]) => (entry && isKind(entry.inode) ? [name] : []));
  await fetch(names, FILE_IODS);
  await fetch(having(isDirectory), IODS);
  await forEachLimit(having(isReference), LINKS_IN_FLIGHT, async (name) => {
    entries.set(name, await fs.read((tx) => fetchEntry(fs, directory, name, tx)));
  });
  return names.map((name) => entries.get(name));
}

/** All that a path depends on in a directory's entry, for `Transaction.expect` and leases. */
export function guardOf(entry: Entry): UpdateIod[] {
  const xattrs = (['link', 'mark', 'acl', 'defaultAcl'] as const).map((name): UpdateIod => ({
    akey: xattrKey(Xattr[name]),
    type: 'single',
    value: entry[name] ?? null,
  }));
  return [iodOfAccess(entry.inode), ...xattrs];
}

function decodeEntry(holder: DaosObject, dkey: Buffer, values: readonly FetchedValue[], small?: SmallArray): Entry | undefined {
  const inode = inodeOf(values[0]);
  if (!inode) return undefined;
  const xattr = (index: number): Buffer | undefined => (values[index]?.size ? Buffer.from(values[index].data) : undefined);
  return {
    inode,
    named: inode,
    holder,
    dkey,
    small,
    annotation: xattr(1),
    acl: xattr(2),
    link: xattr(3),
    mark: xattr(4),
    defaultAcl: xattr(5),
  };
}
