import { isDaosError, objectClassParse, objectIdType, type ObjectId } from '@daos/common';

import { entryExpect, entryInsert, entryRemove, entryWrite, type FoundEntry } from '../entry.js';
import { DfsError, notRegularFile } from '../error.js';
import { DfsFile } from '../handles/file.js';
import { checkedChunkSize, checkInodeFields, checkMode, effectiveGid, effectiveUid, nowNs, type FileSystem } from '../file_system.js';
import {
  OTYPE_FILE,
  S_IFBLK,
  S_IFCHR,
  S_IFDIR,
  S_IFIFO,
  S_IFLNK,
  S_IFREG,
  S_IFSOCK,
  isDirectory,
  isFile,
  SYMLINK_TARGET_BYTES_MAX,
  type Inode,
} from '../layout.js';
import { nameBytes, toBytes, type PathLike } from '../name.js';
import { Inheritance } from './inheritance.js';
import { leasesOf } from './link.js';
import { findEntry, placeOf } from './shared_inodes.js';
import { changeNameAt, changeNames, WHOLE_BYTES_MAX, type Change, type Spot } from './change.js';

const MODE_FILE_DEFAULT = 0o644;
const MODE_DIRECTORY_DEFAULT = 0o755;
const MODE_SYMLINK = S_IFLNK | 0o777;

/** A small file of more chunks is stored as a large one. */
const WHOLE_CHUNKS_MAX = 16;
/** A call that has failed does not go on for much longer. */
const TIDY_UP_MS = 3000;

/**
 * The owner of a new entry; by default the effective user and group of this process. Without `gid`, an entry in a setgid directory gets
 * that directory's group, and a subdirectory also the setgid bit.
 */
export interface OwnerOptions {
  readonly uid?: number;
  readonly gid?: number;
}

export interface CreateOptions extends OwnerOptions {
  /** Permission bits. */
  readonly mode?: number;
  /** Object class of a new file, e.g. `S1`. */
  readonly class?: string;
  /** Chunk size of a new file, bytes. */
  readonly chunkSize?: number;
}

export interface MkdirOptions extends OwnerOptions {
  readonly mode?: number;
  /** Object class of the folder's own object; its children do not inherit it. */
  readonly class?: string;
}

/** What is neither file nor folder nor symlink. */
export interface SpecialOptions extends OwnerOptions {
  readonly type: 'fifo' | 'socket' | 'character' | 'block';
  /** Permission bits. */
  readonly mode?: number;
  /** Number of a device, as Linux encodes it in 32 bits. */
  readonly rdev?: number;
}

const SPECIAL_TYPES = { fifo: S_IFIFO, socket: S_IFSOCK, character: S_IFCHR, block: S_IFBLK } as const;

/** EEXIST, with what has the name. */
export class NameTaken extends DfsError {
  constructor(
    syscall: string,
    path: string,
    readonly found: FoundEntry,
  ) {
    super('EEXIST', syscall, path);
  }
}

/** Creates an empty file. Like all that create, it throws `NameTaken` when the name is taken, whatever has it. */
export async function createFile(fs: FileSystem, spot: Spot, options: CreateOptions): Promise<Inode> {
  const { inode } = await createEntry(
    fs,
    spot,
    'open',
    { inode: await orTaken(fs, spot, 'open', newFile, options), target: undefined },
    options,
  );
  fs.metrics?.count('CREATE');
  return inode;
}

/** Creates a folder and, with `below`, one in the other, all at once. Returns them from the top. */
export async function createFolders(
  fs: FileSystem,
  spot: Spot,
  below: readonly Buffer[],
  options: MkdirOptions,
): Promise<[Inode, ...Inode[]]> {
  const top = await orTaken(fs, spot, 'mkdir', newFolder, options);
  const nested: { name: Buffer; inode: Inode }[] = [];
  for (const name of below) nested.push({ name: nameBytes(name, 'mkdir'), inode: await newFolder(fs, spot, options) });
  let stored: Inode[] = [];
  const store: Store = async (change, created, inheritance) => {
    stored = [];
    for (const { name, inode: own } of nested) {
      const parent = stored.at(-1) ?? created;
      const inode = inheritance.apply(own, parent);
      await entryWrite(change.tx, change.openFolder(parent.oid), name, { inode, target: undefined, xattrs: [] });
      stored.push(inode);
    }
  };
  const { inode } = await createEntry(fs, spot, 'mkdir', { inode: top, target: undefined }, options, below.length > 0 ? store : undefined);
  const folders: [Inode, ...Inode[]] = [inode, ...stored];
  for (const _ of folders) fs.metrics?.count('MKDIR');
  return folders;
}

/** EINVAL for an empty or too long target. */
export async function createSymlink(fs: FileSystem, spot: Spot, target: PathLike, owner: OwnerOptions = {}): Promise<FoundEntry> {
  const created = await createEntry(fs, spot, 'symlink', await newSymlink(fs, spot, target, owner), owner);
  fs.metrics?.count('SYMLINK');
  return created;
}

