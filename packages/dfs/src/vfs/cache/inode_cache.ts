import type { LeaseLevel, LeaseSession, ObjectLease } from '@daos/client';
import { objectIdToKey, type Epoch, type ObjectId } from '@daos/common';
import type { Timer } from '@daos/gurt';

import { DfsError } from '../../error.js';
import { ROOT_NAME, isDirectory, isFile, type Inode } from '../../layout.js';
import { sharedName } from '../../namespace/shared_inodes.js';
import { timeOfEpoch } from '../../stat.js';
import { EAGER_XATTRS, type Content, type StoredEntry } from '../store/store.js';
import { ROOT_ID, type NodeId, type Reference, type VfsOptions } from '../types.js';
import { Dentry, Holder, NO_CONTENT, Node, type ContentRead } from './node.js';

/** About 1.5 KB each. */
const NODES_MAX = 65_536;
/** Negative dentries and hard links. */
const LOOSE_MAX = 16_384;
const TRIM_INTERVAL_MS = 20;

/** Stores or drops what a recalled lease has covered. */
export type OnRecall = (subject: Node | Holder, level: LeaseLevel, isLost: boolean) => Promise<void> | undefined;

/** The inodes and dentries that a Vfs knows. It takes in what was read from the store, and evicts what is not in use. */
export class InodeCache {
  readonly root: Node;
  readonly leases: LeaseSession;
  readonly nodesMax: number;
  /** In the order in which they are considered for eviction. */
  private readonly byId = new Map<NodeId, Node>();
  private readonly byAlias = new Map<NodeId, Node>();
  private readonly byOid = new Map<bigint, Node>();
  /** The dkeys of the superblock's object. */
  private readonly singles = new Map<string, Holder>();
  private readonly loose = new Set<Dentry>();
  private lastId = ROOT_ID - 1;
  private lastNs = 0n;
  private trimmer: Timer | undefined;

  constructor(
    private readonly options: VfsOptions,
    private readonly onRecall: OnRecall,
  ) {
    this.leases = options.store.leases;
    this.nodesMax = options.nodesMax ?? NODES_MAX;
    const home = this.dentry(this.single(ROOT_NAME), keyOf(ROOT_NAME));
    this.root = home.node = this.add(options.store.rootInode, home);
  }

  get nodes(): IterableIterator<Node> {
    return this.byId.values();
  }

  get isFull(): boolean {
    return this.byId.size > this.nodesMax;
  }

  tick(): number {
    return this.leases.tick();
  }

  /** The time of a change. It increases strictly, and is after the commits so far, so that files compare as they were written. */
  nowNs(): bigint {
    const wallNs = BigInt(Math.floor(this.options.clock.wallMs())) * 1_000_000n;
    // A wall clock that was set back by more than servers' clocks may differ is believed.
    return (this.lastNs = wallNs > this.lastNs || this.lastNs - wallNs > 1_000_000_000n ? wallNs : this.lastNs + 1n);
  }

  /** ESTALE for an ID that the caller holds no reference to. */
  get(id: NodeId): Node {
    const node = this.peek(id);
    if (!node) throw new DfsError('ESTALE', 'lookup', `inode ${id}`);
    node.isRecentlyUsed = true;
    return node;
  }

  peek(id: NodeId): Node | undefined {
    return this.byId.get(id) ?? this.byAlias.get(id);
  }

  addAlias(node: Node): void {
    (node.aliases ??= []).push(++this.lastId);
    this.byAlias.set(this.lastId, node);
    node.currentLookups = 0;
  }

  find(oid: ObjectId): Node | undefined {
    return this.byOid.get(objectIdToKey(oid));
  }

  /** Dentries of hard links outlive their node; they count as unknown then. */
  isEvicted(node: Node): boolean {
    return this.byId.get(node.id) !== node;
  }

  /** Whether a fact has been covered by a lease ever since it was read. */
  isLeased(at: number, lease: ObjectLease | undefined): boolean {
    return this.leasedForMs(at, lease) > 0;
  }

  /** For how much longer such a fact is certain to hold unless its lease is recalled; 0 when it is not leased. */
  leasedForMs(at: number, lease: ObjectLease | undefined): number {
    if (this.options.isImmutable) return at > 0 ? Infinity : 0;
    return lease ? this.leases.coversForMs(lease, at) : 0;
  }

  add(inode: Inode, home: Dentry): Node {
    const node = new Node(++this.lastId, inode, home);
    if (isFile(inode) || isDirectory(inode)) {
      node.lease = this.leases.lease(inode.oid, undefined, { recalled: (level, isLost) => this.onRecall(node, level, isLost) });
      if (isDirectory(inode)) node.directory = new Holder(inode.oid, node.lease, node);
    }
    this.byId.set(node.id, node);
    this.byOid.set(objectIdToKey(inode.oid), node);
    if (this.isFull) this.trimmer ??= this.options.clock.setTimer(TRIM_INTERVAL_MS, () => this.trim());
    return node;
  }

