import { objectClassName } from '@daos/common';
import {
  DfsSymlink,
  isDfsError,
  NAME_BYTES_MAX,
  S_IFMT,
  S_IFREG,
  type DfsFile,
  type FoundEntry,
  type OwnerOptions,
  type Shelter,
  type SpecialOptions,
} from '@daos/dfs';
import { assert } from '@daos/gurt';

import { Opcode } from '../protocol/opcodes.js';
import { absentReply, entryReply, openReply, type NodeEntry } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { CACHING_OFF } from './caching.js';
import { ErrnoError } from './errno.js';
import type { Mounted } from './mounted.js';
import type { Node } from './nodes/node_table.js';
import { isFile } from './nodes/nodes.js';
import { isRemovedName } from './removed_files.js';

const O_EXCL = 0o200;
const O_TRUNC = 0o1000;
const OWNER_READS_AND_WRITES = 0o600;
/** So often a name is tried that others make and take away again meanwhile. The kernel holds the lock of the folder for as long. */
const CREATE_TRIES_MAX = 8;
const S_ISGID = 0o2000;
const RENAME_NOREPLACE = 1;
const RENAME_EXCHANGE = 2;
/** Types of `mknod`, as they stand in a mode. */
const SPECIAL_TYPES: Readonly<Record<number, SpecialOptions['type']>> = {
  0o010000: 'fifo',
  0o020000: 'character',
  0o060000: 'block',
  0o140000: 'socket',
};

/** Requests about names in folders. */
export class NameRequests {
  constructor(private readonly mounted: Mounted) {}

  handlers(): [number, Handler][] {
    return [
      [Opcode.LOOKUP, (request) => this.lookup(request)],
      [Opcode.CREATE, (request) => this.create(request)],
      [Opcode.TMPFILE, (request) => this.createNameless(request)],
      [Opcode.MKNOD, (request) => this.mknod(request)],
      [Opcode.MKDIR, (request) => this.mkdir(request)],
      [Opcode.SYMLINK, (request) => this.symlink(request)],
      [Opcode.READLINK, (request) => this.readlink(request)],
      [Opcode.UNLINK, (request) => this.unlink(request)],
      [Opcode.RMDIR, (request) => this.rmdir(request)],
      [Opcode.RENAME, (request) => this.rename(request.node, request.u64(), 0, nameOf(request), nameOf(request))],
      [Opcode.RENAME2, (request) => this.rename2(request)],
      [Opcode.LINK, (request) => this.link(request)],
    ];
  }

  private lookup(request: Request): Answer | Promise<Answer> {
    const name = nameOf(request);
    // nothing gets such a name, since the kernel looks each one up before
    if (isRemovedName(name)) throw new ErrnoError('EINVAL', `${name.toString()} is reserved for unlinked open files`);
    return this.mounted.nodes.folder(request.node).object.lacks(name) ? this.absent(request, name) : this.ask(request, name);
  }

  private async ask(request: Request, name: Buffer): Promise<Answer> {
    const { nodes } = this.mounted;
    const entry = await nodes.lookup(request.node, name);
    const node = entry && nodes.table.get(entry.node);
    if (entry && node && !nodes.lostNames.mayTell(node, request)) {
      nodes.table.forget(node.id, 1);
      // ESTALE itself would reach a program that calls mkdir. Whatever is asked of this number is answered so, and called again.
      return entryReply({ ...entry, node: nodes.table.unusedId() }, CACHING_OFF);
    }
    request.found = entry?.node;
    return entry ? this.refer(request, entry) : this.absent(request, name);
  }

  private absent(request: Request, name: Buffer): Answer {
    const { caching } = this.mounted;
    request.endsWalk = true;
    if (caching.absentMs === 0) throw new ErrnoError('ENOENT', name.toString());
    return absentReply(caching.absentMs);
  }

