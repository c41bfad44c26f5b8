// What the Vfs needs of a container. `ContainerStore` implements it, and the simulation has a model of it.
import type { ArrayLink, ArrayObject, LeaseSession, ObjectState } from '@daos/client';
import type { Epoch, ObjectId } from '@daos/common';

import type { InodeChange, WholeEntry, Xattrs } from '../../entry.js';
import type { Inode } from '../../layout.js';
import { LINK_XATTR } from '../../links/container_link.js';
import type { Extent } from '../../namespace/change.js';
import { ACCESS_ACL, DEFAULT_ACL } from '../../rules/acl.js';

/** Read with every entry, because lookups, permission checks and creates need them. */
export const EAGER_XATTRS: readonly string[] = [LINK_XATTR, ACCESS_ACL, DEFAULT_ACL];

export interface EntryName {
  readonly directory: ObjectId;
  readonly name: Buffer;
}

/** When it was read, `xattrs` has only `EAGER_XATTRS`. With `sharedId` it is a hard link, and the rest is that of the shared inode. */
export type StoredEntry = WholeEntry;

/** An entry that exists but cannot be decoded is an `Error`. */
export type ReadEntry = StoredEntry | Error | undefined;

/** What the object of a file or directory says. */
export interface Content {
  readonly size: bigint;
  /** Of the last modification; 0 when there was none. */
  readonly epoch: Epoch;
  /** Of the last modification that counts for mtime. In a directory, a change of an entry's attributes does not. */
  readonly modifiedEpoch: Epoch;
  /** Without holes; undefined until it is counted. */
  readonly storedBytes: bigint | undefined;
  /** No redundancy group but that of the first chunk has ever been written. */
  readonly isInFirstGroup: boolean;
}

export function fileContent({ size, maxEpoch, isWhole, isInFirstGroup }: ReturnType<ArrayObject['statOf']>): Content {
  return { size, epoch: maxEpoch, modifiedEpoch: maxEpoch, storedBytes: isWhole ? size : undefined, isInFirstGroup };
}

export type { Extent };

/** Replaces or removes an entry. `before`: the ID that it holds. */
export interface EntryWrite extends EntryName {
  readonly before: ObjectId | undefined;
  readonly after: StoredEntry | { readonly referenceTo: ObjectId } | undefined;
}

/** Changes attributes in place. An extended attribute without a value is removed. */
export interface EntryPatch extends EntryName {
  readonly oid: ObjectId;
  readonly fields: InodeChange;
  readonly xattrs: ReadonlyMap<string, Buffer | undefined>;
}

export interface FileWrite {
  readonly inode: Inode;
  /** The file is emptied first. */
  readonly isTruncated: boolean;
  readonly extents: readonly Extent[];
  /** The extents were appended at this size. Without leases they go to wherever the end is now. */
  readonly appendedAt: bigint | undefined;
  /** Set by the store: by how much its last attempt has moved appended extents. */
  shift?: bigint;
}

/** One transaction. */
export interface Commit {
  /** Exclusive leases cover all of it. Otherwise the store checks its conditions, and that freed directories are empty. */
  readonly isLeased: boolean;
  /** Space was granted for it. */
  readonly isGranted: boolean;
  /** Under leases: no file grows beyond its bound, so the store need not read that. */
  readonly isWithinBounds?: boolean;
  /** The store may send the data at once, but applies nothing before this resolves. DER_CANCELED if it is false. */
  readonly turn?: Promise<boolean>;
  readonly entries: readonly EntryWrite[];
  readonly patches: readonly EntryPatch[];
  readonly files: readonly FileWrite[];
  readonly freed: readonly { readonly inode: Inode; readonly isInFirstGroup: boolean }[];
  /** Open files without a link, which the session owns from this commit on, or no longer. One whose record is gone is not freed. */
  readonly orphans: readonly { readonly oid: ObjectId; readonly isAdded: boolean }[];
  /** Directories that are only patched, and so keep their mtime. `modifiedEpoch` counts only under leases. */
  readonly keptTimes: readonly { readonly directory: ObjectId; readonly modifiedEpoch: Epoch }[];
  /** Entries that must still name these directories. */
  readonly links: readonly (EntryName & { readonly oid: ObjectId })[];
  /** Entries that are copied or counted, and must be as they were read. `xattrs`: all of them, if they matter. */
  readonly unchanged: readonly (EntryName & { readonly inode: Inode; readonly xattrs: Xattrs | undefined })[];
  /** Files that must not have been modified after an epoch. */
  readonly untouched: readonly { readonly inode: Inode; readonly epoch: Epoch }[];
}

