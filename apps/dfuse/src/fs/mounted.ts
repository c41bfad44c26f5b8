import { constants } from 'node:fs';

import type { Container, Pool } from '@daos/client';
import type { ObjectId } from '@daos/common';
import type { ContainerLink, Dfs, DfsFile } from '@daos/dfs';

import { OpenFlag } from '../protocol/opcodes.js';
import type { NodeEntry } from '../protocol/reply.js';

import type { Caching } from './caching.js';
import { Handles } from './handles.js';
import { fence } from './locks/fence.js';
import { LocalLocks, type Locks } from './locks/local_locks.js';
import type { Node } from './nodes/node_table.js';
import { Nodes } from './nodes/nodes.js';
import { RemovedFiles } from './removed_files.js';
import type { Writer } from './content/write_behind.js';

const O_APPEND = 0o2000;
const O_ACCMODE = 3;
const O_RDONLY = 0;
const O_WRONLY = 1;
/** A program that opens a file so wants each write stored when it returns. O_SYNC includes O_DSYNC. */
const WRITES_THROUGH = constants.O_DSYNC | constants.O_DIRECT | O_APPEND;

export interface OpenFile extends Writer {
  readonly node: Node;
  readonly file: DfsFile;
  /** Its writes go past the kernel's cache. */
  readonly isDirect: boolean;
  /** It may bring content into that cache. */
  readonly fillsCache: boolean;
  hasWritten: boolean;
}

/** What a container asks of the mount around it. */
export interface Surroundings {
  /** The root of the container that a link leads to; `parent` and `name` are where the kernel sees it. */
  enter(link: ContainerLink, parent: bigint, name: Buffer): Promise<NodeEntry>;
  /** The kernel gives references to a node of any container back. */
  forget(node: bigint, lookups: number): void;
  /** Makes the kernel forget what no program uses of these nodes. */
  prune(nodes: readonly bigint[]): Promise<void>;
  /** Makes the kernel drop a name. */
  forgetName(parent: bigint, name: Buffer): Promise<void>;
  /** Makes the kernel look a name up again. */
  doubtName(parent: bigint, name: Buffer): Promise<void>;
  /** Makes the kernel ask for attributes of a file again; then it drops the content, if that has changed. */
  forgetAttributes(node: bigint): Promise<void>;
  /** Makes the kernel drop attributes and content of a file, also where programs have it mapped. */
  forgetContent(node: bigint, offset?: bigint, length?: number): Promise<void>;
  /** Whether programs can map a file that is open past the kernel's cache: from Linux 6.6 on. */
  mapsAnyFile(): boolean;
  /** Answers extended attributes that are about the mount; undefined: there is none of that name. */
  ownXattr(node: bigint, name: string): Promise<string | undefined>;
}

/** Where a container stands in the mount. */
export interface MountPlace {
  /** The number that a container has in the mount. */
  readonly numberOf: (container: string) => number;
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
  /** New files belong to who makes them; else to the user of this process. */
  readonly isMultiUser: boolean;
  /** The kernel collects small writes, and says itself where the end of a file is. */
  readonly writesBack: boolean;
  /** Large writes and streams may be answered before they are stored. */
  readonly writesBehind: boolean;
  /** A write from any place in a program's memory is one request. */
  readonly takesAnyTransfer: boolean;
  readonly sharesLocks: boolean;
}

/** A mounted container: what the handlers of all requests share. */
export class Mounted {
  readonly nodes: Nodes;
  readonly files = new Handles<OpenFile>();
  readonly removed: RemovedFiles;
  /** They hold among all mounts, except where that is not wanted, or nothing can be written. */
  readonly locks: Locks;

  constructor(readonly source: MountSource) {
    this.nodes = new Nodes(source);
    this.removed = new RemovedFiles(source.dfs.root);
    this.locks =
      source.dfs.writable && source.sharesLocks
        ? source.dfs.fileLocks(
            (oids) => this.lostLocks(oids),
            (oid) => this.sharedLocks(oid),
          )
        : new LocalLocks();
  }

  get caching(): Caching {
    return this.source.caching;
  }

  /** `flags`: those of `open`. */
  openFile(node: Node, file: DfsFile, flags: number): bigint {
    const isDirect = (this.openFlags(flags) & OpenFlag.DIRECT_IO) !== 0;
    const fillsCache = !isDirect || (flags & O_ACCMODE) !== O_WRONLY;
    node.openCount++;
    if (fillsCache) node.cachingCount++;
    if (file.access !== 'r') node.writerCount++;
    return this.files.add({
      node,
      file,
      isDirect,
      fillsCache,
      hasWritten: false,
      knownFailure: node.writeFailure,
      fence: () => fence(this.locks, node),
    });
  }

