import { objectIdToKey, type ObjectId } from '@daos/common';
import { sharedName, type DfsDirectory, type DfsStat, type FoundEntry, type Inode, type Sighting } from '@daos/dfs';

import type { StoredBytes } from '../content/stored_bytes.js';
import type { WriteFailure } from '../content/write_behind.js';
import type { RecentStat, StatBeforeWrites } from './recent_attributes.js';
import { NEVER_TRUSTED, TRUSTED_NAMES_MAX, Ways, wayKey, wayOf, type Way } from './ways.js';

/** The kernel's number of the folder that is mounted. */
export const ROOT_NODE = 1n;

/** Bits of a node's number that say which container it is of. */
const PART_SHIFT = 48n;

/** The number of the container that a node is of. */
export function partOf(node: bigint): number {
  return Number(node >> PART_SHIFT);
}

/** The kernel's number of a container's root. */
export function rootOf(part: number): bigint {
  return (BigInt(part) << PART_SHIFT) + ROOT_NODE;
}

/** Something that the kernel knows. It stays the same one when it is renamed. */
export class Node {
  /** References of the kernel. */
  lookups = 0;
  openCount = 0;
  /** Those of them that may write. */
  writerCount = 0;
  /** Those that may bring content into the kernel's cache. */
  cachingCount = 0;
  /** The name is gone, and what it named is here until nobody has it open. */
  isRemoved = false;
  /** This mount has removed it for good. Programs may still ask for its attributes, of a folder or a FIFO for instance. */
  isGone = false;
  /** Its attributes as they were last seen; undefined when this mount has written it since. */
  lastStat: DfsStat | undefined;
  /** See `RecentAttributes`. */
  recent: RecentStat | undefined;
  recentAt = 0;
  beforeWrites: StatBeforeWrites | undefined;
  seen: Sighting = { ms: performance.now(), epoch: 0n };
  /** See `lookAtFirstContent`. */
  isLookDue = false;
  /** Who may have locks of ranges, and through which open file. */
  rangeOwners: Map<string, bigint> | undefined;
  /** Ends with the last change of its names that has begun; see `NameChanges`. */
  changing: Promise<void> | undefined;
  changedAt = 0;
  /** The folder has become a link to a container: whoever looks its path up finds that. */
  isLink = false;
  /** Under which it is kept then. */
  hidden: Buffer | undefined;
  readonly ways = new Ways();
  /** Others have got locks of it that a program here still believes in: nothing is read or written until all have closed it. */
  hasLostLocks = false;
  /** Others may have had locks of it since the kernel read from it. */
  isOutdated = false;
  /** Ends when the kernel has dropped what it had read before that. */
  forgetting: Promise<void> | undefined;
  /** Epoch and size of the content that the kernel's cache holds. */
  cached: string | undefined;
  /** Of a file that has, or had, content. */
  stored: StoredBytes | undefined;
  /** Why bytes were not stored whose write had been answered. */
  writeFailure: WriteFailure | undefined;

  constructor(
    readonly id: bigint,
    readonly ino: bigint,
    readonly key: bigint,
    /** As it was when it was last seen. */
    public inode: Inode,
    /** Where it is found: the folder of its name, or of a file with several names what all of them lead to. Undefined for the root. */
    public parent: Node | undefined,
    public name: Buffer,
    /** Of a folder: open under that name. */
    public folder: DfsDirectory | undefined,
  ) {}

  get oid(): ObjectId {
    return this.inode.oid;
  }

  /** It has a name, and had it while these attributes were read. */
  wasSeen({ content: { epoch = 0n } }: DfsStat): void {
    this.seen = { ms: performance.now(), epoch };
  }

  get path(): string {
    if (!this.parent) return '/';
    const above = this.parent.path;
    return `${above === '/' ? '' : above}/${this.name.toString()}`;
  }
}

