import type { ObjectLease } from '@daos/client';
import { grantCost } from '@daos/common';

import { COMMIT_EPOCH, type InodeChange, type WholeEntry } from '../../entry.js';
import { isFile } from '../../layout.js';
import { keyOf } from '../cache/inode_cache.js';
import { NO_CONTENT, type Dentry, type Holder, type Node } from '../cache/node.js';
import type { Context } from '../context.js';
import { reach } from '../store/reach.js';
import { waitFor, type View } from '../view.js';
import { Step } from './step.js';
import { SHARED_BYTES_MIN } from './extents.js';

/** Punching an object in all its groups takes as much of a transaction as so many other operations. */
const WIDE_PUNCH_WEIGHT = 8;
/** A name and its inode. */
const ENTRY_BYTES = 512;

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
  /** The granted space that it takes, by target. */
  readonly space = new Map<number, number>();
  private readonly leases: ObjectLease[] = [];
  private readonly effects: ((step: Step) => void)[] = [];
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

  /** As `claims`, for a write to a file, which also needs space. */
  claimsRange(node: Node, offset: bigint, length: number): boolean {
    const reaching = reach(this.context.store, node.inode, offset + BigInt(length));
    if (reaching) waitFor(reaching);
    return this.claims(node) && this.reserves(this.context.store.targetsOf(node.inode, offset, length), length);
  }

  /** It depends on more than exclusive leases can cover. */
  needsCheck(): void {
    this.hasAllLeases = false;
  }

  /** It belongs to an open file, whose `flush` makes it durable. */
  deferToClose(): void {
    if (this.context.options.durability === 'close') this.isDurable = false;
  }

  /** Changes the cache. */
  apply(isLeased: boolean): Step {
    const step = new Step(isLeased && !this.isDurable ? this.view.syscall : undefined);
    step.isNameless = this.dentries.length === 0 && this.nodes.length > 0 && this.nodes.every(({ state }) => state === 'orphan');
    for (const effect of this.effects) effect(step);
    for (const node of this.anchored) step.anchored.add(node);
    for (const node of this.nodes) step.touchNode(node);
    return step;
  }

  /** Creates an inode under a name, or as an orphan without one. Returns how to get its node once the change is applied. */
  create(holder: Holder, name: Buffer | undefined, entry: WholeEntry): () => Node {
    const { cache, options } = this.context;
    const { inode, target, xattrs } = entry;
    // An orphan's home is only a placeholder: no name contains a slash.
    const dentry = name ? this.replaces(holder, name, entry) : cache.dentry(holder, '/');
    if (!name) this.joinSession();
    let node: Node;
    this.effects.push((step) => {
      node = cache.add(inode, dentry);
      this.nodes.push(node);
      if (node.lease && options.usesLeases) cache.leases.claimNew(node.lease);
      [node.target, node.xattrs, node.state] = [target, xattrs, name ? 'linked' : 'orphan'];
      node.contentAt = node.xattrsAt = cache.tick();
      if (node.directory) node.directory.completeAt = node.contentAt;
      step.touchRecord(node, true);
      if (name) this.set(step, dentry, node, false);
    });
    return () => node;
  }

  /** Makes a name lead to a node: as the home of its inode, or as a hard link. */
  put(holder: Holder, name: Buffer, node: Node, isReference: boolean): void {
    const dentry = this.replaces(holder, name, node);
    this.nodes.push(node);
    if (node.directory) this.predecessors.push(node.directory);
    this.effects.push((step) => {
      step.touchRecord(node);
      if (!isReference) {
        [node.home, node.state] = [dentry, 'linked'];
        node.xattrsAt = this.context.cache.tick();
        for (const value of node.xattrs.values()) step.bytes += value.length;
      }
      this.set(step, dentry, node, isReference);
    });
  }

  remove(holder: Holder, name: Buffer): void {
    const dentry = this.replaces(holder, name, undefined);
    this.effects.push((step) => this.set(step, dentry, undefined, false));
  }

  /** Changes attributes, and ctime with them. An extended attribute without a value is removed. */
  patch(node: Node, fields: InodeChange, xattrs: readonly (readonly [string, Buffer | undefined])[] = []): void {
    if (node.state === 'linked') {
      this.claims(node.home.holder);
      for (const value of xattrs.length > 0 ? xattrs.map(([, bytes]) => bytes) : [undefined])
        this.reservesIn(node.home.holder, value?.length ?? 0);
      this.dentries.push(node.home);
    }
    const setsMtime = fields.mtimeNs !== undefined && node.lease !== undefined;
    if (setsMtime) this.afterContent(node);
    this.nodes.push(node);
    this.effects.push((step) => {
      const change = step.patch(node, { ctimeNs: this.nowNs, ...fields, ...(setsMtime && { objectHlc: COMMIT_EPOCH }) });
      if (setsMtime) node.modifiedNs = undefined;
      if (xattrs.length === 0) return;
      const changed = new Map(node.xattrs);
      for (const [name, value] of xattrs) {
        if (value) changed.set(name, value);
        else changed.delete(name);
        change.xattrNames.add(name);
        step.bytes += value?.length ?? 0;
      }
      node.xattrs = changed;
    });
  }

  /** The change is right only if no other client has changed the node's extended attributes. */
  dependsOnXattrs(node: Node): void {
    this.effects.push((step) => (step.touchRecord(node).readsXattrs = true));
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
    this.effects.push((step) => {
      step.touchRecord(node);
      node.inode = { ...node.inode, ctimeNs: this.nowNs };
      node.state = staysOpen ? 'orphan' : 'freed';
      if (staysOpen) return;
      if (!node.content.isInFirstGroup) step.weight += WIDE_PUNCH_WEIGHT;
    });
  }

  /** Only after `claimsRange`. */
  write(node: Node, offset: bigint, data: Uint8Array, isAppend: boolean): void {
    this.modifies(node, (step) => {
      const file = step.touchFile(node);
      if (data.length < SHARED_BYTES_MIN) file.extents.write(offset, data);
      else {
        step.buffer = this.context.buffers.take(data.length);
        step.buffer.set(data);
        file.extents.share(offset, step.buffer);
      }
      file.isAppendOnly = isAppend;
      step.bytes += data.length;
      this.context.cache.grown(node, offset + BigInt(data.length), data.length);
    });
  }

  /** Truncates a file to 0 bytes. Only after `claims`. */
  empty(node: Node): void {
    this.modifies(node, (step) => {
      Object.assign(step.touchFile(node), { isTruncated: true, isAppendOnly: false });
      const { epoch, modifiedEpoch, isInFirstGroup } = node.content;
      node.content = { ...NO_CONTENT, epoch, modifiedEpoch, isInFirstGroup };
    });
  }

  private modifies(node: Node, effect: (step: Step) => void): void {
    this.claims(node);
    this.afterContent(node, false);
    this.nodes.push(node);
    this.effects.push((step) => {
      effect(step);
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

  private replaces(holder: Holder, name: Buffer, added: Pick<WholeEntry, 'target' | 'xattrs'> | undefined): Dentry {
    this.claims(holder);
    if (added)
      for (const { length } of [{ length: ENTRY_BYTES }, ...(added.target ? [added.target] : []), ...added.xattrs.values()])
        this.reservesIn(holder, length);
    const dentry = this.context.cache.dentry(holder, keyOf(name));
    this.dentries.push(dentry);
    if (added && holder.owner) this.anchored.push(holder.owner);
    return dentry;
  }

  /** Without space the change is committed at once and alone, so that its own call fails if it does not fit. */
  private reserves(targets: readonly number[], valueBytes: number): boolean {
    for (const target of targets) this.space.set(target, (this.space.get(target) ?? 0) + grantCost(valueBytes));
    return (this.hasAllLeases &&= this.view.hasSpace(this.space));
  }

  private reservesIn({ lease }: Holder, valueBytes: number): void {
    this.reserves(
      lease.links.map(({ target }) => target),
      valueBytes,
    );
  }

  private set(step: Step, dentry: Dentry, node: Node | undefined, isReference: boolean): void {
    const { holder } = dentry;
    // Making another dentry may have evicted this one.
    holder.entries.set(dentry.key, dentry);
    step.touchDentry(dentry, true);
    [dentry.node, dentry.isReference] = [node, isReference];
    if (holder.owner) holder.owner.modifiedNs = this.nowNs;
  }

  private joinSession(): void {
    const joining = this.context.store.joinSession();
    if (joining) waitFor(joining);
  }
}
