// The types of the Vfs's interface.
import type { FileMetrics } from '@daos/client';
import type { ObjectId } from '@daos/common';
import type { Clock } from '@daos/gurt';

import type { DfsStat } from '../stat.js';
import type { VfsStore } from './store/store.js';

export type { Creation } from '../rules/new_entry.js';

export type { Maybe } from '@daos/gurt';

/** Names an inode for as long as the caller holds a reference to it. */
export type NodeId = number;
export const ROOT_ID: NodeId = 1;

/**
 * When changes become durable. `write`: before each call returns. `close`: those of an open file at `flush` and `fsync`, all others before
 * the call returns. `async`: at `fsync`, and in the order in which they were made. Either way within a second, and when another client
 * needs them.
 */
export type Durability = 'write' | 'close' | 'async';

/** How long the caller's own cache, such as the kernel's, may keep what the Vfs returns. */
export interface CacheTimes {
  readonly attributesMs: number;
  readonly nameMs: number;
  readonly directoryNameMs: number;
  readonly absentMs: number;
  /** Pages may outlive the file's last close. */
  readonly keepsData: boolean;
  /** Names and attributes may be cached without a lease too, although nothing invalidates them then. */
  readonly trustsNames: boolean;
}

/** The caller's cache. No call may wait for the caller's locks forever, and none may reject. */
export interface KernelCache {
  expireName(parent: NodeId, name: Buffer): Promise<void>;
  /** Resolves with false if the caller does not know the inode. */
  invalidateAttributes(node: NodeId): Promise<unknown>;
  /** Also the attributes. Without a length, all pages from the offset on. */
  invalidatePages(node: NodeId, offset?: bigint, length?: number): Promise<void>;
  /** Makes the size up to which the caller reads at least `size`. Absent if it has no such size, or trusts only its own. */
  readonly extendSize?: ((node: NodeId, size: bigint) => Promise<void>) | undefined;
  /** The caller ignores the size of a file whose inode it has. */
  readonly trustsOwnSizes?: boolean;
  /** Asks for the references to these inodes back, unless they are in use. */
  prune(nodes: readonly Reference[]): Promise<void>;
}

/** An inode that the caller refers to, and where it was last seen. `parent` is 0 for the root and for a file with hard links. */
export interface Reference {
  readonly node: NodeId;
  readonly oid: ObjectId;
  readonly parent: NodeId;
  readonly name: Buffer;
  readonly isDirectory: boolean;
}

/** A change that is not stored although its call has returned. */
export interface Unstored {
  readonly path: string;
  readonly call: string;
}

/** Such a change that was discarded. */
export interface Loss extends Unstored {
  readonly error: string;
}

export interface VfsOptions {
  readonly store: VfsStore;
  readonly clock: Clock;
  readonly kernel: KernelCache;
  readonly durability: Durability;
  /** Without leases, every call reads what it needs from the store. */
  readonly usesLeases: boolean;
  /** The store is a snapshot: what was read once stays true. */
  readonly isImmutable?: boolean;
  readonly times: CacheTimes;
  /** Inodes to keep; default 65,536. */
  readonly nodesMax?: number;
  /** Resolves when it is known whether this client still has its locks of a file; undefined when it is known now. */
  readonly confirmLocks?: (oid: ObjectId) => Promise<void> | undefined;
  readonly onLoss: (loss: Loss) => void;
  readonly metrics?: FileMetrics | undefined;
}

export interface Attributes {
  readonly node: NodeId;
  readonly oid: ObjectId;
  readonly stat: DfsStat;
  /** It has no link any more. */
  readonly isRemoved: boolean;
  readonly attributesMs: number;
}

/** An entry that exists. The caller gets a reference to the inode with it, which it returns by `forget`. */
export interface Entry extends Attributes {
  /** Of a directory: the value of its attribute `user.daos`, by which it can lead into another container. */
  readonly containerLink: Buffer | undefined;
  readonly nameMs: number;
}

export interface Absent {
  readonly node?: undefined;
  readonly nameMs: number;
}

export interface OpenMode {
  readonly writes: boolean;
  /** The caller keeps pages of the file that it reads or writes through this handle. */
  readonly fillsPages: boolean;
  /** O_DIRECT: every read fetches its range, and no more. */
  readonly isDirect?: boolean;
  /** The file's creation is durable when the call returns. */
  readonly isSync: boolean;
}

export interface WriteMode {
  /** At the end of the file, wherever other clients have moved that. */
  readonly appends: boolean;
  /** Durable when the call returns. */
  readonly isSync: boolean;
  /** The caller has put the data into its pages too. */
  readonly isInPages: boolean;
  /** It comes from the caller's pages, and no program waits for its result. */
  readonly isWriteBack?: boolean;
}

export interface AttributeUpdate {
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly size?: bigint;
  readonly atimeNs?: bigint | 'now';
  readonly mtimeNs?: bigint | 'now';
}

/** A directory entry as a listing returns it. Without `oid` and `mode` the entry is damaged. */
export interface Listed {
  readonly name: Buffer;
  readonly oid: ObjectId | undefined;
  readonly mode: number;
}