  /** Whether writes through a descriptor go to the end, wherever others have moved that. */
  appends(flags: number): boolean {
    return (flags & O_APPEND) !== 0 && !this.source.writesBack;
  }

  /** Whether large writes and streams through a descriptor may be answered before they are stored. */
  writesBehind(flags: number): boolean {
    return this.source.writesBehind && this.caching.keepsData && (flags & WRITES_THROUGH) === 0;
  }

  /**
   * Whether a write leaves the kernel's cache as the file is stored. An append may land elsewhere than the kernel thinks; a kernel that writes back
   * keeps its cache by itself.
   */
  cachesWrites({ isDirect }: OpenFile, flags: number): boolean {
    return !isDirect && !this.source.writesBack && (flags & (constants.O_DIRECT | O_APPEND)) === 0;
  }

  /**
   * Tells the kernel what to do with its cache for a descriptor. One that only writes would fill it in vain: the next to open the file
   * drops all that is older than the last change. `isSame`: what it holds of the file is good.
   */
  openFlags(flags: number, isSame = false): number {
    if (this.appends(flags)) return OpenFlag.DIRECT_IO;
    // past its cache the kernel may cut a write in two, which costs twice the time unless the parts are joined again
    const staysWhole = this.source.takesAnyTransfer || this.writesBehind(flags);
    if (staysWhole && !this.source.writesBack && (flags & O_ACCMODE) === O_WRONLY)
      return OpenFlag.DIRECT_IO | OpenFlag.PARALLEL_DIRECT_WRITES;
    if ((flags & O_ACCMODE) === O_RDONLY && this.readsPastCache) return OpenFlag.DIRECT_IO;
    return isSame ? OpenFlag.KEEP_CACHE : 0;
  }

  /** Where the kernel may rely on nothing, it would ask for the attributes before each read through its cache: that takes longer than the read. */
  private get readsPastCache(): boolean {
    const { caching, writesBack, surroundings } = this.source;
    return caching.attributesMs === 0 && !caching.keepsData && !writesBack && surroundings.mapsAnyFile();
  }

  /** Ends the use of a file. Where nothing is to be waited for, the next request finds it closed. */
  async closeFile(handle: bigint): Promise<void> {
    const open = this.files.take(handle);
    if (!open) return;
    const { node, file, hasWritten } = open;
    const storing = this.nodes.writes.settled(node);
    if (storing) await storing;
    if (file.access !== 'r') node.writerCount--;
    if (open.fillsCache) node.cachingCount--;
    if (hasWritten) node.cached = undefined;
    await Promise.all([this.letGo(node), file.close()]);
  }

  /** While a file is being opened it counts as open: whoever removes it meanwhile leaves its data. */
  async whileOpening<T>(node: Node, open: () => Promise<T>): Promise<T> {
    node.openCount++;
    try {
      return await open();
    } finally {
      await this.letGo(node);
    }
  }

  /** Removes a file that was kept for those who had it open, when there is nobody left. */
  async removeIfUnused(node: Node): Promise<void> {
    if (!node.hidden || node.openCount > 0) return;
    await this.nodes.changes.during([node], async () => {
      if (!node.hidden || node.openCount > 0) return;
      await this.removed.remove(node.hidden);
      node.hidden = undefined;
      node.isGone = true;
    });
  }

  private async letGo(node: Node): Promise<void> {
    if (--node.openCount > 0) return;
    node.hasLostLocks = false;
    await this.removeIfUnused(node);
    this.nodes.table.drop(node);
  }

  private lostLocks(oids: readonly ObjectId[]): void {
    for (const oid of oids) {
      const node = this.nodes.table.byOid(oid);
      if (node && node.openCount > 0) node.hasLostLocks = true;
    }
  }

  private sharedLocks(oid: ObjectId): void {
    const node = this.nodes.table.byOid(oid);
    if (node) node.isOutdated = true;
  }

  /** Before the container is closed: what is open is closed, and what was removed goes. */
  async end(): Promise<void> {
    await this.nodes.writes.allSettled();
    const hidden = new Set(this.files.values().flatMap(({ node }) => node.hidden ?? []));
    await Promise.allSettled([...[...hidden].map((name) => this.removed.remove(name)), this.locks.close()]);
  }
}
