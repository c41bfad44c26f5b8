import { objectIdEquals } from '@daos/common';
import type { DfsStat, Inode } from '@daos/dfs';
import { DfsDirectory, DfsFile, fetchContainerLink, isDfsError, type FileAccess, type FoundEntry } from '@daos/dfs';

import type { NodeEntry, Validity } from '../../protocol/reply.js';
import { ErrnoError } from '../errno.js';
import { UNKNOWN, type Identity } from '../folders.js';
import type { MountSource } from '../mounted.js';
import { LostNames } from './lost_names.js';
import { NameChanges } from './name_changes.js';
import { inoOf, NodeTable, partOf, type Node } from './node_table.js';
import { RecentAttributes, type Look } from './recent_attributes.js';
import { Trimmer } from './trimmer.js';
import { TRUSTED_NAMES_MAX } from './ways.js';
import { StoredBytes } from '../content/stored_bytes.js';
import { WriteBehind } from '../content/write_behind.js';

type Opened = ReturnType<DfsDirectory['anyHandleOf']>;

/** Finds nodes and what is known of them, after all that was written to them. */
export class Nodes {
  readonly table: NodeTable;
  readonly writes = new WriteBehind();
  readonly changes = new NameChanges<Node>((node) => this.recent.outdate(node));
  readonly recent: RecentAttributes;
  private readonly trimmer: Trimmer;
  readonly lostNames: LostNames;

  constructor(private readonly source: Pick<MountSource, 'number' | 'dfs' | 'caching' | 'surroundings'>) {
    this.table = new NodeTable(source.dfs.root, source.dfs.shared, source.number, (...lost) => this.lostNames.found(...lost));
    this.lostNames = new LostNames(this.table, source.caching, source.surroundings);
    this.recent = new RecentAttributes(source.caching.attributesMs);
    this.trimmer = new Trimmer(this.table, source.surroundings);
  }

  /** ESTALE: the kernel looks the path up again. EXDEV for a node of another container. */
  get(id: bigint): Node {
    const node = this.table.get(id);
    if (!node && partOf(id) !== this.source.number) throw new ErrnoError('EXDEV', 'another container');
    if (!node || node.isLink) throw new ErrnoError('ESTALE', `node ${id}`);
    return node;
  }

  folder(id: bigint): DfsDirectory {
    const node = this.get(id);
    if (!node.folder) throw new ErrnoError('ENOTDIR', node.path);
    return node.folder;
  }

  /** The node of a name, with its attributes; undefined when there is none. The kernel refers to it once more. */
  async lookup(parentId: bigint, name: Buffer): Promise<NodeEntry | undefined> {
    const parent = this.get(parentId);
    const folder = this.folder(parentId);
    const began = this.changes.now;
    const look = this.recent.begin();
    const found = await folder.find(name, 'lookup');
    if (!found) return undefined;
    await this.writes.settled(this.table.find(found.inode));
    const opened = folder.anyHandleOf(folder.entryPlace(name, 'lookup'), found, 'r');
    const isFolder = opened instanceof DfsDirectory;
    const [stat, link] = await Promise.all([
      opened.statFrom(found.inode).then((known) => this.withStored(opened, known)),
      isFolder ? fetchContainerLink(folder, name) : undefined,
    ]);
    if (link) {
      void opened.close().catch(() => undefined);
      return this.source.surroundings.enter(link, parentId, name);
    }
    const isThere = !mayBeRemoved(stat) || isOf(await folder.find(name, 'lookup'), found.inode);
    const known = this.table.find(found.inode);
    if (isThere && !this.changes.isSince(known, began)) return this.entry(parent, name, found, opened, stat, look);
    // the table must not go back to a name of before
    void opened.close().catch(() => undefined);
    await known?.changing;
    return this.lookup(parentId, name);
  }

  /** Number and type of what a name names; undefined when it is gone. A damaged entry keeps its name, by which it can be mended. */
  async identify(parentId: bigint, name: Buffer): Promise<Identity | undefined> {
    try {
      const found = await this.folder(parentId).find(name, 'readdir');
      return found && { ino: inoOf(found.inode, this.source.number), mode: found.inode.mode };
    } catch (error) {
      if (isDfsError(error, 'EIO')) return UNKNOWN;
      throw error;
    }
  }

  /**
   * Number and type of what the kernel will take a name for, with its attributes, for at least half of their time. `rm -r` lists each folder twice.
   * With less time left, whoever goes on to look at the files would soon ask for them one by one.
   */
  justSeen(parentId: bigint, name: Buffer): Identity | undefined {
    const node = this.table.at(this.get(parentId), name);
    const known = node && !node.isLink ? this.recent.of(node) : undefined;
    if (!node || !known) return undefined;
    const { nameMs, attributesMs } = this.validityOf(known.stat);
    const isYoung = this.recent.leftMs(known) > attributesMs / 2 && node.ways.seenSince(performance.now() - nameMs / 2).length > 0;
    return isYoung ? { ino: node.ino, mode: known.stat.mode } : undefined;
  }

  /** Registers what was just looked up or made. */
  entry(
    parent: Node,
    name: Buffer,
    found: Pick<FoundEntry, 'inode' | 'sharedId'>,
    opened: Opened,
    stat: DfsStat,
    look: Look = this.recent.begin(),
  ): NodeEntry {
    const isFolder = opened instanceof DfsDirectory;
    const known = this.table.find(opened.inode);
    const node = this.refer(parent, name, found, isFolder ? opened : undefined);
    if (stat.content.storedBytes) node.stored ??= new StoredBytes(stat.content);
    node.lastStat = stat;
    this.recent.found(node, stat, look);
    node.wasSeen(stat);
    if (!isFolder || known) void opened.close().catch(() => undefined);
    return { node: node.id, ino: node.ino, stat };
  }

