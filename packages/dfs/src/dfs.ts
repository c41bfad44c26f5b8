import type { Container, ListPage } from '@daos/client';
import { objectClassName, type ObjectId } from '@daos/common';

import type { DfsDirectory } from './handles/directory.js';
import type { DirectoryEntry, DirectoryEntryPlus } from './handles/listed.js';
import { DfsError } from './error.js';
import type { DfsFile, FileAccess } from './handles/file.js';
import { permissions, type FileSystem } from './file_system.js';
import type { AttributeChange, DfsHandle } from './handles/handle.js';
import { FileLocks } from './locks/file_locks.js';
import { contentBytes, isDot, isDotDot, pathText, type PathLike } from './name.js';
import { NameTaken, createFolders, createSpecial, createSymlink, storeFile } from './names/create.js';
import type { MkdirOptions, OpenOptions, SpecialOptions } from './names/create.js';
import { linkEntry } from './names/hard_link.js';
import { removeEntry, type RemoveOptions } from './names/remove.js';
import { exchangeEntries, renameEntry } from './names/rename.js';
import { PathEntries, spotOf, type PathSpot } from './path_entries.js';
import { PathFiles, type PathOpenOptions } from './path_files.js';
import { ENTRY, PathWalker, TARGET, type WalkOptions } from './path_walk.js';
import { Access } from './rules/access.js';
import type { DfsStat } from './stat.js';
import type { DfsSymlink } from './handles/symlink.js';
import type { SetXattrOptions } from './xattr.js';

/** Defaults of a container's new entries. */
export interface DfsDefaults {
  /** Bytes. */
  readonly chunkSize: number;
  /** Common class that was asked for; undefined when classes are chosen automatically. */
  readonly objectClass: string | undefined;
  readonly directoryClass: string;
  readonly fileClass: string;
}

export interface AccessMask {
  readonly read?: boolean;
  readonly write?: boolean;
  readonly execute?: boolean;
}

const FOLDER: WalkOptions = { end: 'folder' };

/**
 * A mounted file system, by path. Paths are absolute; symlinks in the middle are followed, at the end where POSIX does. A path that
 * ends in a slash must name a directory. Folders are
 * cached for speed; each call makes sure in its own commit or read that they are still where the path says.
 */
export class Dfs {
  private readonly walker: PathWalker;
  /** `entries`, `files` and `fs` are for `dfsPromises`, and not a stable interface. */
  readonly entries: PathEntries;
  readonly files: PathFiles;
  private unmounted = false;

  constructor(
    readonly fs: FileSystem,
    readonly root: DfsDirectory,
    /** Files that have had several names, each under one that stays. For mounts; the names are not for people. */
    readonly shared: DfsDirectory,
  ) {
    this.walker = new PathWalker(fs, root);
    this.entries = new PathEntries(fs, this.walker);
    this.files = new PathFiles(fs, this.walker, this.entries);
  }

  get container(): Container {
    return this.fs.container;
  }
  get writable(): boolean {
    return this.fs.writable;
  }
  /** Chunk size of files that choose none, bytes. */
  get chunkSize(): number {
    return this.fs.superblock.chunkSize;
  }

  /** What new entries get: class names as they come out in this container, and the chunk size of files. */
  defaults(): DfsDefaults {
    const { chunkSize, objectClass } = this.fs.superblock;
    const resolved = (isFile: boolean): string => objectClassName(this.fs.classIdFor({ objectClass: 0 }, { isFile }));
    return {
      chunkSize,
      objectClass: objectClass === 0 ? undefined : objectClassName(objectClass),
      directoryClass: resolved(false),
      fileClass: resolved(true),
    };
  }

  /** Opens or creates a regular file; a symlink at the end is followed. A create costs one round trip. */
  open(path: PathLike, options: PathOpenOptions = {}): Promise<DfsFile> {
    return this.files.open(path, options);
  }

  /** Stores a whole file, in one round trip when it is small: then it is seen whole or not at all. Text is stored as UTF-8. */
  async writeFile(path: PathLike, data: Uint8Array | string, options: OpenOptions = {}): Promise<void> {
    const bytes = contentBytes(data, path);
    await this.entries.changeNames('writeFile', 'EISDIR', [path], ([{ spot }]) => storeFile(this.fs, spot, bytes, options));
  }

  /** The whole content of a file, with an encoding (`'utf8'`) as text; that of a small one (1 MiB) as it was at one moment. */
  readFile(path: PathLike, options: BufferEncoding | { readonly encoding: BufferEncoding }): Promise<string>;
  readFile(path: PathLike, options?: { readonly encoding?: null | undefined } | null): Promise<Buffer>;
  async readFile(
    path: PathLike,
    options?: BufferEncoding | { readonly encoding?: BufferEncoding | null | undefined } | null,
  ): Promise<Buffer | string> {
    const encoding = typeof options === 'string' ? options : options?.encoding;
    const content = (await this.files.readSmall(path)) ?? (await (await this.open(path)).readRest(0));
    return encoding ? content.toString(encoding) : content;
  }