/** Creates a FIFO, socket or device file. ENOTSUP without the POSIX extension. */
export async function createSpecial(fs: FileSystem, spot: Spot, options: SpecialOptions): Promise<FoundEntry> {
  const { type, mode = MODE_FILE_DEFAULT, rdev = 0 } = options;
  fs.requireExtension('mknod', spot.path, 'special files');
  if (!Object.hasOwn(SPECIAL_TYPES, type)) {
    throw new DfsError('EINVAL', 'mknod', spot.path, `unknown type "${type}"; expected one of ${Object.keys(SPECIAL_TYPES).join(', ')}`);
  }
  const inode = {
    ...newInode(fs, SPECIAL_TYPES[type] | permissions(mode, 'mknod', spot.path), options),
    oid: await fs.newDirectoryOid(spot.parent),
    rdev: type === 'fifo' || type === 'socket' ? 0 : rdev,
  };
  const created = await createEntry(fs, spot, 'mknod', { inode, target: undefined }, options);
  fs.metrics?.count('CREATE');
  return created;
}

/**
 * Stores a file with its content. A small one is seen whole or not at all, also in place of an existing file's content; a large one
 * is created first and then filled. An existing file keeps its identity; `NameTaken` with `exclusive`.
 */
export async function storeFile(
  fs: FileSystem,
  spot: Spot,
  content: Uint8Array,
  options: CreateOptions & { exclusive?: boolean },
): Promise<void> {
  let inode: Inode;
  let isWhole: boolean;
  try {
    inode = await orTaken(fs, spot, 'writeFile', newFile, options);
    isWhole = fitsCommit(fs, inode, content);
    const store = isWhole && content.length > 0 ? (change: Change): Promise<void> => writeWhole(change, inode, content) : undefined;
    await createEntry(fs, spot, 'writeFile', { inode, target: undefined }, options, store);
  } catch (error) {
    if (options.exclusive || !(error instanceof NameTaken)) throw error;
    return overwrite(fs, spot, content, error.found);
  }
  fs.metrics?.count('CREATE');
  if (isWhole) fs.metrics?.transferred('WRITE', content.length);
  else await fill(fs, spot, inode, content);
}

/** Gives a name to a file's or folder's object that has none. NameTaken as all that create. */
export async function adoptObject(fs: FileSystem, spot: Spot, oid: ObjectId, options: { readonly chunkSize?: number }): Promise<void> {
  const type = objectIdType(oid) === OTYPE_FILE ? S_IFREG | 0o600 : S_IFDIR | 0o700;
  const chunkSize = checkedChunkSize(options.chunkSize ?? 0, 'relink', spot.path);
  await createEntry(fs, spot, 'relink', { inode: { ...newInode(fs, type, {}), oid, chunkSize }, target: undefined }, {});
}

/** A pool with excluded ranks may have too few targets for a new object of the class. That is no error if the entry exists already. */
async function orTaken(fs: FileSystem, spot: Spot, syscall: string, make: typeof newFile, options: CreateOptions): Promise<Inode> {
  try {
    return await make(fs, spot, options);
  } catch (error) {
    const isUnfit = isDaosError(error, 'INVAL') && (!options.class || objectClassParse(options.class) !== undefined);
    const found = isUnfit && !spot.mustBeDirectory && (await findEntry(fs, spot.folder, spot.name));
    throw found ? new NameTaken(syscall, spot.path, found) : error;
  }
}

/** Adds the content of a new object to the commit that creates its entry. */
type Store = (change: Change, created: Inode, inheritance: Inheritance) => Promise<void>;

/** One round trip: the first try takes the name for free. Returns the entry as it was stored. */
async function createEntry(
  fs: FileSystem,
  spot: Spot,
  syscall: string,
  entry: FoundEntry,
  owner: OwnerOptions,
  store?: Store,
): Promise<FoundEntry> {
  checkInodeFields(entry.inode, syscall, spot.path);
  if (spot.mustBeDirectory && !isDirectory(entry.inode)) return refuseSlash(fs, spot, syscall, entry.inode);
  const inheritance = new Inheritance(spot, owner.gid === undefined);
  const inherited = (): FoundEntry => ({ inode: inheritance.apply(entry.inode), target: entry.target });
  // Taken together: a concurrent create may refresh the parent's attributes at any await.
  const [links, assumed] = [inheritance.links, inherited()];
  const leases = store ? undefined : leasesOf(links);
  let seemsFree = true;
  try {
    const epoch = leases && (await entryInsert(spot.folder, spot.name, assumed, leases));
    if (epoch !== undefined) {
      spot.onChanged?.(epoch);
      return assumed;
    }
  } catch (error) {
    if (!isDaosError(error, 'EXIST')) throw error;
    seemsFree = false;
  }
  return changeNameAt(fs, { ...spot, links }, async (change) => {
    if (change.mayGuess && seemsFree) entryExpect(change.tx, spot.folder, spot.name, undefined);
    else {
      const found = await findEntry(fs, spot.folder, spot.name, change.tx);
      if (found) throw new NameTaken(syscall, spot.path, found);
    }
    const created = change.mayGuess ? assumed : await inheritance.refresh(change.tx).then(inherited);
    await entryWrite(change.tx, spot.folder, spot.name, { xattrs: [], ...created });
    await store?.(change, created.inode, inheritance);
    return created;
  });
}