/** All nodes that the kernel refers to, by its number and by the object that they are. */
export class NodeTable {
  readonly root: Node;
  /** Stands for the place where the inodes are that names share. The kernel never sees it. */
  private readonly shared: Node;
  private readonly byId = new Map<bigint, Node>();
  private readonly byKey = new Map<bigint, Node>();
  /** By folder and name, as far as this mount has heard. */
  private readonly byName = new Map<string, Node>();
  private nextId: bigint;

  constructor(
    folder: DfsDirectory,
    shared: DfsDirectory,
    private readonly part: number,
    /** Hears of a name that another client has taken away, and when the kernel was last told of it. */
    private readonly onLost: (node: Node, way: Way, seenMs: number) => void = () => undefined,
  ) {
    this.shared = new Node(0n, 0n, 0n, shared.inode, undefined, Buffer.alloc(0), shared);
    const id = rootOf(part);
    this.nextId = id + 1n;
    this.root = new Node(id, BigInt(part) + 1n, objectIdToKey(folder.inode.oid), folder.inode, undefined, Buffer.from('/'), folder);
    this.byId.set(id, this.root);
    this.byKey.set(this.root.key, this.root);
  }

  /** Whether the kernel refers to anything, or a program has something open. */
  get isUsed(): boolean {
    return this.root.lookups > 0 || this.byId.size > 1;
  }

  get size(): number {
    return this.byId.size;
  }

  /** The nodes that were looked at longest ago by this method; they are the last ones from now on. */
  rotate(count: number): Node[] {
    const first: Node[] = [];
    for (const node of this.byId.values()) {
      if (first.length === count) break;
      first.push(node);
    }
    for (const node of first) {
      this.byId.delete(node.id);
      this.byId.set(node.id, node);
    }
    return first;
  }

  /** Where the kernel sees a node. */
  entrancesOf(node: Node): Way[] {
    return node.ways.keys().map(wayOf);
  }

  childrenOfRoot(): Node[] {
    return [...this.byId.values()].filter(({ parent }) => parent === this.root);
  }

  nodes(): IterableIterator<Node> {
    return this.byId.values();
  }

  get(id: bigint): Node | undefined {
    return this.byId.get(id);
  }

  /** A number that no node has, or will have. */
  unusedId(): bigint {
    return this.nextId++;
  }

  find(inode: Inode): Node | undefined {
    return this.byOid(inode.oid);
  }

  /** The node of an entry that was just read: another reference of the kernel. */
  refer(parent: Node, name: Buffer, found: Named, openFolder: () => DfsDirectory | undefined): Node {
    const { inode } = found;
    const key = objectIdToKey(inode.oid);
    let node = this.byKey.get(key);
    if (!node) {
      node = new Node(this.nextId++, inoOf(inode, this.part), key, inode, parent, Buffer.from(name), openFolder());
      this.byId.set(node.id, node);
      this.byKey.set(node.key, node);
    }
    node.inode = inode;
    node.isGone = false;
    // somebody else may have renamed it, or given it another name
    if (!node.isRemoved) this.named(node, parent, name, found);
    node.lookups++;
    return node;
  }

  /** It has got a second name: from now on it is found where its names lead. */
  share(node: Node, sharedId: ObjectId): void {
    node.parent = this.shared;
    node.name = sharedName(sharedId);
  }

  /** Another client has taken a name away from it. */
  lost(node: Node, way: Way): void {
    this.lose(node, wayKey(way));
  }

  /** The kernel is told of it under a name. */
  private named(node: Node, parent: Node, name: Buffer, { inode, sharedId }: Named): void {
    if ((inode.linkCount ?? 1) <= 1 && node.ways.size > 0) {
      const key = nameKey(parent, name);
      for (const other of node.ways.keys()) if (other !== key) this.lose(node, other);
    }
    if (!sharedId) {
      this.move(node, parent, name);
      return;
    }
    this.share(node, sharedId);
    this.addName(node, parent, name, (inode.linkCount ?? 1) <= TRUSTED_NAMES_MAX);
  }