  private async create(request: Request): Promise<Answer> {
    const [flags, mode, umask] = [request.u32(), request.u32(), request.u32()];
    request.skip(4);
    const name = nameOf(request);
    const { nodes } = this.mounted;
    const folder = nodes.folder(request.node);
    const exclusive = (flags & O_EXCL) !== 0;
    const options = { access: 'rw', exclusive, mode: mode & ~umask & 0o7777, ...this.ownerOf(request) } as const;
    for (let tries = 0; tries < CREATE_TRIES_MAX; tries++) {
      const file = await folder.createFile(name, options);
      if (file) return this.opened(request, nodes.refer(nodes.get(request.node), name, file, undefined), file, flags);
      // another mount was faster
      const entry = await nodes.lookup(request.node, name);
      if (entry) return this.openTaken(request, entry, flags);
    }
    throw new ErrnoError('ESTALE', `other clients keep creating and removing ${name.toString()}`);
  }

  /**
   * Opens what has a name that was to be created. The kernel takes it for new, checks no rights and empties nothing: where that matters, ESTALE
   * makes it look again. It does so only once.
   */
  private async openTaken(request: Request, { node: id, stat }: NodeEntry, flags: number): Promise<Answer> {
    const { nodes, source } = this.mounted;
    try {
      const isOwn = stat.isFile() && stat.uid === request.uid && (stat.mode & OWNER_READS_AND_WRITES) === OWNER_READS_AND_WRITES;
      const node = isOwn && (flags & O_TRUNC) === 0 ? nodes.get(id) : undefined;
      if (!node || !nodes.lostNames.mayTell(node, request)) throw new ErrnoError('ESTALE', 'another mount has just created the entry');
      const { opened } = await nodes.openAsSeen(node, 'rw');
      assert(isFile(opened), 'a node stays of its type');
      node.cached = undefined;
      return this.opened(request, node, opened, flags, stat);
    } catch (error) {
      source.surroundings.forget(id, 1);
      throw error;
    }
  }

  /** O_TMPFILE: as a file that was removed while it is open, until it gets a name. */
  private async createNameless(request: Request): Promise<Answer> {
    const [flags, mode, umask] = [request.u32(), request.u32(), request.u32()];
    const { nodes, removed } = this.mounted;
    const { chunkSize, objectClass } = nodes.get(request.node).inode;
    const inherited = { chunkSize, ...(objectClass !== 0 && { class: objectClassName(objectClass) }) };
    const { name, file } = await removed.create({ mode: mode & ~umask & 0o7777, ...inherited, ...this.ownerOf(request) });
    const node = nodes.refer(nodes.table.root, name, file, undefined);
    node.hidden = name;
    node.isRemoved = true;
    return this.opened(request, node, file, flags);
  }

  /** Tells the kernel of a file that was just made or found, and is open. */
  private opened(request: Request, node: Node, file: DfsFile, flags: number, stat = file.initialStat): Answer {
    const { recent } = this.mounted.nodes;
    node.lastStat = stat;
    if (node.recentAt === 0) recent.found(node, stat, recent.begin());
    const handle = this.mounted.openFile(node, file, flags);
    const entry = this.refer(request, { node: node.id, ino: node.ino, stat, isRemoved: node.isRemoved });
    const forget = request.undo;
    request.undo = () => {
      void this.mounted.closeFile(handle).catch(() => undefined);
      forget?.();
    };
    return [entry, openReply(handle, this.mounted.openFlags(flags))];
  }

  private async mknod(request: Request): Promise<Answer> {
    const [mode, rdev, umask] = [request.u32(), request.u32(), request.u32()];
    request.skip(4);
    const name = nameOf(request);
    const { nodes } = this.mounted;
    const folder = nodes.folder(request.node);
    const options = { mode: mode & ~umask & 0o7777, ...this.ownerOf(request) };
    const type = SPECIAL_TYPES[mode & S_IFMT];
    if (type) return this.made(request, name, await folder.mknod(name, { ...options, type, rdev }));
    if ((mode & S_IFMT) !== S_IFREG) throw new ErrnoError('EINVAL', `mknod with mode 0${mode.toString(8)}`);
    const file = await folder.openFile(name, { ...options, create: true, exclusive: true });
    return this.refer(request, nodes.entry(nodes.get(request.node), name, file, file, file.initialStat));
  }

