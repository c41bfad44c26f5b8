import type { ObjectLease } from '@daos/client';

import type { InodeChange } from '../../entry.js';
import { isFile, type Inode } from '../../layout.js';
import { keyOf } from '../cache/inode_cache.js';
import { NO_CONTENT, type Dentry, type Holder, type Node } from '../cache/node.js';
import type { Context } from '../context.js';
import { COMMIT_EPOCH, type Xattrs } from '../store/store.js';
import { waitFor, type View } from '../view.js';
import type { Batch } from './batch.js';
import { Extents } from './extents.js';

/** Punching an object in all its groups takes as much of a transaction as so many other operations. */
const WIDE_PUNCH_WEIGHT = 8;

/** What a new inode is made of. */
export interface NewNode {
  readonly inode: Inode;
  readonly target: Buffer | undefined;
  readonly xattrs: Xattrs;
}

/** What one attempt of an operation wants to change. Nothing happens until the journal applies it, so the attempt may still be abandoned. */
export class Change {
  /** The call returns only when the change is durable. */
  isDurable: boolean;
  readonly dentries: Dentry[] = [];
  readonly nodes: Node[] = [];
  /** Directories whose pending changes must be stored before this one. */
  readonly predecessors: Holder[] = [];
  /** Directories that must stay where they are. */
  readonly anchored: Node[] = [];
  private readonly leases: ObjectLease[] = [];
  private readonly effects: ((batch: Batch) => void)[] = [];
  private hasAllLeases = true;
  private timeNs: bigint | undefined;

  constructor(
    private readonly context: Context,
    private readonly view: View,
  ) {
    this.isDurable = context.options.durability !== 'async';
  }

  get isEmpty(): boolean {
    return this.effects.length === 0;
  }

  /** Exclusive leases cover all that it changes, and have done so since before it read anything without a lease. */
  get isLeased(): boolean {
    return this.hasAllLeases && this.leases.every(({ heldSince }) => heldSince < this.view.oldestUnleasedAt);
  }

  get nowNs(): bigint {
    return (this.timeNs ??= this.context.cache.nowNs());
  }

  /** Takes the exclusive lease of something that is going to change, if the operation can still have all that it needs. */
  claims(subject: Node | Holder): boolean {
    this.hasAllLeases &&= this.view.isExclusive(subject);
    if (subject.lease) this.leases.push(subject.lease);
    return this.hasAllLeases;
  }

  /** It depends on more than exclusive leases can cover. */
  needsCheck(): void {
    this.hasAllLeases = false;
  }

  /** It belongs to an open file, whose `flush` makes it durable. */
  deferToClose(): void {
    if (this.context.options.durability === 'close') this.isDurable = false;
  }

  apply(batch: Batch): void {
    for (const effect of this.effects) effect(batch);
    for (const node of this.anchored) batch.anchored.add(node);
    if (this.isDurable || batch.isChecked) return;
    for (const node of this.nodes) batch.touchNode(node).isAcknowledged = true;
  }

  /** Creates an inode under a name, or as an orphan without one. Returns how to get its node once the change is applied. */
  create(holder: Holder, name: Buffer | undefined, { inode, target, xattrs }: NewNode): () => Node {
    const { cache, options } = this.context;
    // An orphan's home is only a placeholder: no name contains a slash.
    const dentry = name ? this.replaces(holder, name, true) : cache.dentry(holder, '/');
    if (!name) this.joinSession();
    let node: Node;
    this.effects.push((batch) => {
      node = cache.add(inode, dentry);
      this.nodes.push(node);
      if (node.lease && options.usesLeases) cache.leases.claimNew(node.lease);
      [node.target, node.xattrs, node.state] = [target, xattrs, name ? 'linked' : 'orphan'];
      node.contentAt = node.xattrsAt = cache.tick();
      if (node.directory) node.directory.completeAt = node.contentAt;
      batch.touchRecord(node, true);
      if (name) this.set(batch, dentry, node, false);
    });
    return () => node;
  }

  /** Makes a name lead to a node: as the home of its inode, or as a hard link. */
  put(holder: Holder, name: Buffer, node: Node, isReference: boolean): void {
    const dentry = this.replaces(holder, name, true);
    this.nodes.push(node);
    if (node.directory) this.predecessors.push(node.directory);
    this.effects.push((batch) => {
      batch.touchRecord(node);
      if (!isReference) {
        [node.home, node.state] = [dentry, 'linked'];
        node.xattrsAt = this.context.cache.tick();
        for (const value of node.xattrs.values()) batch.bytes += value.length;
      }
      this.set(batch, dentry, node, isReference);
    });
  }