  /** The kernel is about to refer to an entry once more; beyond a bound it is made to forget others. */
  refer(parent: Node, name: Buffer, found: Pick<FoundEntry, 'inode' | 'sharedId'>, folder: DfsDirectory | undefined): Node {
    const node = this.table.refer(parent, name, found, () => folder);
    this.trimmer.check();
    return node;
  }

  /** Opens what a node names now. ENOENT when it is gone, ESTALE when the name names something else. */
  async open(node: Node, access: FileAccess = 'r'): Promise<{ readonly opened: Opened; readonly stat?: undefined }> {
    await this.writes.settled(node);
    const { target } = await this.find(node);
    return { opened: this.handleOf(node, access, target) };
  }

  /** Opens what a node was when it was last seen. */
  async openAsSeen(node: Node, access: FileAccess): Promise<{ readonly opened: Opened; readonly stat?: undefined }> {
    await this.writes.settled(node);
    while (node.changing) await node.changing;
    return { opened: this.handleOf(node, access) };
  }

  async stat(node: Node): Promise<DfsStat> {
    if (!node.parent) return (node.folder as DfsDirectory).stat();
    const { opened, stat } = await this.openWithStat(node);
    try {
      return await this.withStored(opened, stat);
    } finally {
      void opened.close().catch(() => undefined);
    }
  }

  /** Attributes that tell what a file has stored. See `StoredBytes`. */
  async withStored(opened: Opened, stat: DfsStat): Promise<DfsStat> {
    if (!isFile(opened) || stat.content.storedBytes !== undefined) return stat;
    const node = this.table.find(opened.inode);
    const known = node?.stored?.known(stat, node.writerCount > 0, performance.now());
    if (known) return stat.withStored(known);
    // the last byte is always stored: it was removed meanwhile, and `tar -S` would take it for one hole
    const counted = stat.withStored((await opened.storedBytes(stat.size)) || stat.size);
    if (node) (node.stored ??= new StoredBytes()).found(counted.content);
    return counted;
  }

  /** Opens what a node was when it was last seen, and makes sure of that while size and times of its data are asked for. */
  async openWithStat(node: Node, access: FileAccess = 'r'): Promise<{ readonly opened: Opened; readonly stat: DfsStat }> {
    await this.writes.settled(node);
    const opened = this.handleOf(node, access);
    try {
      return { opened, stat: await this.confirmed(node, await opened.statFrom(this.find(node).then((found) => found.inode))) };
    } catch (error) {
      void opened.close().catch(() => undefined);
      throw error;
    }
  }

  /** Attributes that were put together of a name and of data, unless the file was removed between the two: then what `find` throws. */
  async confirmed(node: Node, stat: DfsStat): Promise<DfsStat> {
    if (mayBeRemoved(stat)) await this.find(node);
    node.wasSeen(stat);
    return stat;
  }

  /** The entry of a node. ENOENT when it is gone, ESTALE when the name names something else. */
  async find(node: Node): Promise<FoundEntry> {
    const found = await this.changes.steadily(node, () => this.folderAbove(node).find(node.name, 'open'));
    if (!found) throw new ErrnoError('ENOENT', node.path);
    if (this.table.find(found.inode) !== node) throw new ErrnoError('ESTALE', node.path);
    if (found.sharedId) this.table.share(node, found.sharedId);
    node.inode = found.inode;
    return found;
  }

  /** Does something by the name of a node. ESTALE when that names something else by now: the kernel looks a path up again then. */
  async byName<T>(node: Node, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (node.parent && isDfsError(error, 'ENOENT')) await this.find(node);
      throw error;
    }
  }

  validityOf(stat: DfsStat): Validity {
    const { attributesMs, nameMs, folderNameMs } = this.source.caching;
    if (stat.nlink > TRUSTED_NAMES_MAX) return { attributesMs, nameMs: 0 };
    return { attributesMs, nameMs: stat.isDirectory() ? folderNameMs : nameMs };
  }

  /** Opens what a node was when it was last seen. Nothing is asked. */
  private handleOf(node: Node, access: FileAccess, target?: Buffer): Opened {
    const folder = this.folderAbove(node);
    return folder.anyHandleOf(folder.entryPlace(node.name, 'open'), { inode: node.inode, target }, access);
  }

  private folderAbove(node: Node): DfsDirectory {
    const folder = node.parent?.folder;
    if (!folder) throw new ErrnoError('EISDIR', node.path);
    return folder;
  }
}

/** The data of a file that was removed look like those of one that was emptied. The kernel reads nothing of a file whose size it takes for 0. */
function mayBeRemoved(stat: DfsStat): boolean {
  return stat.isFile() && stat.size === 0n && (stat.content.epoch ?? 0n) !== 0n;
}

function isOf(entry: FoundEntry | undefined, { oid }: Inode): boolean {
  return entry !== undefined && objectIdEquals(entry.inode.oid, oid);
}

export function isFile(opened: Opened): opened is DfsFile {
  return opened instanceof DfsFile;
}

/** Undefined where nothing is there, or a link leads to no container that can be entered. */
export async function orUnknown<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (isDfsError(error, 'ENOENT') || error instanceof ErrnoError) return undefined;
    throw error;
  }
}