  private async mkdir(request: Request): Promise<Answer> {
    const [mode, umask] = [request.u32(), request.u32()];
    const name = nameOf(request);
    const { nodes } = this.mounted;
    const passedOn = this.groupOf(request.node) === undefined ? 0 : S_ISGID;
    const folder = await nodes.folder(request.node).mkdir(name, { mode: (mode & ~umask & 0o1777) | passedOn, ...this.ownerOf(request) });
    // the kernel looks each name up before it creates it; a mount without caching is for folders that all write to
    if (this.mounted.caching.absentMs > 0) folder.object.keepRoster();
    return this.refer(request, nodes.entry(nodes.get(request.node), name, folder, folder, folder.initialStat));
  }

  private async symlink(request: Request): Promise<Answer> {
    const name = nameOf(request);
    const target = request.name();
    return this.made(request, name, await this.mounted.nodes.folder(request.node).symlink(name, target, this.ownerOf(request)));
  }

  private async readlink(request: Request): Promise<Answer> {
    const { opened } = await this.mounted.nodes.open(this.mounted.nodes.get(request.node));
    if (!(opened instanceof DfsSymlink)) throw new ErrnoError('EINVAL', opened.path);
    return opened.target;
  }

  private async unlink(request: Request): Promise<Answer> {
    const { nodes } = this.mounted;
    const name = nameOf(request);
    const folder = nodes.folder(request.node);
    // the kernel has looked it up before
    const parent = nodes.get(request.node);
    const node = nodes.table.at(parent, name);
    await nodes.changes.during([node], async () => {
      const lastSeen = node && !nodes.table.isShared(node) ? node.inode : undefined;
      await folder.remove(name, { isFolder: false, lastSeen, shelter: this.shelterOf(node, parent, name) });
      nodes.table.removed(parent, name);
    });
    if (node) await this.mounted.removeIfUnused(node);
    return undefined;
  }

  private async rmdir(request: Request): Promise<Answer> {
    const { nodes } = this.mounted;
    const name = nameOf(request);
    const parent = nodes.get(request.node);
    await nodes.changes.during([nodes.table.at(parent, name)], async () => {
      await nodes.folder(request.node).remove(name, { isFolder: true });
      nodes.table.removed(parent, name);
    });
    return undefined;
  }

  private rename2(request: Request): Promise<Answer> {
    const to = request.u64();
    const flags = request.u32();
    request.skip(4);
    return this.rename(request.node, to, flags, nameOf(request), nameOf(request));
  }

  private async rename(from: bigint, to: bigint, flags: number, name: Buffer, newName: Buffer): Promise<Answer> {
    if ((flags & ~(RENAME_NOREPLACE | RENAME_EXCHANGE)) !== 0) throw new ErrnoError('EINVAL', `rename with flags ${flags}`);
    const { nodes } = this.mounted;
    const [source, target] = [nodes.folder(from), nodes.folder(to)];
    const [parent, newParent] = [nodes.get(from), nodes.get(to)];
    const moved = nodes.table.at(parent, name);
    const replaced = nodes.table.at(newParent, newName);
    await nodes.changes.during([moved, replaced], async () => {
      // others must not find the file under its new name while bytes of it are on their way
      await nodes.writes.settled(moved);
      if (flags & RENAME_EXCHANGE) {
        await source.exchange(name, target, newName).catch(async (error: unknown) => {
          if (!isDfsError(error, 'EINVAL')) throw error;
          // the library says so also of a name that is not there, as DAOS does
          const found = await Promise.all([source.find(name, 'rename'), target.find(newName, 'rename')]);
          throw found.includes(undefined) ? new ErrnoError('ENOENT', name.toString(), { cause: error }) : error;
        });
        if (replaced) nodes.table.renamed(replaced, newParent, newName, parent, name);
      } else {
        const noReplace = (flags & RENAME_NOREPLACE) !== 0;
        await source.rename(name, target, newName, { noReplace, shelter: this.shelterOf(replaced, newParent, newName) });
        if (replaced !== moved) nodes.table.removed(newParent, newName);
      }
      if (moved) nodes.table.renamed(moved, parent, name, newParent, newName);
    });
    const [old, renamed] = [
      { parent: from, name },
      { parent: to, name: newName },
    ];
    nodes.lostNames.renamed(old, renamed, (flags & RENAME_EXCHANGE) !== 0);
    if (replaced) await this.mounted.removeIfUnused(replaced);
    return undefined;
  }