  /** With `recursive` also the folders above it that are missing, in the same commit; nothing when it is there. */
  async mkdir(path: PathLike, options: MkdirOptions & { recursive?: boolean } = {}): Promise<void> {
    if (options.recursive) return this.mkdirRecursive(path, options);
    await this.entries.changeNames('mkdir', 'EEXIST', [path], ([place]) => this.makeFolders(place, [], options));
  }

  async symlink(target: PathLike, path: PathLike): Promise<void> {
    await this.entries.changeNames('symlink', 'EEXIST', [path], ([{ spot }]) => createSymlink(this.fs, spot, target));
  }

  /** Gives a file or symlink another name. EPERM for a folder, ENOTSUP unless the container has the POSIX extension. */
  async link(existingPath: PathLike, path: PathLike): Promise<void> {
    this.fs.requireExtension('link', pathText(existingPath), 'hard links');
    await this.entries.changeNames('link', 'EPERM', [existingPath, path], ([from, to]) => linkEntry(this.fs, from.spot, to.spot));
  }

  /** Makes a FIFO, socket or device file. ENOTSUP unless the container has the POSIX extension. */
  async mknod(path: PathLike, options: SpecialOptions): Promise<void> {
    await this.entries.changeNames('mknod', 'EEXIST', [path], ([{ spot }]) => createSpecial(this.fs, spot, options));
  }

  /** EINVAL when the path names no symlink. */
  async readlink(path: PathLike): Promise<string> {
    return (await this.entries.readlink(path)).toString();
  }

  /** Opens whatever the path names. `follow` (default true): a symlink at the end is followed. Close the handle. */
  async lookup(path: PathLike, options: { follow?: boolean; access?: FileAccess } = {}): Promise<DfsDirectory | DfsFile | DfsSymlink> {
    const { folder, name, found } = await this.entries.find(path, 'lookup', options.follow === false ? ENTRY : TARGET);
    return name ? folder.handleOf(folder.entryPlace(name, 'lookup'), found, options.access ?? 'r') : folder.duplicate();
  }

  /** In a known directory, one round trip for a small file that is stored with its entry, and otherwise two. */
  async stat(path: PathLike): Promise<DfsStat> {
    return (await this.entries.stat(path, true)).stat;
  }

  /** As `stat`, of a symlink itself. */
  async lstat(path: PathLike): Promise<DfsStat> {
    return (await this.entries.stat(path, false)).stat;
  }

  async setAttributes(path: PathLike, change: AttributeChange): Promise<DfsStat> {
    if (change.size !== undefined) return (await this.toResize(path)).setAttributes(change);
    return this.entries.change(path, 'setattr', TARGET, (handle, links) => handle.setWhile(links, change));
  }
  async chmod(path: PathLike, mode: number): Promise<void> {
    permissions(mode, 'chmod', pathText(path));
    await this.changeAttributes(path, { mode });
  }
  /** `-1` keeps an id. `follow` false changes a symlink itself. */
  async chown(path: PathLike, uid: number, gid: number, options: { follow?: boolean } = {}): Promise<void> {
    if (uid === -1 && gid === -1) return;
    const change = { ...(uid === -1 ? {} : { uid }), ...(gid === -1 ? {} : { gid }) };
    await this.changeAttributes(path, change, options.follow === false ? ENTRY : TARGET);
  }
  /** Sets mtime (Unix nanoseconds); it holds until the data change again. */
  async utimes(path: PathLike, mtimeNs: bigint): Promise<void> {
    await this.changeAttributes(path, { mtimeNs });
  }
  async truncate(path: PathLike, size: bigint): Promise<void> {
    if (size === undefined) throw new DfsError('EINVAL', 'truncate', pathText(path), 'the size is missing');
    await (await this.toResize(path)).changeAttributes({ size });
  }

  /** ENOENT when it does not exist; otherwise as `DfsHandle.checkAccess`. */
  async access(path: PathLike, { read, write, execute }: AccessMask = {}): Promise<void> {
    const wanted = (read ? Access.READ : 0) | (write ? Access.WRITE : 0) | (execute ? Access.SEARCH : 0);
    return this.entries.read(path, 'access', TARGET, (handle, tx) => handle.checkAccess(wanted, tx));
  }

  /**
   * Removes a file, symlink or empty folder; `force` removes a folder with all it holds, in one step when that is up to 4096 entries and
   * others leave it alone. EBUSY for the root.
   */
  async remove(path: PathLike, options: RemoveOptions = {}): Promise<void> {
    await this.entries.changeNames('remove', 'EBUSY', [path], ([{ spot }]) => removeEntry(this.fs, spot, options));
  }

  /** Renames in one step for all who look: they find the old name or the new one, and what either held. */
  async rename(from: PathLike, to: PathLike, options: { noReplace?: boolean } = {}): Promise<void> {
    await this.entries.changeNames('rename', 'EBUSY', [from, to], async ([source, target]) => {
      target.folder.took(target.spot, await renameEntry(this.fs, source.spot, target.spot, options));
    });
  }