  /** The holder of one dkey of the superblock's object. */
  single(name: Buffer): Holder {
    const key = keyOf(name);
    const known = this.singles.get(key);
    if (known) return known;
    const { superblockOid } = this.options.store;
    const lease = this.leases.lease(superblockOid, name, { recalled: (level, isLost) => this.onRecall(holder, level, isLost) });
    const holder: Holder = new Holder(superblockOid, lease, undefined);
    this.singles.set(key, holder);
    return holder;
  }

  /** The dentry of a name. A new one says what the holder's completeness says. */
  dentry(holder: Holder, key: string): Dentry {
    let dentry = holder.entries.get(key);
    if (dentry) {
      // As the newest it cannot be evicted by the next dentry that the caller makes.
      if (this.loose.delete(dentry)) this.loose.add(dentry);
      return dentry;
    }
    holder.entries.set(key, (dentry = new Dentry(holder, key)));
    [dentry.at, dentry.floor] = [holder.completeAt, holder.floor];
    this.loosened(dentry);
    return dentry;
  }

  /** Makes a dentry evictable unless it is the home of a node, with which it is evicted. */
  loosened(dentry: Dentry): void {
    if (isHome(dentry) || this.loose.add(dentry).size <= Math.min(LOOSE_MAX, this.nodesMax)) return;
    const oldest = this.loose.values().next().value as Dentry;
    this.loose.delete(oldest);
    if (!isHome(oldest) && !oldest.batch) this.remove(oldest);
  }

  /** Takes in an entry whose read began at the tick `at`. */
  install(holder: Holder, key: string, found: StoredEntry | undefined, at: number): void {
    const dentry = this.dentry(holder, key);
    if (dentry.batch || at < dentry.floor || at < dentry.at) return;
    const home = found?.sharedId ? this.sharedDentry(found.sharedId) : dentry;
    const node = found && (this.find(found.inode.oid) ?? this.add(found.inode, home));
    [dentry.node, dentry.isReference, dentry.at] = [node, home !== dentry, at];
    if (!node || home !== dentry) this.loosened(dentry);
    else this.loose.delete(dentry);
    if (!found || !node || !this.mayRehome(node, home, at)) return;
    this.loose.delete(home);
    [home.node, home.at] = [node, at];
    if (node.home !== home) {
      if (node.home !== dentry && node.home.node === node) this.remove(node.home);
      node.xattrsAt = 0;
    }
    node.xattrs = withEager(node, found);
    [node.home, node.inode, node.target, node.state, node.absence] = [home, found.inode, found.target, 'linked', undefined];
  }

  /** Call it before the store is asked for a node's content, and `installContent` afterwards, whatever the outcome. */
  beginContentRead(node: Node, begunAt = this.tick()): ContentRead {
    const read = { node, begunAt, added: node.streamedEnd > 0n ? this.contentUpTo(node, node.streamedEnd) : undefined };
    (node.contentReads ??= []).push(read);
    return read;
  }

  /** Takes in the state of an object. `isLeased`: the target has read it after granting the lease that is held now. */
  installContent(read: ContentRead, found: Content | undefined, isLeased: boolean): void {
    const { node, begunAt, added } = read;
    node.contentReads = node.contentReads?.length === 1 ? undefined : node.contentReads?.filter((other) => other !== read);
    const at = isLeased && !added ? this.tick() : begunAt;
    if (!found || node.hasBufferedContent || begunAt < node.contentFloor || at < node.contentAt) return;
    const known = node.content;
    const content = added ? merged(added, found) : found;
    const isSame = content.epoch === known.epoch && content.size === known.size;
    if (!isSame) node.hasNewContent = true;
    if (!isSame && node.directory?.batches.length === 0) this.leases.stillContended(node.directory.lease);
    // Counting is slow, and a program may ask after each of its writes.
    const keepsCount = content.storedBytes === undefined && node.contentAt > 0 && (isSame || node.writerCount > 0);
    node.content = keepsCount ? { ...content, storedBytes: storedAfter(known, content.size - known.size, content.size) } : content;
    [node.contentAt, node.contentReadAt] = [at, this.tick()];
  }

  /** After this client has written `length` bytes that end at `end`. */
  grown(node: Node, end: bigint, length: number): void {
    const { content } = node;
    const added = this.contentUpTo(node, end);
    const grown = merged(added, content);
    node.content = { ...grown, storedBytes: storedAfter(content, BigInt(length), grown.size) };
    for (const read of node.contentReads ?? []) read.added = merged(added, read.added ?? NO_CONTENT);
  }

  /** After a modification of the node's object at an epoch. `counts`: for its mtime. */
  stored(node: Node, epoch: Epoch, counts = true): void {
    const ns = timeOfEpoch(epoch);
    if (ns > this.lastNs) this.lastNs = ns;
    node.dataFloor = this.tick();
    const added = { ...NO_CONTENT, epoch, modifiedEpoch: counts ? epoch : 0n };
    node.content = merged(added, node.content);
    for (const read of node.contentReads ?? []) read.added = merged(added, read.added ?? NO_CONTENT);
  }