export const NO_CHANGE: Commit = {
  ...{ isLeased: false, isGranted: false, entries: [], patches: [], files: [], freed: [], orphans: [], keptTimes: [] },
  ...{ links: [], unchanged: [], untouched: [] },
};

export interface Committed {
  readonly epoch: Epoch;
  /** False when the store had to let the mtime of `keptTimes` advance. */
  readonly hasKeptTimes: boolean;
}

/** A condition of a commit does not hold: another client has changed what it is based on. */
export class Conflict extends Error {
  override readonly name = 'Conflict';
}

/** Its methods throw `DaosError`s. A modification fails with DER_EP_RO when the lease session that it was made in has ended. */
export interface VfsStore {
  readonly leases: LeaseSession;
  /** The object that holds the root's entry and the shared inodes. */
  readonly superblockOid: ObjectId;
  readonly rootInode: Inode;
  /** The present `Generation`. */
  readonly generation?: AbortSignal | undefined;
  /** A target reads and verifies this many aligned bytes for any part of them; 0 without checksums. */
  readonly checksumChunkBytes?: number;
  chunkSizeOf(inode: Inode): number;
  array(inode: Inode): Pick<ArrayObject, 'countStored' | 'seek' | 'grow' | 'clear'>;

  /** An ID for a new child of `parent`; a promise when the caller has to wait for it and ask again. */
  newOid(parent: Inode, isFile: boolean, name: Buffer | undefined): ObjectId | Promise<void>;
  /** The targets that store a range of a file. */
  targetsOf(inode: Inode, offset: bigint, length: number): readonly number[];
  /** Undefined when this client's session is registered and alive, which it must be to own an orphan. */
  joinSession(): Promise<void> | undefined;
  /** Whether the file is recorded as an orphan of this client. */
  ownsOrphan(oid: ObjectId): Promise<boolean>;
  /** Whether any session has a record of the file. */
  isOrphan(oid: ObjectId): Promise<boolean>;
  /** True when the container cannot be opened again: it was destroyed, or access was revoked. Never rejects. */
  isRevoked(): Promise<boolean>;

  /** With `link`, the entries of small files may have `small`. */
  readEntries(directory: ObjectId, names: readonly Buffer[], link?: ArrayLink): Promise<ReadEntry[]>;
  listNames(
    directory: ObjectId,
    anchor: Uint8Array | undefined,
    limit?: number,
  ): Promise<{ names: Buffer[]; next: Uint8Array | undefined }>;
  readXattrs(entry: EntryName): Promise<Xattrs>;
  /** Decodes what `leases.acquire` has returned. */
  contentOf(inode: Inode, state: ObjectState): Content;
  readContent(inode: Inode): Promise<Content>;
  /** See `objectLife`. */
  life(inode: Inode): ReturnType<ArrayObject['life']>;

  /** With `removedAt`: of the file as it was before that epoch. DER_EP_OLD when that is gone, or the file was written since. */
  read(inode: Inode, into: Uint8Array, offset: bigint, removedAt?: Epoch): Promise<{ readonly length: number; readonly hasHoles: boolean }>;
  /** Whole files, with one request per target. Undefined for one that needs `read`. */
  readSmall?(oids: readonly ObjectId[]): Promise<(Buffer | undefined)[]>;
  sizeBefore(inode: Inode, removedAt: Epoch): Promise<bigint>;

  /**
   * Waits for the outcome of what it has sent, however long the servers are away. DER_EP_OLD when the targets have forgotten that: the
   * commit was applied or never will be. After any other error that `canPass`, it was not applied.
   */
  commit(commit: Commit): Promise<Committed>;
  write(inode: Inode, data: Uint8Array, offset: bigint, how?: Pick<Commit, 'isLeased' | 'isGranted'>): Promise<Epoch>;
  append(inode: Inode, data: Uint8Array, confirm?: Confirm): Promise<{ readonly offset: bigint; readonly epoch: Epoch }>;
  /** With `confirm` it is fenced, as a write is. */
  setSize(inode: Inode, size: bigint, signal?: AbortSignal, confirm?: Confirm): Promise<void>;
}

/** Fails if the locks of a file are lost. A modification of several RPCs calls it before each commit. */
export type Confirm = () => Promise<void> | undefined;
