import type { Container, Pool } from '@daos/client';
import { objectIdEquals, objectIdToKey, type ObjectId } from '@daos/common';
import type { ContainerLink, Dfs } from '@daos/dfs';
import {
  ROOT_ID,
  vfsMount,
  type Attributes,
  type Durability,
  type Entry,
  type KernelCache,
  type Loss,
  type NodeId,
  type Vfs,
  type VfsFile,
} from '@daos/dfs/vfs';
import { errorMessage, getLogger } from '@daos/gurt';

import { OpenFlag } from '../protocol/opcodes.js';
import { attributesReply, entryReply, type NodeEntry } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Caching } from './caching.js';
import { ErrnoError } from './errno.js';
import { Handles } from './handles.js';
import { LocalLocks, type Locks } from './locks/local_locks.js';
import type { Losses } from './losses.js';
import { inoOf, kernelNodeOf, newGeneration, partOf, vfsNodeOf } from './node_ids.js';
import { O_ACCMODE, O_APPEND, O_RDONLY, O_WRONLY, WRITES_THROUGH } from './open_flags.js';
import type { Notifier } from './own_xattrs.js';

const log = getLogger('dfuse');

export interface OpenFile {
  readonly file: VfsFile;
  /** Its reads and writes bypass the kernel's page cache. */
  readonly isDirect: boolean;
}

/** What a container asks of the mount around it. */
export interface Surroundings {
  readonly notifier: Notifier;
  readonly losses: Losses;
  /** The root of the container that a link leads to; `parent` and `name` are where the kernel sees it. */
  enter(link: ContainerLink, parent: bigint, name: Buffer): Promise<NodeEntry>;
  /** The directory of snapshots of the container that is this part of the mount. */
  enterSnapshots(part: number): Promise<NodeEntry>;
  /** The kernel returns references to a node of any container. */
  forget(node: bigint, lookups: number): void;
  /** The value of an extended attribute that is about the mount; undefined when there is none of that name. */
  ownXattr(node: bigint, name: string): Promise<string | undefined>;
}

/** Where a container stands in the mount. */
export interface MountPlace {
  /** The number that a container, or one of its snapshots, has in the mount. */
  readonly numberOf: (identity: string) => number;
  /** Stays the caller's. */
  readonly pool: Pool;
  readonly surroundings: Surroundings;
}

export interface MountSource extends MountPlace {
  readonly number: number;
  readonly container: Container;
  readonly dfs: Dfs;
  /** Epoch of the snapshot that `dfs` shows. */
  readonly snapshot: bigint | undefined;
  readonly caching: Caching;
  readonly usesLeases: boolean;
  readonly durability: Durability;
  /** The creation of a file is durable when it returns. */
  readonly syncsDirectories: boolean;
  /** New files belong to their creator; otherwise to the user of this process. */
  readonly isMultiUser: boolean;
  /** The kernel collects small writes, and says itself where the end of a file is. */
  readonly writesBack: boolean;
  /** A write from any place in a program's memory is one request. */
  readonly takesAnyTransfer: boolean;
  readonly sharesLocks: boolean;
  readonly followsLinks: boolean;
}

/** A mounted container: its Vfs, and the translation between that and the kernel's numbers. */
export class Mounted {
  readonly vfs: Vfs;
  readonly files = new Handles<OpenFile>();
  /** They hold among all mounts, except where that is not wanted, or nothing can be written. */
  readonly locks: Locks;
  /** Files whose locks other clients may have held since this mount last took one. */
  readonly sharedLocks = new Set<bigint>();
  /** Directories that have just become links to containers. Their paths have to be looked up again. */
  readonly newLinks = new Set<NodeId>();
  /** Stores what is buffered. */
  readonly close: () => Promise<unknown>;
  /** The kernel's references to its nodes. */
  references = 0;
  private readonly generation = newGeneration();

  constructor(readonly source: MountSource) {
    const { dfs, caching: times, usesLeases, durability, sharesLocks } = source;
    const onLocksShared = (oid: ObjectId): void => void this.sharedLocks.add(objectIdToKey(oid));
    const onLoss = (loss: Loss): void => source.surroundings.losses.add(dfs.container.label ?? dfs.container.uuid, loss);
    const mounted = vfsMount(dfs, { kernel: kernelCacheOf(source), times, usesLeases, durability, onLocksShared, onLoss });
    this.vfs = mounted.vfs;
    this.locks = (sharesLocks ? mounted.locks : undefined) ?? new LocalLocks();
    this.close = () => mounted.close();
  }

