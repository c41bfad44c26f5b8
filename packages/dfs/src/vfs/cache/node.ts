// The cache's data. Every fact in it has two ticks of the session's logical clock:
// - `at`: it was true at some moment after this tick. It is still true if a lease has covered it since before `at`.
// - `floor`: this client has changed it since, so a read that began earlier must not replace it.
import type { ObjectLease } from '@daos/client';
import type { Epoch, ObjectId } from '@daos/common';

import { NO_XATTRS } from '../../entry.js';
import type { Inode } from '../../layout.js';
import type { Batch } from '../journal/batch.js';
import type { Content } from '../store/store.js';
import { ROOT_ID, type NodeId, type Reference } from '../types.js';

export const NO_CONTENT: Content = { size: 0n, epoch: 0n, modifiedEpoch: 0n, storedBytes: 0n, isInFirstGroup: true };

/** A name in a directory, which may be known not to exist. Unless it is a hard link, it is also where its inode's attributes are stored. */
export class Dentry {
  node: Node | undefined;
  isReference = false;
  at = 0;
  floor = 0;
  /** The last batch that changes it, until that has ended. */
  batch: Batch | undefined;
  /** Until then the kernel may use the name without a lookup. */
  toldUntilMs = 0;

  constructor(
    readonly holder: Holder,
    /** The name's bytes as Latin-1. */
    readonly key: string,
  ) {}

  get name(): Buffer {
    return Buffer.from(this.key, 'latin1');
  }
}

/** Entries under one lease: a directory, or a single dkey of the superblock's object (the root's entry, or a shared inode). */
export class Holder {
  readonly entries = new Map<string, Dentry>();
  /** A name that is not in `entries` did not exist at this tick. */
  completeAt = 0;
  /** The `floor` of names that are not in `entries`. */
  floor = 0;
  evictedAt = 0;
  /** Fetches of missing names under an exclusive lease, since it was last complete. */
  misses = 0;
  /** Until then the kernel may not cache its names. */
  contendedUntilMs = 0;
  /** Those that change its entries, oldest first. */
  batches: readonly Batch[] = [];

  constructor(
    readonly oid: ObjectId,
    readonly lease: ObjectLease,
    readonly owner: Node | undefined,
  ) {}
}

/** `orphan`: open, but without a link; the session owns its object. `freed`: this client has removed it. */
export type NodeState = 'linked' | 'orphan' | 'freed';

/** What is known of an inode that is no longer where it was: another client has renamed or removed it. */
export interface Absence {
  readonly isRemoved: boolean;
  /** It has no link, but its object stays: another client has it open, or S3 keeps it as an old version. */
  readonly isOrphan: boolean;
  /** Of a removed file that can still be read: the epoch of the removal, and the size before it. */
  readonly past: { readonly epoch: Epoch; readonly size: bigint } | undefined;
  /** The tree was searched for it. */
  readonly isSearched: boolean;
  /** The content's epoch when this was found out. */
  readonly epoch: Epoch;
}

/** Why changes were lost after their calls had returned. */
export interface Failure {
  readonly error: unknown;
  /** An `fsync` has reported it, through any handle. */
  isReported: boolean;
}

/** A read of a node's content, and what this client has added that it may miss. Merging that keeps constant writes from starving it. */
export interface ContentRead {
  readonly node: Node;
  readonly begunAt: number;
  added: Content | undefined;
}

export interface ActiveRead {
  readonly offset: bigint;
  readonly end: bigint;
  isOvertaken: boolean;
}

export class Node {
  state: NodeState = 'linked';
  absence: Absence | undefined;
  /** Of a file or directory. */
  lease: ObjectLease | undefined;
  directory: Holder | undefined;

  target: Buffer | undefined;
  /** Replaced, never modified. Complete only as of `xattrsAt`; the eager ones are as current as `inode`. */
  xattrs = NO_XATTRS;
  xattrsAt = 0;

