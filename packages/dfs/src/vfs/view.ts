import { LeaseLevel, type ObjectLease, type SpaceNeeds } from '@daos/client';

import type { Xattrs } from '../entry.js';
import { DfsError } from '../error.js';
import { isFile } from '../layout.js';
import { keyOf } from './cache/inode_cache.js';
import type { Holder, Node } from './cache/node.js';
import type { Context } from './context.js';
import { ROOT_ID } from './types.js';

/**
 * Thrown when an operation needs something that takes I/O. The operation runs again from its start once that has settled. It is no `Error`,
 * whose stack trace would cost more than most operations.
 */
export class Miss {
  constructor(readonly wait: Promise<unknown>) {}
}

/** Abandons the attempt until a promise has settled. */
export function waitFor(wait: Promise<unknown>): never {
  throw new Miss(wait);
}

/**
 * The cache as one operation may use it. A fact is current if a lease has covered it since it was read, if this client has a change of it
 * pending, or if it was read after the operation began. For any other the view starts the read and throws `Miss`. So an operation is a
 * synchronous function, and what it decides and changes in its last attempt is atomic.
 */
export class View {
  /** Any cached dentry will do, because the commit is going to check it. */
  mayGuess = false;
  hasGuessed = false;
  /** The oldest fact of this attempt that no lease covers. */
  oldestUnleasedAt = Infinity;
  /** A guess or a commit of this operation has been wrong. */
  private isWary = false;
  private spaceRequests = 0;
  private asked: Map<ObjectLease, LeaseLevel> | undefined;

  constructor(
    private readonly context: Context,
    readonly syscall: string,
    private startedAt = context.cache.tick(),
  ) {}

  /** Before each attempt. */
  reset(): void {
    [this.mayGuess, this.hasGuessed, this.oldestUnleasedAt] = [false, false, Infinity];
  }

  /** From now on only what is read again counts. */
  distrust(): void {
    [this.isWary, this.startedAt] = [true, this.context.cache.tick()];
  }

  error(code: DfsError['code'], node: Node, name?: Buffer, detail?: string): DfsError {
    const path = name ? `${node.id === ROOT_ID ? '' : node.path}/${name.toString()}` : node.path;
    return new DfsError(code, this.syscall, path, detail);
  }

  /** Whether this client holds the lease at a level. Each operation asks the targets at most once. */
  holds(lease: ObjectLease, owner: Node | undefined, level: LeaseLevel): boolean {
    const { cache, loader } = this.context;
    if (!this.takesLeases) return false;
    if (cache.leases.holds(lease, level)) return true;
    if ((this.asked?.get(lease) ?? LeaseLevel.NONE) >= level || !cache.leases.mayGet(lease, level)) return false;
    (this.asked ??= new Map()).set(lease, level);
    return waitFor(this.afterWrites(owner, () => loader.lease(lease, owner, level)));
  }

  /** Whether changes of a node's object may be buffered. If so, its content is known. */
  isExclusive(subject: Node | Holder): boolean {
    const owner = 'owner' in subject ? subject.owner : subject;
    const { lease } = subject;
    if (!lease || this.context.journal.isReplaying || !this.holds(lease, owner, LeaseLevel.EXCLUSIVE)) return false;
    if (owner) this.content(owner, true);
    return true;
  }

  /** Whether the targets have granted this much space. Each operation asks them at most twice: the first reply may be to an earlier request. */
  hasSpace(needs: SpaceNeeds): boolean {
    const { space } = this.context.cache.leases;
    if (space.cover(needs)) return true;
    const renewing = this.spaceRequests++ < 2 ? space.renew(needs) : undefined;
    return renewing ? waitFor(renewing) : false;
  }

  /** The entries of a directory. ENOTDIR for another kind of node. */
  directory(node: Node): Holder {
    if (!node.directory) throw this.error('ENOTDIR', node);
    return node.directory;
  }

  /** What a name leads to. `after`: a tick after which it must have been read, unless it is leased. `needsContent`: `content` is called next. */
  entry(holder: Holder, name: Buffer, after = 0, needsContent = false): Node | undefined {
    const dentry = holder.entries.get(keyOf(name));
    if (dentry?.batch) {
      // A change without a lease may still turn out to be a conflict.
      if (dentry.batch.isChecked) waitFor(dentry.batch.done);
      return dentry.node;
    }
    const { cache, loader } = this.context;
    const at = dentry?.node && cache.isEvicted(dentry.node) ? 0 : (dentry?.at ?? holder.completeAt);
    const mayGuess = this.mayGuess && !this.isWary && at > 0 && !cache.isLeased(at, holder.lease);
    if (mayGuess) [this.hasGuessed, this.oldestUnleasedAt] = [true, 0];
    else if (!this.isCurrent(at, holder.lease, holder.owner, after)) {
      const level = this.takesLeases ? LeaseLevel.SHARED : LeaseLevel.NONE;
      waitFor(loader.lookUp(holder, name, needsContent && !dentry?.node ? level : undefined));
    }
    return dentry?.node;
  }

  /** Whether the cache has every entry of a directory, and may use it. */
  isComplete(holder: Holder): boolean {
    const { cache } = this.context;
    if (!this.isCurrent(holder.completeAt, holder.lease, holder.owner)) return false;
    for (const { batch, node } of holder.entries.values()) {
      if (batch?.isChecked) waitFor(batch.done);
      if (node && cache.isEvicted(node)) return false;
    }
    return true;
  }