  remove(holder: Holder, name: Buffer): void {
    const dentry = this.replaces(holder, name, false);
    this.effects.push((batch) => this.set(batch, dentry, undefined, false));
  }

  /** Changes attributes, and ctime with them. An extended attribute without a value is removed. */
  patch(node: Node, fields: InodeChange, xattrs: readonly (readonly [string, Buffer | undefined])[] = []): void {
    if (node.state === 'linked') {
      this.claims(node.home.holder);
      this.dentries.push(node.home);
    }
    const setsMtime = fields.mtimeNs !== undefined && node.lease !== undefined;
    if (setsMtime) this.afterContent(node);
    this.nodes.push(node);
    this.effects.push((batch) => {
      const change = batch.patch(node, { ctimeNs: this.nowNs, ...fields, ...(setsMtime && { objectHlc: COMMIT_EPOCH }) });
      if (setsMtime) node.modifiedNs = undefined;
      if (xattrs.length === 0) return;
      const changed = new Map(node.xattrs);
      for (const [name, value] of xattrs) {
        if (value) changed.set(name, value);
        else changed.delete(name);
        change.xattrNames.add(name);
        batch.bytes += value?.length ?? 0;
      }
      node.xattrs = changed;
    });
  }

  /** The change is right only if no other client has changed the node's extended attributes. */
  dependsOnXattrs(node: Node): void {
    this.effects.push((batch) => (batch.touchRecord(node).readsXattrs = true));
  }

  /** For a node that has lost its last link, or an orphan that is closed. An open file becomes an orphan. */
  free(node: Node): void {
    const staysOpen = node.openCount > 0 && isFile(node.inode);
    if (staysOpen) {
      this.joinSession();
      this.view.xattrs(node);
    } else if (node.lease) {
      this.claims(node);
      this.afterContent(node, false);
    }
    this.nodes.push(node);
    this.effects.push((batch) => {
      batch.touchRecord(node);
      node.inode = { ...node.inode, ctimeNs: this.nowNs };
      node.state = staysOpen ? 'orphan' : 'freed';
      if (staysOpen) return;
      if (!node.content.isInFirstGroup) batch.weight += WIDE_PUNCH_WEIGHT;
    });
  }

  /** Only under the file's exclusive lease, as is `empty`. */
  write(node: Node, offset: bigint, data: Uint8Array, isAppend: boolean): void {
    this.modifies(node, (batch) => {
      const file = batch.touchFile(node);
      const before = file.extents.count;
      file.extents.write(offset, data);
      file.isAppendOnly &&= isAppend;
      batch.bytes += data.length;
      batch.weight += file.extents.count - before;
      this.context.cache.grown(node, offset + BigInt(data.length), data.length);
    });
  }

  /** Truncates a file to 0 bytes. */
  empty(node: Node): void {
    this.modifies(node, (batch) => {
      Object.assign(batch.touchFile(node), { extents: new Extents(), isTruncated: true, isAppendOnly: false });
      const { epoch, modifiedEpoch, isInFirstGroup } = node.content;
      node.content = { ...NO_CONTENT, epoch, modifiedEpoch, isInFirstGroup };
    });
  }

  private modifies(node: Node, effect: (batch: Batch) => void): void {
    this.claims(node);
    this.afterContent(node, false);
    this.nodes.push(node);
    this.effects.push((batch) => {
      if (node.lease && !node.hasBufferedContent) node.lease.wasFenced = false;
      effect(batch);
      node.modifiedNs = this.nowNs;
    });
  }

  /** Orders the change after the node's writes, or after the changes of its entries. */
  private afterContent(node: Node, needsEpoch = true): void {
    const storing = this.context.streams.settled(node);
    if (storing) waitFor(storing);
    if (needsEpoch && !this.claims(node)) this.view.content(node);
    if (node.directory) this.predecessors.push(node.directory);
  }

  private replaces(holder: Holder, name: Buffer, isAdded: boolean): Dentry {
    this.claims(holder);
    const dentry = this.context.cache.dentry(holder, keyOf(name));
    this.dentries.push(dentry);
    if (isAdded && holder.owner) this.anchored.push(holder.owner);
    return dentry;
  }

  private set(batch: Batch, dentry: Dentry, node: Node | undefined, isReference: boolean): void {
    const { holder } = dentry;
    // Making another dentry may have evicted this one.
    holder.entries.set(dentry.key, dentry);
    batch.touchDentry(dentry, true);
    [dentry.node, dentry.isReference] = [node, isReference];
    if (holder.owner) holder.owner.modifiedNs = this.nowNs;
  }

  private joinSession(): void {
    const joining = this.context.store.joinSession();
    if (joining) waitFor(joining);
  }
}