  content = NO_CONTENT;
  contentAt = 0;
  contentFloor = 0;
  /** Data whose read began before this tick may lack a change by this client. */
  dataFloor = 0;
  /** The reads of the content that are in flight. */
  contentReads: ContentRead[] | undefined;
  /** When the read of the content returned. */
  contentReadAt = 0;
  /** The highest epoch at which it was seen with its link. */
  linkedEpoch: Epoch = 0n;
  /** A write of this client has returned, so its object should exist. */
  wasWritten = false;
  /** Of a modification that has no epoch yet. */
  modifiedNs: bigint | undefined;
  /** Those that change it, oldest first. */
  batches: readonly Batch[] = [];
  failure: Failure | undefined;

  /** References of the kernel. */
  lookups = 0;
  openCount = 0;
  writerCount = 0;
  /** Handles through which the kernel fills its page cache. */
  pageUserCount = 0;
  isRecentlyUsed = true;
  /** The kernel may have pages of it, and some that no lease covers. */
  hasPages = false;
  hasUnleasedPages = false;
  /** The invalidations of its pages that are in progress. */
  dropping: Promise<unknown> | undefined;
  /** The kernel's size of it is at least this. See `KernelSizes`. */
  kernelSize = 0n;
  /** The kernel keeps a size from before a rollback. */
  isKernelStale = false;
  /** The IDs that it has got after rollbacks. The kernel may still have an inode for each. */
  aliases: NodeId[] | undefined;
  /** The kernel's references to the inode of `kernelId` alone. */
  currentLookups = 0;
  /** The tick at which the latest read began that found an end below `size`. */
  sizeRefutedAt = 0;
  /** Until then the kernel may use its attributes without asking. */
  toldUntilMs = 0;
  /** Calls in progress that modify its content, for which the kernel may hold locks. */
  writesInFlight = 0;
  /** The highest end of the streamed writes that were acknowledged and are not stored yet; 0 without any. */
  streamedEnd = 0n;
  /** Another client has changed the content since the attributes were last returned. */
  hasNewContent = false;
  reads: ActiveRead[] | undefined;
  /** See `WalkAhead`. */
  loadingAhead: Promise<void> | undefined;
  /** The `Sweep.unread` that has it. */
  unreadIn: Set<Node> | undefined;
  /** This client's session has died with locks on it, or as its owner. All I/O fails until it is closed. */
  isFenced = false;
  /** While it is open and may be written: a tick at which it had not been removed. See `Removals`. */
  watchedAt: number | undefined;
  /** Another client's removal was seen while it was watched. */
  wasPunched = false;

  constructor(
    readonly id: NodeId,
    /** As it was last read or changed. `objectHlc` is `COMMIT_EPOCH` while its mtime is set but not yet stored. */
    public inode: Inode,
    /** Where its attributes are stored, or were last seen. */
    public home: Dentry,
  ) {}

  get kernelId(): NodeId {
    return this.aliases?.at(-1) ?? this.id;
  }

  get oid(): ObjectId {
    return this.inode.oid;
  }

  /** Its object looks empty, but is not the file's content: another client has removed it for good, or its creation was discarded. */
  get isContentLost(): boolean {
    const { state, absence } = this;
    return state === 'freed' ? this.openCount > 0 : absence?.isRemoved === true && !absence.past;
  }

  /** Of a file; that of a removed one is the size before the removal. */
  get size(): bigint {
    return this.absence?.past?.size ?? this.content.size;
  }

  /** The content in the cache is ahead of the store. */
  get hasBufferedContent(): boolean {
    const { directory } = this;
    if (directory) return directory.batches.some(({ isChecked }) => !isChecked);
    return this.batches.some((batch) => batch.nodes.get(this)?.file !== undefined);
  }

  /** A modification of its content has begun, and is not stored yet. */
  get isBeingWritten(): boolean {
    return this.writesInFlight > 0 || this.streamedEnd > 0n || this.hasBufferedContent;
  }

  get reference(): Reference {
    const { kernelId, oid, home, directory } = this;
    return { node: kernelId, oid, parent: home.holder.owner?.id ?? 0, name: home.name, isDirectory: directory !== undefined };
  }

  /** For messages. */
  get path(): string {
    const names: string[] = [];
    for (let at: Dentry = this.home; at.holder.owner && names.length < 256; at = at.holder.owner.home) names.unshift(at.name.toString());
    return this.id === ROOT_ID || names.length > 0 ? `/${names.join('/')}` : `(inode ${this.oid.hi}.${this.oid.lo})`;
  }
}
