// Reads entries for all front ends; see "The namespace layer" in the README.
import type { ArrayLink, Container, DaosObject, FetchIod, FetchedValue, LinkedValues, Tx } from '@daos/client';
import { fetchLinkedAcross } from '@daos/client/internal';
import { DaosError, isDaosError } from '@daos/common';

import { INODE_IOD, NO_XATTRS, entryFetchXattrs, inodeOf, xattrKey, type WholeEntry } from '../entry.js';
import { AKEY_SYMLINK, InodeOffset, isSymlink, type Inode } from '../layout.js';
import type { Link } from './link.js';
import { isReference, sharedName } from './shared_inodes.js';

/** Each read of a hard link but the first follows the removal of its last name. */
const LINK_READS_MAX = 32;

/** What is read of an entry besides its inode. Each costs the target a lookup. */
export class Fields {
  static readonly INODE = new Fields([], false);
  static readonly TARGET = new Fields([], true);
  readonly iods: readonly FetchIod[];

  constructor(
    readonly xattrs: readonly string[],
    readonly hasTarget: boolean,
    /** The akey of `Entry.record`. */
    readonly record?: Buffer,
  ) {
    const akeys = [...xattrs.map(xattrKey), ...(record ? [record] : []), ...(hasTarget ? [AKEY_SYMLINK] : [])];
    this.iods = [INODE_IOD, ...akeys.map((akey): FetchIod => ({ akey, type: 'single' }))];
  }
}

/** What is read of a small file together with its entry. */
export const FileLink = {
  STAT: { idOffset: InodeOffset.OID, contentBytesMax: 0 },
  CONTENT: { idOffset: InodeOffset.OID, contentBytesMax: 64 * 1024 },
  /** For an entry that is to move with all its attributes. */
  MOVE: { idOffset: InodeOffset.OID, contentBytesMax: 0, findsOtherAkeys: true },
} as const;

export interface LookupOptions {
  /** Without one, each entry is read at a moment of its own. */
  readonly tx?: Tx | undefined;
  /** The superblock's object. With it, a hard link has the fields of its shared inode; without, it is returned as it is stored. */
  readonly shared?: DaosObject | undefined;
  readonly link?: ArrayLink | undefined;
}

/** An entry with the fields that were requested. As a `Link`, it is the condition that its name still leads to the same inode. */
export interface Entry extends WholeEntry, Link {
  /** False when it is known to have no extended attributes besides `xattrs`; see `ArrayLink.findsOtherAkeys`. */
  readonly mayHaveXattrs: boolean;
  /** A value that is no extended attribute, so that users cannot set it. */
  readonly record?: Buffer | undefined;
}

/** Undefined for a name that does not exist, and DER_IO for an entry that cannot be decoded. */
export type Outcome = Entry | DaosError | undefined;

/** Reads entries of a directory with one request per target. Their hard links share a second round trip. */
export async function lookUp(
  folder: DaosObject,
  names: readonly Buffer[],
  fields: Fields,
  options: LookupOptions & { readonly signal?: AbortSignal },
  reads = 1,
): Promise<Outcome[]> {
  const { tx, shared, link, signal } = options;
  const [first] = names;
  if (!first) return [];
  let fetched: readonly Fetched[];
  if (link && folder.fetchLinked) fetched = await folder.fetchLinked(tx, names, fields.iods, link);
  else if (names.length === 1) fetched = [{ values: await folder.fetch(tx, first, fields.iods, signal && { signal }) }];
  else fetched = (await folder.fetchMany(names, fields.iods, { tx, ...(signal && { signal }) })).map((values) => ({ values }));
  const outcomes = fetched.map((one, i) => decode(folder, names[i] as Buffer, fields, one));
  if (!shared || !outcomes.some(isHardLink)) return outcomes;
  const links = outcomes.flatMap((entry, i) => (isEntry(entry) && isHardLink(entry) ? { i, name: entry.name, oid: entry.oid } : []));
  const dkeys = links.map(({ oid }) => sharedName(oid));
  const inodes = await lookUp(shared, dkeys, fields, { ...options, shared: undefined });
  for (const [j, { i, name, oid }] of links.entries()) {
    const inode = inodes[j];
    if (inode) outcomes[i] = isEntry(inode) ? { ...inode, folder, name, oid, sharedId: oid } : inode;
    else if (tx || reads === LINK_READS_MAX) outcomes[i] = new DaosError('IO', 'the inode of a hard link is missing');
    else [outcomes[i]] = await lookUp(folder, [name], fields, options, reads + 1);
  }
  return outcomes;
}

