import type { DaosObject, DkeyListOptions, ListPage, Tx } from '@daos/client';
import { DaosError, objectIdEquals, type Epoch, type ObjectId } from '@daos/common';

import { directoryEpochs } from '../directory_times.js';
import type { FoundEntry, InodeChange } from '../entry.js';
import { DfsError, dfsCall, notRegularFile } from '../error.js';
import { FileLink, findEntry } from '../namespace/lookup.js';
import { DfsFile, checkedAccess, type FileAccess } from './file.js';
import type { FileSystem } from '../file_system.js';
import { DfsHandle, type EntryPlace } from './handle.js';
import { isDirectory, isFile, isSymlink, type Inode } from '../layout.js';
import { contentBytes, nameBytes, pathText, type PathLike } from '../name.js';
import { EntryBatches } from '../names/batch.js';
import type { Spot } from '../namespace/change.js';
import { adoptObject, createFile, createFolders, createSpecial, createSymlink, storeFile } from '../names/create.js';
import type { MkdirOptions, OpenOptions, OwnerOptions, SpecialOptions } from '../names/create.js';
import { linkEntry } from '../names/hard_link.js';
import { FolderLink, anyLinkIn, brokenOf, type Link } from '../namespace/link.js';
import { removeEntry, type RemoveOptions } from '../names/remove.js';
import { exchangeEntries, renameEntry, type RenameOptions } from '../names/rename.js';
import { placeOf } from '../namespace/shared_inodes.js';
import { withContents, withInodes, type DirectoryEntry, type DirectoryEntryPlus, type DirectoryEntryWithContent } from './listed.js';
import { DfsSpecial } from './special.js';
import { effectiveTimes, statOfFile, statOfInode, type DfsStat } from '../stat.js';
import { DfsSymlink } from './symlink.js';
import { XattrStore } from '../xattr.js';

const READDIR_PAGE = 512;

interface Creation {
  chunkSize: number;
  objectClass: number;
}

/**
 * An open folder: the functions that take a name in it. They go by the folder, whatever it is called by now, and answer ENOENT when
 * it was removed.
 */
export class DfsDirectory extends DfsHandle {
  readonly object: DaosObject;
  /** What has to hold for the folder to be there. The root is always there. */
  private proof: readonly Link[];
  private readonly ownLink: FolderLink;
  private ownChange: Epoch = 0n;
  private readonly onChanged = (epoch: Epoch): void => {
    if (epoch > this.ownChange) this.ownChange = epoch;
  };

  constructor(
    fs: FileSystem,
    place: EntryPlace,
    opened: Inode,
    /** The folder it was reached through; undefined for the root. */
    readonly parent: DfsDirectory | undefined,
    /** What new entries get from it, shared by the handles that were made of each other. */
    private readonly creation: Creation = { chunkSize: opened.chunkSize, objectClass: opened.objectClass },
  ) {
    super(fs, place, opened);
    this.object = fs.openDirectoryObject(opened.oid);
    this.ownLink = new FolderLink(place.folder, place.name, opened.oid, { inode: opened, defaultAcl: undefined });
    this.proof = parent ? [this.ownLink] : [];
  }

  override get link(): Link {
    return this.ownLink;
  }

  /** Epoch of the last entry that was made, changed or removed through this handle, for `DfsStat.afterChange`; 0: there was none. */
  get lastOwnChange(): Epoch {
    return this.ownChange;
  }

  /** Creates or updates many entries of this mount in one commit. */
  get batches(): EntryBatches {
    return new EntryBatches(this.fs);
  }

  /** Opens or creates a regular file. A create is one round trip; opening an existing file too. */
  async openFile(name: PathLike, options: OpenOptions = {}): Promise<DfsFile> {
    const found = await (options.create ? this.createOrFind(name, options) : this.existing(name, 'open'));
    return found instanceof DfsFile ? found : this.openFound(name, found, options);
  }

  /** Creates a file in one round trip; undefined when the name is taken, EEXIST then with `exclusive`. */
  async createFile(name: PathLike, options: OpenOptions = {}): Promise<DfsFile | undefined> {
    const made = await this.createOrFind(name, options);
    return made instanceof DfsFile ? made : undefined;
  }