  /** Swaps what two names name, in one step. EINVAL when one of them does not exist. */
  async exchange(a: PathLike, b: PathLike): Promise<void> {
    await this.entries.changeNames('exchange', 'EBUSY', [a, b], async ([first, second]) => {
      const [fromFirst, fromSecond] = await exchangeEntries(this.fs, first.spot, second.spot);
      second.folder.took(second.spot, fromFirst);
      first.folder.took(first.spot, fromSecond);
    });
  }

  async *readdir(path: PathLike): AsyncGenerator<DirectoryEntry> {
    const { folder, names } = await this.firstNames(path);
    yield* folder.entriesFrom(names);
  }

  /** With each entry's inode (type, mode, owner). */
  async *readdirPlus(path: PathLike): AsyncGenerator<DirectoryEntryPlus> {
    const { folder, names } = await this.firstNames(path);
    yield* folder.readdirPlus(folder.entriesFrom(names));
  }

  setxattr(path: PathLike, name: string, value: Uint8Array, options: SetXattrOptions = {}): Promise<void> {
    return this.entries.change(path, 'setxattr', TARGET, ({ xattrs }, links) => xattrs.setWhile(links, name, value, options));
  }
  getxattr(path: PathLike, name: string): Promise<Buffer> {
    return this.entries.read(path, 'getxattr', TARGET, ({ xattrs }, tx) => xattrs.get(name, tx));
  }
  removexattr(path: PathLike, name: string): Promise<void> {
    return this.entries.change(path, 'removexattr', TARGET, ({ xattrs }, links) => xattrs.removeWhile(links, name));
  }
  listxattr(path: PathLike): Promise<string[]> {
    return this.entries.read(path, 'listxattr', TARGET, ({ xattrs }, tx) => xattrs.list(tx));
  }

  /** Locks of files among all who use the container; close them before `umount`. `lost` hears of files whose locks others have got. */
  fileLocks(lost?: (oids: readonly ObjectId[]) => void, shared?: (oid: ObjectId) => void): FileLocks {
    this.fs.requireWritable('lock', '/');
    return new FileLocks(this.fs.container, this.fs.shared, lost, shared);
  }

  /** Closes the mount's handles. The container stays open: it belongs to the caller. */
  async umount(): Promise<void> {
    this.unmounted = true;
    await this.fs.orphans.close();
    await this.fs.session.end();
    await this.fs.folders.close();
    await this.root.close();
    await this.shared.close();
    await this.root.place.folder.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.unmounted) await this.umount();
  }

  /** An open folder by path; symlinks are followed. Cached: do not close it. ENOTDIR when it is something else. */
  async directory(path: PathLike, syscall = 'opendir'): Promise<DfsDirectory> {
    const folder = await this.walker.read(path, syscall, FOLDER, (leaf) => Promise.resolve(leaf.opened ?? leaf.folder));
    if (syscall === 'opendir') this.fs.metrics?.count('OPENDIR');
    return folder;
  }

  private async mkdirRecursive(path: PathLike, options: MkdirOptions): Promise<void> {
    this.fs.requireWritable('mkdir', pathText(path));
    while (!(await this.fs.steadily(path, 'mkdir', () => this.makeMissing(path, options)))) continue;
  }

  /** Makes folders from the first missing one on. False: the path goes on, or somebody else was faster. */
  private async makeMissing(path: PathLike, options: MkdirOptions): Promise<boolean> {
    const leaf = await this.walker.read(path, 'mkdir', { end: 'folder', missing: 'any' }, (end) => Promise.resolve(end));
    if (leaf.opened || !leaf.name) return true;
    const below = leaf.rest.filter((name) => !isDot(name));
    const up = below.findIndex(isDotDot);
    try {
      await this.makeFolders(spotOf(leaf, leaf.name, 'mkdir'), up < 0 ? below : below.slice(0, up), options);
      return up < 0;
    } catch (error) {
      if (error instanceof NameTaken) return false;
      throw error;
    }
  }

  private async makeFolders({ folder, spot }: PathSpot, below: readonly Buffer[], options: MkdirOptions): Promise<void> {
    let at: DfsDirectory | undefined = folder;
    const names = [spot.name, ...below];
    for (const [i, inode] of (await createFolders(this.fs, spot, below, options)).entries()) {
      at = at?.took(at.entryPlace(names[i] ?? spot.name, 'mkdir'), inode);
    }
  }

  /** What concerns data goes by the file, whatever becomes of its name. */
  private async toResize(path: PathLike): Promise<DfsHandle> {
    this.fs.requireWritable('setattr', pathText(path));
    return this.lookup(path, { access: 'rw' });
  }

  private changeAttributes(path: PathLike, change: AttributeChange, end = TARGET): Promise<void> {
    return this.entries.change(path, 'setattr', end, (handle, links) => handle.changeWhile(links, change));
  }

  private firstNames(path: PathLike): Promise<{ folder: DfsDirectory; names: ListPage<Uint8Array> }> {
    return this.walker.read(path, 'readdir', FOLDER, async (leaf, tx) => {
      const folder = leaf.opened ?? leaf.folder;
      return { folder, names: await folder.firstNames(tx) };
    });
  }
}