  private lose(node: Node, key: string): void {
    const seenMs = node.ways.remove(key);
    if (this.byName.get(key) === node) this.byName.delete(key);
    if (seenMs !== undefined) this.onLost(node, wayOf(key), seenMs);
  }

  byOid(oid: ObjectId): Node | undefined {
    return this.byKey.get(objectIdToKey(oid));
  }

  /** What the kernel knows under a name. */
  at(parent: Node, name: Buffer): Node | undefined {
    return this.byName.get(nameKey(parent, name));
  }

  /** It has this name now, in place of all others. */
  move(node: Node, parent: Node, name: Buffer): void {
    if (!node.parent) return;
    this.forgetNames(node);
    node.parent = parent;
    if (!node.name.equals(name)) node.name = Buffer.from(name);
    this.addName(node, parent, name);
    const [own, above] = [node.folder, parent.folder];
    if (!own || !above || (own.parent === above && own.place.name.equals(name))) return;
    // a handle shows that its folder is there by the way that it was opened; requests under way keep the old one
    node.folder = above.child(above.entryPlace(node.name, 'open'), node.inode);
  }

  /** One of its names was changed. */
  renamed(node: Node, parent: Node, name: Buffer, newParent: Node, newName: Buffer): void {
    if (node.parent !== this.shared) {
      this.move(node, newParent, newName);
      return;
    }
    this.addName(node, newParent, newName, this.unnamed(node, parent, name) !== NEVER_TRUSTED);
  }

  /** One of its names is gone. Returns when the kernel was told of that one. */
  private unnamed(node: Node, parent: Node, name: Buffer): number | undefined {
    const key = nameKey(parent, name);
    if (this.byName.get(key) === node) this.byName.delete(key);
    return node.ways.remove(key);
  }

  /** This mount has removed or replaced a name. */
  removed(parent: Node, name: Buffer): void {
    const node = this.at(parent, name);
    if (!node) return;
    this.unnamed(node, parent, name);
    node.isGone = node.ways.size === 0;
  }

  isShared(node: Node): boolean {
    return node.parent === this.shared;
  }

  /** The kernel gives references back. */
  forget(id: bigint, lookups: number): void {
    const node = this.byId.get(id);
    if (!node) return;
    node.lookups -= lookups;
    if (node !== this.root) this.drop(node);
  }

  /** Lets go of a node that nobody refers to. */
  drop(node: Node): void {
    if (node.lookups > 0 || node.openCount > 0 || this.byId.get(node.id) !== node) return;
    this.byId.delete(node.id);
    this.byKey.delete(node.key);
    this.forgetNames(node);
    void node.folder?.close().catch(() => undefined);
  }

  private addName(node: Node, parent: Node, name: Buffer, isTrusted = true): void {
    const key = nameKey(parent, name);
    // the kernel has dropped what it knew under that name
    this.byName.get(key)?.ways.remove(key);
    node.ways.add(key, isTrusted ? performance.now() : NEVER_TRUSTED);
    this.byName.set(key, node);
  }

  private forgetNames(node: Node): void {
    if (node.ways.size === 0) return;
    for (const key of node.ways.keys()) {
      node.ways.remove(key);
      if (this.byName.get(key) === node) this.byName.delete(key);
    }
  }
}

/** What an entry leads to. */
type Named = Pick<FoundEntry, 'inode' | 'sharedId'>;

function nameKey(parent: Node, name: Buffer): string {
  return wayKey({ parent: parent.id, name });
}

/** As DAOS numbers the files of a mounted container. */
export function inoOf({ oid }: Inode, part: number): bigint {
  const container = part === 0 ? 0n : BigInt(part + 1) << PART_SHIFT;
  return BigInt.asUintN(64, ((oid.hi & 0xffff_ffffn) | container) ^ (oid.lo << 32n));
}