  private async createOrFind(name: PathLike, options: OpenOptions): Promise<DfsFile | FoundEntry> {
    return this.change('open', this.entryPlace(name, 'open'), (spot) => createFile(this.fs, spot, options));
  }

  private async existing(name: PathLike, syscall: string): Promise<FoundEntry> {
    const found = await this.find(name, syscall);
    if (!found) throw new DfsError('ENOENT', syscall, this.entryPlace(name, syscall).path);
    return found;
  }

  /** Opens a regular file whose entry was just read. EINVAL when it is something else. */
  async openFound(name: PathLike, found: FoundEntry, options: OpenOptions = {}): Promise<DfsFile> {
    const entry = this.entryPlace(name, 'open');
    const access = checkedAccess(options.access, entry.path);
    if (options.truncate) this.fs.requireWritable('open', entry.path);
    if (!isFile(found.inode)) throw notRegularFile(found.inode, 'open', entry.path);
    const file = new DfsFile(this.fs, placeOf(this.fs, entry, found), found.inode, access);
    if (options.truncate) await file.truncate(0);
    this.fs.metrics?.count('OPEN');
    return file;
  }

  /** The entry of a name, with a symlink's target; undefined when there is none. One round trip. */
  async find(name: PathLike, syscall: string): Promise<FoundEntry | undefined> {
    return this.findAt(this.entryPlace(name, syscall), syscall);
  }

  /** As `find`, for a caller that has the place. */
  async findAt(entry: EntryPlace, syscall: string): Promise<FoundEntry | undefined> {
    return dfsCall(syscall, entry.path, () => findEntry(this.fs, this.object, entry.name));
  }

  /**
   * Stores a whole file, in one round trip when it is small. An existing file keeps its identity and is overwritten (EEXIST with
   * `exclusive`). A small file (64 KiB) is seen whole or not at all.
   */
  async writeFile(name: PathLike, data: Uint8Array | string, options: OpenOptions = {}): Promise<void> {
    const bytes = contentBytes(data, name);
    await this.change('writeFile', this.entryPlace(name, 'writeFile'), (spot) => storeFile(this.fs, spot, bytes, options));
  }

  /** EEXIST when the name is taken, whatever it names. */
  async mkdir(name: PathLike, options: MkdirOptions = {}): Promise<DfsDirectory> {
    const entry = this.entryPlace(name, 'mkdir');
    const [inode] = await this.change('mkdir', entry, (spot) => createFolders(this.fs, spot, [], options));
    return this.child(entry, inode);
  }

  /** EINVAL for an empty or too long target, EEXIST when the name is taken. */
  async symlink(name: PathLike, target: PathLike, owner: OwnerOptions = {}): Promise<FoundEntry> {
    return this.change('symlink', this.entryPlace(name, 'symlink'), (spot) => createSymlink(this.fs, spot, target, owner));
  }

  /**
   * Gives what a name names another one, here or in another folder. EPERM for a folder, ENOTSUP without the POSIX extension, ENOENT when it
   * is not the object that is `meant`.
   */
  async hardLink(name: PathLike, to: DfsDirectory, newName: PathLike, meant?: ObjectId): Promise<void> {
    const [from, target] = [this.entryPlace(name, 'link'), to.entryPlace(newName, 'link')];
    this.fs.requireExtension('link', from.path, 'hard links');
    await this.change('link', from, (spot) => linkEntry(this.fs, spot, to.spot(target), meant), to);
  }

  /** Makes a FIFO, socket or device file. EEXIST when the name is taken, ENOTSUP without the POSIX extension. */
  async mknod(name: PathLike, options: SpecialOptions): Promise<FoundEntry> {
    return this.change('mknod', this.entryPlace(name, 'mknod'), (spot) => createSpecial(this.fs, spot, options));
  }

  /** Gives a name to an object that has lost its own: a file or folder, as its id says, that only its new owner may use. */
  async adopt(name: PathLike, oid: ObjectId, options: { readonly chunkSize?: number } = {}): Promise<void> {
    await this.change('relink', this.entryPlace(name, 'relink'), async (spot) => {
      await this.fs.orphans.dropRecords(oid);
      return adoptObject(this.fs, spot, oid, options);
    });
  }