  /** After a change of the object whose result is unknown. */
  invalidateContent(node: Node): void {
    node.contentAt = 0;
    node.contentFloor = node.dataFloor = this.tick();
  }

  /** Evicts a node at once if it is gone for good and nothing refers to it. */
  release(node: Node): void {
    if (node.state === 'freed' && node.lookups === 0 && this.isIdle(node)) this.evict(node);
  }

  close(): void {
    this.trimmer?.cancel();
    for (const { lease } of [...this.byId.values(), ...this.singles.values()]) if (lease) this.leases.forget(lease);
  }

  private sharedDentry(sharedId: ObjectId): Dentry {
    const name = sharedName(sharedId);
    return this.dentry(this.single(name), keyOf(name));
  }

  private contentUpTo(node: Node, end: bigint): Content {
    return { ...NO_CONTENT, size: end, isInFirstGroup: end <= this.options.store.chunkSizeOf(node.inode) };
  }

  /** Whether a read that has found the node at `home` is newer than what is known of it. */
  private mayRehome(node: Node, home: Dentry, at: number): boolean {
    const known = node.home;
    if (home.batch || known.batch || at < Math.max(home.floor, home.at, known.floor)) return false;
    return known === home || known.node !== node || known.isReference || (at > known.at && !this.isLeased(known.at, known.holder.lease));
  }

  private isIdle(node: Node): boolean {
    if (node === this.root || node.openCount > 0 || node.batches.length > 0 || node.home.batch || node.modifiedNs !== undefined)
      return false;
    if (!node.directory) return true;
    for (const dentry of node.directory.entries.values()) if (dentry.batch || isHome(dentry)) return false;
    return true;
  }

  /** A clock sweep down to seven eighths of the limit. The kernel is asked to return what only it refers to. */
  private trim(): void {
    const referenced: Reference[] = [];
    const target = (this.nodesMax * 7) / 8;
    let left = 2 * this.byId.size;
    for (const node of this.byId.values()) {
      if (left-- === 0 || this.byId.size - referenced.length <= target) break;
      const isCandidate = !node.isRecentlyUsed && !node.unreadIn && this.isIdle(node);
      node.isRecentlyUsed = false;
      if (isCandidate && node.lookups === 0) {
        this.evict(node);
        continue;
      }
      this.byId.delete(node.id);
      this.byId.set(node.id, node);
      if (!isCandidate) continue;
      node.isRecentlyUsed = true;
      referenced.push(node.reference);
    }
    void this.options.kernel.prune(referenced).then(() => {
      for (const { node: id } of referenced) {
        const node = this.peek(id);
        if (node?.lookups === 0 && this.isIdle(node)) this.evict(node);
      }
      this.trimmer = undefined;
    });
  }

  private evict(node: Node): void {
    if (!this.byId.delete(node.id)) return;
    for (const id of node.aliases ?? []) this.byAlias.delete(id);
    this.byOid.delete(objectIdToKey(node.oid));
    if (node.lease) this.leases.forget(node.lease);
    if (node.home.node === node) this.remove(node.home);
  }

  private remove(dentry: Dentry): void {
    const { holder, key } = dentry;
    if (holder.entries.get(key) !== dentry) return;
    holder.entries.delete(key);
    holder.floor = Math.max(holder.floor, dentry.floor);
    if (dentry.node || dentry.at < holder.completeAt) [holder.completeAt, holder.evictedAt] = [0, this.tick()];
    if (holder.owner || this.singles.get(key) !== holder) return;
    this.singles.delete(key);
    this.leases.forget(holder.lease);
  }
}

function isHome(dentry: Dentry): boolean {
  return dentry.node?.home === dentry;
}

export function keyOf(name: Buffer): string {
  return name.toString('latin1');
}

/** The node's extended attributes, with the eager ones as they were just read. */
function withEager({ xattrs }: Node, found: StoredEntry): Node['xattrs'] {
  return xattrs.size === 0 ? found.xattrs : new Map([...[...xattrs].filter(([name]) => !EAGER_XATTRS.includes(name)), ...found.xattrs]);
}

/** `b` with what `a` has added to it. */
function merged(a: Content, b: Content): Content {
  const max = (x: bigint, y: bigint): bigint => (x > y ? x : y);
  return {
    size: max(a.size, b.size),
    epoch: max(a.epoch, b.epoch),
    modifiedEpoch: max(a.modifiedEpoch, b.modifiedEpoch),
    storedBytes: b.storedBytes,
    isInFirstGroup: a.isInFirstGroup && b.isInFirstGroup,
  };
}

/** An estimate: every added byte counts as new, up to the size. */
function storedAfter({ storedBytes }: Content, addedBytes: bigint, size: bigint): bigint | undefined {
  if (storedBytes === undefined) return undefined;
  const bytes = addedBytes > 0n ? storedBytes + addedBytes : storedBytes;
  return bytes < size ? bytes : size;
}