/** As `lookUp` with `link`, for names in any directories. Hard links are returned as they are stored. */
export async function lookUpAcross(
  { container, snapshot }: { readonly container: Container; readonly snapshot?: Tx | undefined },
  places: readonly Pick<Link, 'folder' | 'name'>[],
  fields: Fields,
  link: ArrayLink,
): Promise<Outcome[]> {
  const keys = places.map(({ folder, name }) => ({ oid: folder.oid, dkey: name }));
  const fetched = await fetchLinkedAcross(container, keys, fields.iods, link, snapshot);
  return places.map(({ folder, name }, i) => decode(folder, name, fields, fetched[i] as Fetched));
}

export function isEntry(outcome: Outcome): outcome is Entry {
  return outcome !== undefined && 'inode' in outcome;
}

/** Throws the error of a damaged entry. */
export function intact(outcome: Outcome): Entry | undefined {
  if (outcome && !isEntry(outcome)) throw outcome;
  return outcome;
}

/** Leaves out the names that do not exist, and throws as `intact`. */
export function existing(outcomes: readonly Outcome[]): Entry[] {
  return outcomes.map(intact).filter(isEntry);
}

/** What one name leads to. */
export async function findEntry(
  { shared }: Pick<LookupOptions, 'shared'>,
  folder: DaosObject,
  name: Buffer,
  tx?: Tx,
  link?: ArrayLink,
): Promise<Entry | undefined> {
  return intact((await lookUp(folder, [name], Fields.TARGET, { tx, shared, link }))[0]);
}

/** The inode record that is stored under one name. */
export async function entryFetch(folder: DaosObject, name: Buffer, tx?: Tx): Promise<Inode | undefined> {
  return intact((await lookUp(folder, [name], Fields.INODE, { tx }))[0])?.inode;
}

/** All that is stored under one name. */
export async function entryFetchWhole(folder: DaosObject, name: Buffer, tx: Tx): Promise<WholeEntry | undefined> {
  const [entry, xattrs] = await Promise.all([findEntry({}, folder, name, tx), entryFetchXattrs(folder, name, tx)]);
  return entry && { inode: entry.inode, target: entry.target, xattrs };
}

type Fetched = Partial<Omit<LinkedValues, 'values'>> & { readonly values: readonly FetchedValue[] };

function isHardLink(outcome: Outcome): boolean {
  return isEntry(outcome) && isReference(outcome.inode);
}

function decode(folder: DaosObject, name: Buffer, fields: Fields, { values, array: small, isOnlyAkey }: Fetched): Outcome {
  let inode: Inode | undefined;
  try {
    inode = inodeOf(values[0]);
  } catch (error) {
    if (isDaosError(error, 'IO')) return error;
    throw error;
  }
  if (!inode) return undefined;
  const target = fields.hasTarget && isSymlink(inode) ? Buffer.from(values.at(-1)?.data ?? []) : undefined;
  if (target && (target.length === 0 || target.length !== inode.valueLength)) {
    return new DaosError('IO', 'the length of the stored symlink target does not match its inode');
  }
  let xattrs: Map<string, Buffer> | undefined;
  for (const [i, key] of fields.xattrs.entries()) {
    const value = values[i + 1];
    if (value?.size) (xattrs ??= new Map()).set(key, Buffer.from(value.data));
  }
  const stored = fields.record && values[fields.xattrs.length + 1];
  const record = stored?.size ? Buffer.from(stored.data) : undefined;
  return { folder, name, oid: inode.oid, inode, target, xattrs: xattrs ?? NO_XATTRS, small, mayHaveXattrs: !isOnlyAkey, record };
}