/** Only a directory can be created at a path that ends in a slash. The errors are those of Linux. */
function refuseSlash(fs: FileSystem, spot: Spot, syscall: string, inode: Inode): Promise<never> {
  return changeNames(fs, spot.links, async ({ tx }) => {
    const code = isFile(inode) ? 'EISDIR' : (await findEntry(fs, spot.folder, spot.name, tx)) ? 'EEXIST' : 'ENOENT';
    throw new DfsError(code, syscall, spot.path, 'the path ends in "/"');
  });
}

export function fitsCommit(fs: FileSystem, inode: Inode, content: Uint8Array): boolean {
  return content.length <= Math.min(WHOLE_BYTES_MAX, WHOLE_CHUNKS_MAX * fs.chunkSizeOf(inode));
}

export async function writeWhole(change: Change, inode: Inode, content: Uint8Array): Promise<void> {
  await change.openFile(inode).write({ idx: 0n, nr: BigInt(content.length) }, content, { tx: change.tx });
}

/** Writes a large file that was just created. When that fails, the file goes again if that can be done soon. */
async function fill(fs: FileSystem, spot: Spot, inode: Inode, content: Uint8Array): Promise<void> {
  const file = new DfsFile(fs, spot, inode, 'w');
  try {
    await file.write(content, 0);
  } catch (error) {
    await changeNames(
      fs,
      [...spot.links, file.link],
      async (change) => {
        await entryRemove(change.tx, spot.folder, spot.name);
        await change.dropObject(inode);
      },
      { timeoutMs: TIDY_UP_MS },
    ).catch(() => undefined);
    throw error;
  } finally {
    await file.close();
  }
}

async function overwrite(fs: FileSystem, spot: Spot, content: Uint8Array, found: FoundEntry): Promise<void> {
  const { inode } = found;
  if (!isFile(inode)) throw notRegularFile(inode, 'writeFile', spot.path);
  const file = new DfsFile(fs, placeOf(fs, spot, found), inode, 'w');
  try {
    if (fitsCommit(fs, inode, content)) {
      await changeNames(fs, [...spot.links, file.link], async (change) => {
        await change.dropObject(inode);
        // a punch alone would tell those who have it open that it was removed
        if (content.length === 0) await change.openFile(inode).punch({ idx: 0n, nr: 1n }, { tx: change.tx });
        else await writeWhole(change, inode, content);
      });
      fs.metrics?.transferred('WRITE', content.length);
    } else {
      await file.truncate(0);
      await file.write(content, 0);
    }
  } finally {
    await file.close();
  }
}

export async function newFile(fs: FileSystem, { parent, path }: Spot, options: CreateOptions): Promise<Inode> {
  return {
    ...newInode(fs, S_IFREG | permissions(options.mode ?? MODE_FILE_DEFAULT, 'open', path), options),
    oid: await fs.newFileOid(parent, options.class),
    chunkSize: checkedChunkSize(options.chunkSize ?? parent.chunkSize, 'open', path),
  };
}

export async function newFolder(fs: FileSystem, { parent, path }: Spot, options: MkdirOptions): Promise<Inode> {
  return {
    ...newInode(fs, S_IFDIR | permissions(options.mode ?? MODE_DIRECTORY_DEFAULT, 'mkdir', path), options),
    oid: await fs.newDirectoryOid(parent, options.class),
    chunkSize: parent.chunkSize,
    objectClass: parent.objectClass,
  };
}

export async function newSymlink(fs: FileSystem, spot: Spot, target: PathLike, owner: OwnerOptions): Promise<FoundEntry> {
  const bytes = toBytes(target);
  if (bytes.length === 0 || bytes.length > SYMLINK_TARGET_BYTES_MAX || bytes.includes(0)) {
    throw new DfsError('EINVAL', 'symlink', spot.path, `the target must have 1 to ${SYMLINK_TARGET_BYTES_MAX} bytes and no NUL`);
  }
  const inode = { ...newInode(fs, MODE_SYMLINK, owner), oid: await fs.newDirectoryOid(spot.parent), valueLength: bytes.length };
  return { inode, target: bytes };
}

export function newInode({ superblock }: FileSystem, mode: number, { uid = effectiveUid(), gid = effectiveGid() }: OwnerOptions): Inode {
  const now = nowNs();
  return {
    mode,
    oid: { hi: 0n, lo: 0n },
    mtimeNs: now,
    ctimeNs: now,
    chunkSize: 0,
    objectClass: 0,
    uid,
    gid,
    valueLength: 0,
    objectHlc: 0n,
    ...(superblock.extension && { atimeNs: now }),
  };
}

export function permissions(mode: number, syscall: string, path: string): number {
  checkMode(mode, syscall, path);
  return mode & 0o7777;
}