  private async link(request: Request): Promise<Answer> {
    const { nodes } = this.mounted;
    const node = nodes.get(request.u64());
    const name = nameOf(request);
    const link = async (): Promise<void> => {
      if (!node.parent?.folder) throw new ErrnoError('EPERM', 'hard link to a directory');
      // as for a rename
      await nodes.writes.settled(node);
      if (node.hidden) await this.reveal(node, node.hidden, request.node, name);
      else await node.parent.folder.hardLink(node.name, nodes.folder(request.node), name, node.oid);
    };
    await nodes.lostNames.check(node, request);
    await nodes.byName(node, () => nodes.changes.during([node], link));
    const entry = await nodes.lookup(request.node, name);
    // somebody has removed it since
    if (!entry) throw new ErrnoError('ENOENT', name.toString());
    return this.refer(request, entry);
  }

  /** Keeps a file for the programs that have it open, when the name that it is about to lose is its last one. */
  private shelterOf(node: Node | undefined, parent: Node, name: Buffer): Shelter | undefined {
    if (!node || node.openCount === 0) return undefined;
    const { removed, nodes } = this.mounted;
    return removed.shelter(node.oid, (hidden) => {
      node.hidden = hidden;
      node.isRemoved = true;
      nodes.table.renamed(node, parent, name, nodes.table.root, hidden);
    });
  }

  /** A file of O_TMPFILE gets its name; the kernel gives none to one that was removed. */
  private async reveal(node: Node, hidden: Buffer, folder: bigint, name: Buffer): Promise<void> {
    const { removed, nodes } = this.mounted;
    await removed.giveBack(hidden, nodes.folder(folder), name);
    node.hidden = undefined;
    node.isRemoved = false;
    nodes.table.renamed(node, nodes.table.root, hidden, nodes.get(folder), name);
  }

  /** Tells the kernel of a symlink or special file that was just made, whatever others have done with its name since. */
  private async made(request: Request, name: Buffer, found: FoundEntry): Promise<Answer> {
    const { nodes } = this.mounted;
    const folder = nodes.folder(request.node);
    const opened = folder.anyHandleOf(folder.entryPlace(name, 'lookup'), found, 'r');
    return this.refer(request, nodes.entry(nodes.get(request.node), name, found, opened, await opened.statFrom(found.inode)));
  }

  /** Tells the kernel of a node, which refers to it from then on. */
  private refer(request: Request, entry: NodeEntry): Buffer {
    const { nodes } = this.mounted;
    request.undo = () => this.mounted.source.surroundings.forget(entry.node, 1);
    return entryReply(entry, nodes.validityOf(entry.stat));
  }

  private ownerOf({ node, uid, gid }: Request): OwnerOptions {
    const group = this.groupOf(node);
    if (this.mounted.source.isMultiUser) return { uid, gid: group ?? gid };
    // Always explicit: the kernel's view of the directory decides, and DFS need not verify its mode.
    return { gid: group ?? process.getegid?.() ?? gid };
  }

  /** The group that a folder with the set-group-id bit gives to all that is made in it. */
  private groupOf(folder: bigint): number | undefined {
    const { lastStat, inode } = this.mounted.nodes.get(folder);
    const { mode, gid } = lastStat ?? inode;
    return (mode & S_ISGID) === 0 ? undefined : gid;
  }
}

function nameOf(request: Request): Buffer {
  const name = request.name();
  if (name.length > NAME_BYTES_MAX) throw new ErrnoError('ENAMETOOLONG', `name of ${name.length} bytes is too long`);
  return name;
}