  /**
   * Makes `node.inode` current. False when the node has no entry that this client knows of: then `state` or `absence` says why, and `inode`
   * is as it was last seen.
   */
  record(node: Node, after = 0): boolean {
    this.decided(node);
    if (node.state !== 'linked') return false;
    const { home, absence } = node;
    if (!absence && this.entry(home.holder, home.name, after) === node) {
      if (home.holder.entries.get(home.key) === home && !home.isReference) return true;
      // Reads that have overtaken each other have left its new home unknown.
      waitFor(this.context.loader.entry(home.holder, home.name));
    }
    if (this.hasGuessed) throw this.error('ESTALE', node);
    if (node.lease) this.content(node);
    // The kernel looks a path up again after ESTALE, but it cannot do that for a descriptor or a working directory.
    const searches = node.openCount > 0 || node.directory !== undefined;
    if (absence?.epoch === node.content.epoch && (absence.isSearched || !searches)) return false;
    const { journal, loader } = this.context;
    return waitFor(journal.flushAll().then(() => loader.locate(node, searches)));
  }

  /** Waits for a change of the node that may still be rolled back as a conflict. */
  decided(node: Node): void {
    const pending = node.batches.at(-1);
    if (pending?.isChecked) waitFor(pending.done);
  }

  /** As `record`, but ENOENT for a node that was removed, and ESTALE for one that another client has moved to an unknown place. */
  linked(node: Node): void {
    if (this.record(node)) return;
    const isGone = node.state !== 'linked' || (node.directory !== undefined && node.absence?.isRemoved === true);
    throw this.error(isGone ? 'ENOENT' : 'ESTALE', node, undefined, 'it was removed or renamed');
  }

  /** Makes `node.content` current. `isLeased`: what was read before the lease was granted does not count. */
  content(node: Node, isLeased = false): void {
    if (!this.hasContent(node, isLeased)) waitFor(this.loadContent(node));
  }

  /** As `content`, but it requests no lease: a recall may be waiting for the caller. */
  contentWithoutLease(node: Node): void {
    const { contentAt, hasBufferedContent, state, lease } = node;
    if (hasBufferedContent || state === 'freed' || this.context.cache.isLeased(contentAt, lease)) return;
    if (contentAt < this.startedAt) waitFor(this.loadContent(node));
  }

  /** Makes everything current that `stat` shows. */
  attributes(node: Node): void {
    if (node.lease && !this.hasContent(node, false)) {
      // Without leases the entry is needed too, and can be read meanwhile.
      const loading = this.loadContent(node);
      try {
        if (!node.absence && node.state === 'linked') this.entry(node.home.holder, node.home.name);
      } catch (error) {
        if (error instanceof Miss) waitFor(Promise.all([loading, error.wait]));
        throw error;
      }
      waitFor(loading);
    }
    if (this.record(node, this.emptySince(node))) node.linkedEpoch = node.content.epoch;
    if (!isFile(node.inode)) return;
    if (node.isContentLost) throw this.error('ESTALE', node, undefined, 'the file was removed');
    if (node.content.storedBytes !== undefined || node.absence?.isRemoved) return;
    waitFor(this.context.journal.flush(node).then(() => this.afterWrites(node, () => this.context.loader.storedBytes(node))));
  }

  /** The object of a removed file looks like that of an emptied one. For those, the tick after which the entry must have been read. */
  emptySince({ content, inode, contentReadAt }: Node): number {
    return content.size === 0n && content.epoch !== 0n && isFile(inode) ? contentReadAt : 0;
  }

  /** All extended attributes of a node whose record is current. */
  xattrs(node: Node): Xattrs {
    const { home } = node;
    const { journal, loader } = this.context;
    if (node.state !== 'linked' || this.isCurrent(node.xattrsAt, home.holder.lease, home.holder.owner)) return node.xattrs;
    if (home.batch && node.xattrsAt > home.holder.lease.heldSince) return node.xattrs;
    return waitFor(journal.flush(node).then(() => loader.xattrs(node)));
  }

  private get takesLeases(): boolean {
    const { usesLeases, isImmutable } = this.context.options;
    return usesLeases && !isImmutable && !this.isWary;
  }

  private hasContent(node: Node, isLeased: boolean): boolean {
    if (node.hasBufferedContent || node.state === 'freed') return true;
    return this.isCurrent(node.contentAt, node.lease as ObjectLease, node, isLeased ? Infinity : 0);
  }

  private loadContent(node: Node): Promise<void> {
    return this.afterWrites(node, () => this.context.loader.contents([node], LeaseLevel.NONE));
  }

  /** The store must have what was acknowledged before it is asked for a file's size. */
  private afterWrites(node: Node | undefined, read: () => Promise<void>): Promise<void> {
    return this.context.streams.settled(node)?.then(read) ?? read();
  }

  private isCurrent(at: number, lease: ObjectLease, owner: Node | undefined, after = 0): boolean {
    const { cache, options } = this.context;
    if ((options.isImmutable || this.holds(lease, owner, LeaseLevel.SHARED)) && cache.isLeased(at, lease)) return true;
    if (at < this.startedAt || at < after || at < this.context.generations.beganAt) return false;
    this.oldestUnleasedAt = Math.min(this.oldestUnleasedAt, at);
    return true;
  }
}