  /** Opens whatever the name names; does not follow a symlink. */
  async lookup(name: PathLike, access: FileAccess = 'r'): Promise<DfsDirectory | DfsFile | DfsSymlink> {
    return this.handleOf(this.entryPlace(name, 'lookup'), await this.existing(name, 'lookup'), access);
  }

  /** Attributes of an entry; does not follow a symlink. One round trip for a small file that is stored with its entry. */
  async statEntry(name: PathLike): Promise<DfsStat> {
    const entry = this.entryPlace(name, 'stat');
    const found = await dfsCall('stat', entry.path, () => findEntry(this.fs, this.object, entry.name, undefined, FileLink.STAT));
    if (!found) throw new DfsError('ENOENT', 'stat', entry.path);
    return this.statFound(name, found);
  }

  /** Attributes of an entry that was just read. A file that came with it is not opened. */
  async statFound(name: PathLike, found: FoundEntry, tx?: Tx): Promise<DfsStat> {
    const { inode, small } = found;
    if (!small || !isFile(inode)) return this.anyHandleOf(this.entryPlace(name, 'stat'), found, 'r').statFrom(inode, tx);
    this.fs.metrics?.count('STAT');
    return statOfFile(inode, small, this.fs.chunkSizeOf(inode));
  }

  /** A second handle of this folder, to be closed on its own. */
  duplicate(): DfsDirectory {
    return new DfsDirectory(this.fs, this.place, this.opened, this.parent, this.creation);
  }

  /** The same folder, reached through another handle of its parent. */
  reopened(parent: DfsDirectory): DfsDirectory {
    return parent.child(parent.entryPlace(this.place.name, 'open'), this.opened, this.creation);
  }

  /** Handle of a folder in this one. */
  child(entry: EntryPlace, inode: Inode, creation?: Creation): DfsDirectory {
    return new DfsDirectory(this.fs, entry, inode, this, creation);
  }

  /**
   * Removes an entry and its object. ENOTEMPTY for a folder with entries, unless `force`, which removes them, too. Returns the id of the
   * removed object.
   */
  async remove(name: PathLike, options: RemoveOptions = {}): Promise<ObjectId> {
    const entry = this.entryPlace(name, 'remove');
    return (await this.change('remove', entry, (spot) => removeEntry(this.fs, spot, options))).oid;
  }

  /**
   * Renames to `newName` in `to`, in one step for all who look; a replaced entry's object is removed. Renaming to itself does nothing.
   * EINVAL for a folder below itself, EISDIR / ENOTDIR for a mixed replacement, ENOTEMPTY for a folder with entries, EEXIST with
   * `noReplace`.
   */
  async rename(name: PathLike, to: DfsDirectory, newName: PathLike, options: RenameOptions = {}): Promise<void> {
    const [from, target] = [this.entryPlace(name, 'rename'), to.entryPlace(newName, 'rename')];
    const moved = await this.change('rename', from, (spot) => renameEntry(this.fs, spot, to.spot(target), options), to);
    to.took(target, moved);
  }

  /** Swaps what two names name, with their attributes, in one step. EINVAL when one of them does not exist. */
  async exchange(name: PathLike, other: DfsDirectory, otherName: PathLike): Promise<void> {
    const [a, b] = [this.entryPlace(name, 'exchange'), other.entryPlace(otherName, 'exchange')];
    const [first, second] = await this.change('exchange', a, (spot) => exchangeEntries(this.fs, spot, other.spot(b)), other);
    other.took(b, first);
    this.took(a, second);
  }

  /**
   * Names in the folder, in the store's order. Those of a folder with few are as of one moment; of a larger one, entries that come or go
   * meanwhile may or may not appear.
   */
  async *readdir(): AsyncGenerator<DirectoryEntry> {
    yield* this.entriesFrom(await dfsCall('readdir', this.path, () => this.fs.read((tx) => this.firstNames(tx))));
  }