  /** EXDEV for a node of another container. */
  id(node: bigint): NodeId {
    if (partOf(node) !== this.source.number) throw new ErrnoError('EXDEV', 'another container');
    const id = vfsNodeOf(node);
    if (this.newLinks.size > 0 && this.newLinks.has(id)) throw new ErrnoError('ESTALE', 'the directory has become a link to a container');
    return id;
  }

  ino(oid: ObjectId): bigint {
    const { number, dfs } = this.source;
    return objectIdEquals(oid, dfs.root.oid) ? BigInt(number) + 1n : inoOf(oid, number);
  }

  /** Counts a reference that the kernel is about to get. */
  nodeEntry({ node, oid, stat, isRemoved }: Attributes): NodeEntry {
    this.references++;
    return { node: kernelNodeOf(this.source.number, node), generation: this.generation, ino: this.ino(oid), stat, isRemoved };
  }

  /** If the reply does not reach the kernel, the reference is returned. */
  entryReply(request: Request, entry: Entry): Buffer {
    const told = this.nodeEntry(entry);
    request.undo = () => this.source.surroundings.forget(told.node, 1);
    return entryReply(told, entry);
  }

  attributesReply({ oid, stat, isRemoved, attributesMs }: Attributes): Buffer {
    return attributesReply({ ino: this.ino(oid), stat, isRemoved }, attributesMs);
  }

  forget(node: bigint, lookups: number): void {
    const id = vfsNodeOf(node);
    this.references -= lookups;
    if (id !== ROOT_ID) this.vfs.forget(id, lookups);
  }

  fileOf(handle: bigint): OpenFile {
    const open = this.files.get(handle);
    if (!open) throw new ErrnoError('EBADF', `file ${handle}`);
    return open;
  }

  /** Whether writes through a descriptor go to the end, wherever others have moved that. */
  appends(flags: number): boolean {
    return (flags & O_APPEND) !== 0 && !this.source.writesBack;
  }

  /** How the kernel is to use its page cache for a descriptor. One that only writes would fill it in vain. */
  openFlags(flags: number): number {
    const { takesAnyTransfer, durability, writesBack, caching, surroundings } = this.source;
    if (this.appends(flags)) return OpenFlag.DIRECT_IO;
    // Without its cache the kernel may split a write, which doubles its cost unless the parts are merged again.
    const staysWhole = takesAnyTransfer || (durability !== 'write' && (flags & WRITES_THROUGH) === 0);
    if (staysWhole && !writesBack && (flags & O_ACCMODE) === O_WRONLY) return OpenFlag.DIRECT_IO | OpenFlag.PARALLEL_DIRECT_WRITES;
    // Where it may cache nothing, it would ask for the attributes before each read through its cache.
    const cachesNothing = caching.attributesMs === 0 && !caching.keepsData && !writesBack;
    return (flags & O_ACCMODE) === O_RDONLY && cachesNothing && surroundings.notifier.features().mapsAnyFile ? OpenFlag.DIRECT_IO : 0;
  }
}

function kernelCacheOf({ number, writesBack, surroundings: { notifier } }: MountSource): KernelCache {
  const nodeOf = (id: NodeId): bigint => kernelNodeOf(number, id);
  const logged = <T>(notifying: Promise<T>): Promise<T | undefined> =>
    notifying.catch((error: unknown) => void log.warn(`failed to invalidate the kernel's cache: ${errorMessage(error)}`));
  let canPrune = true;
  return {
    expireName: (parent, name) => logged(notifier.expireName(nodeOf(parent), name)),
    invalidateAttributes: (id) => logged(notifier.forgetAttributes(nodeOf(id))),
    invalidatePages: (id, offset, length) => logged(notifier.forgetContent(nodeOf(id), offset, length)),
    extendSize: writesBack ? undefined : (id, size) => logged(notifier.extendSize(nodeOf(id), size)),
    trustsOwnSizes: writesBack,
    async prune(nodes) {
      if (canPrune && nodes.length > 0) await notifier.prune(nodes.map(({ node }) => nodeOf(node))).catch(() => (canPrune = false));
      if (canPrune) return;
      // Older kernels can only drop names. That would detach the working directories of programs, so directories stay.
      for (const { parent, name, isDirectory } of nodes)
        if (parent !== 0 && !isDirectory) await logged(notifier.forgetName(nodeOf(parent), name));
    },
  };
}