  /**
   * One page of names, from an anchor that an earlier page or `anchorAt` returned. Anchors are plain bytes: they need no release, and work in
   * any process. A page may be empty before the end. With `group`, one of `groupCount` disjoint parts of the directory is listed.
   */
  readdirPage(options: DkeyListOptions = {}): Promise<ListPage<Uint8Array>> {
    return dfsCall('readdir', this.path, () => this.page(options));
  }

  /** Chunk size and class ID that new entries inherit; 0: the container's. */
  get creationDefaults(): Readonly<Creation> {
    return this.creation;
  }

  get groupCount(): number {
    return this.object.layout().groups.length;
  }

  /** The anchor from which a listing begins with this name, or with its successor if it was removed. */
  async anchorAt(name: PathLike): Promise<Uint8Array> {
    const entry = this.entryPlace(name, 'seekdir');
    return dfsCall('seekdir', entry.path, () => this.object.keyToAnchor(entry.name));
  }

  /** The directories through which this one was reached, from below the root, and itself. */
  lineage(): DfsDirectory[] {
    return this.parent ? [...this.parent.lineage(), this] : [];
  }

  /** The first names, at least a page of them if there are so many. */
  async firstNames(tx: Tx): Promise<ListPage<Uint8Array>> {
    const items: Uint8Array[] = [];
    let next: Uint8Array | undefined;
    do {
      const page = await this.page({ anchor: next }, tx);
      items.push(...page.items);
      next = page.next;
    } while (next && items.length < READDIR_PAGE);
    return { items, next };
  }

  /** These names and all that follow. */
  async *entriesFrom(first: ListPage<Uint8Array>): AsyncGenerator<DirectoryEntry> {
    for (let page = first; ;) {
      for (const key of page.items) {
        const rawName = Buffer.from(key);
        yield { name: rawName.toString(), rawName };
      }
      const { next } = page;
      if (!next) return;
      page = await dfsCall('readdir', this.path, () => this.page({ anchor: next }));
    }
  }

  /** As `readdir`, with the inode of each entry; entries removed meanwhile are left out. */
  async *readdirPlus(entries: AsyncIterable<DirectoryEntry> = this.readdir()): AsyncGenerator<DirectoryEntryPlus> {
    yield* withInodes(this.fs, this.object, this.path, entries);
  }

  /** As `readdirPlus`, with the content of files of up to 64 KiB: one request per target for 128 entries. */
  async *readdirWithContent(): AsyncGenerator<DirectoryEntryWithContent> {
    yield* withContents(this.fs, this.object, this.path, this.readdir());
  }

  /** Where a name of this folder stands. Throws EINVAL or ENOTSUP for a bad name. */
  entryPlace(name: PathLike, syscall: string): EntryPlace {
    this.requireOpen(syscall);
    const bytes = nameBytes(name, syscall);
    return { folder: this.object, name: bytes, path: `${this.path === '/' ? '' : this.path}/${pathText(name)}`, onChanged: this.onChanged };
  }

  /** The same for a change. It relies on `links`, by default on what shows that the folder is there. */
  spot(entry: EntryPlace, links?: readonly Link[]): Spot {
    const { opened, creation } = this;
    const isAsOpened = creation.chunkSize === opened.chunkSize && creation.objectClass === opened.objectClass;
    return {
      folder: entry.folder,
      name: entry.name,
      path: entry.path,
      parent: isAsOpened ? opened : { ...opened, ...creation },
      links: links ?? this.proof,
      parentLink: this.parent ? (links ?? this.proof).findLast((link) => this.isOwn(link)) : this.ownLink,
      openedLink: this.ownLink,
      ancestry: () => (links ? this.lineage().map(({ link }) => link) : this.fs.folders.ancestry(this)),
      onChanged: this.onChanged,
    };
  }

  private isOwn(link: Link): link is FolderLink {
    return link instanceof FolderLink && objectIdEquals(link.oid, this.oid);
  }

  /** Remembers a folder that got a place in this one, and returns it. */
  took(entry: EntryPlace, inode: Inode): DfsDirectory | undefined {
    if (!isDirectory(inode)) return undefined;
    const folder = this.child(entry, inode);
    this.fs.folders.set(folder);
    return folder;
  }

  /** Extended attributes of an entry, without a round trip to open it. They answer ENOENT when it is not the object that is `meant`. */
  xattrsOf(name: PathLike, meant?: ObjectId): XattrStore {
    return new XattrStore(this.fs, this.entryPlace(name, 'getxattr'), meant);
  }

  /** Handle of an entry that was just read, of whatever type. */
  anyHandleOf(entry: EntryPlace, found: FoundEntry, access: FileAccess): DfsDirectory | DfsFile | DfsSymlink | DfsSpecial {
    const { inode, target } = found;
    const place = placeOf(this.fs, entry, found);
    if (isDirectory(inode)) return this.child(place, inode);
    if (isFile(inode)) return new DfsFile(this.fs, place, inode, access);
    return isSymlink(inode) ? new DfsSymlink(this.fs, place, inode, target ?? Buffer.alloc(0)) : new DfsSpecial(this.fs, place, inode);
  }

  /** The same for files, folders and symlinks. EINVAL for others. */
  handleOf(at: EntryPlace, found: FoundEntry, access: FileAccess): DfsDirectory | DfsFile | DfsSymlink {
    const handle = this.anyHandleOf(at, found, access);
    if (handle instanceof DfsDirectory || handle instanceof DfsFile || handle instanceof DfsSymlink) return handle;
    throw new DfsError('EINVAL', 'lookup', at.path, `mode 0${found.inode.mode.toString(8)} is not that of a file, directory or symlink`);
  }

  /** Attributes of a folder that was just made through this handle: nothing is asked. */
  get initialStat(): DfsStat {
    return statOfInode(this.inode, this.inode, { epoch: 0n });
  }

  protected override async statOf(inode: Inode | Promise<Inode>, tx?: Tx): Promise<DfsStat> {
    const [own, { epoch, modifiedEpoch }] = await Promise.all([inode, directoryEpochs(this.object, tx)]);
    return statOfInode(own, effectiveTimes(own, modifiedEpoch), { epoch });
  }

  protected override changed({ chunkSize, objectClass }: InodeChange): void {
    if (chunkSize === undefined && objectClass === undefined) return;
    if (chunkSize !== undefined) this.creation.chunkSize = chunkSize;
    if (objectClass !== undefined) this.creation.objectClass = objectClass;
    this.fs.folders.forget([this.link]);
  }

  /** The object stays open, which costs nothing: what was opened in the folder goes on using it, and so do links that lead from it. */
  override async close(): Promise<void> {
    if (this.isClosed) throw new DaosError('NO_HDL', `the directory ${this.path} is closed`);
    await super.close();
  }

  private requireOpen(syscall: string): void {
    if (this.isClosed) throw new DfsError('EINVAL', syscall, this.path, 'the directory is closed');
  }

  private async page(options: DkeyListOptions, tx?: Tx): Promise<ListPage<Uint8Array>> {
    this.requireOpen('readdir');
    const page = await this.object.listDkeys(tx, { limit: READDIR_PAGE, ...options });
    this.fs.metrics?.count('READDIR');
    return page;
  }

  /** Changes a name of this folder, and perhaps one of another, as often as it takes to find the folders where they are. */
  private async change<T>(syscall: string, entry: EntryPlace, make: (spot: Spot) => Promise<T>, other: DfsDirectory = this): Promise<T> {
    this.fs.requireWritable(syscall, entry.path);
    return this.fs.steadily(entry.path, syscall, async (isRetry) => {
      if (isRetry) for (const folder of new Set<DfsDirectory>([this, other])) await folder.locate(syscall);
      return make(this.spot(entry));
    });
  }

  /** Finds out where the folder is by now. ENOENT when it is gone. */
  private async locate(syscall: string): Promise<void> {
    if (!this.parent) return;
    const latest = this.fs.folders.latest(this.oid);
    for (const link of [this.link, ...(latest ? [latest.link] : [])]) {
      if ((await brokenOf(undefined, [link])).length > 0) continue;
      this.proof = [link];
      return;
    }
    const entry = await this.fs.read((tx) => anyLinkIn(this.object, tx));
    if (!entry)
      throw new DfsError('ENOENT', syscall, this.path, 'the directory was removed, or renamed by another client while it was empty');
    this.proof = [entry];
  }
}
