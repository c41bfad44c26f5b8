import { isDaosError, objectIdType, type Epoch, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { entryExpect, entryInsert, type FoundEntry, type WholeEntry } from '../entry.js';
import { DfsError, notRegularFile } from '../error.js';
import { DfsFile, checkedAccess, type FileAccess } from '../handles/file.js';
import { checkedChunkSize, checkInodeFields, nowNs, permissions, type FileSystem } from '../file_system.js';
import { OTYPE_FILE, SPECIAL_TYPES, S_IFDIR, S_IFLNK, S_IFREG, isDirectory, isFile, type Inode } from '../layout.js';
import { nameBytes, toBytes, type PathLike } from '../name.js';
import { findEntry } from '../namespace/lookup.js';
import { effectiveGid, effectiveUid, processUser } from '../process_user.js';
import { asParent, checkSymlinkTarget, newEntry, type Creation, type Parent } from '../rules/new_entry.js';
import type { ObjectKind } from '../rules/placement.js';
import { linksOfCreate, parentAt, refreshParent } from './inheritance.js';
import { leasesOf } from '../namespace/link.js';
import { placeOf } from '../namespace/shared_inodes.js';
import { changeNames, WHOLE_BYTES_MAX, type Change, type Spot } from '../namespace/change.js';

/** For a caller that gives neither a mode nor a umask. */
const UMASK_DEFAULT = 0o022;

/** A small file of more chunks is stored as a large one. */
const WHOLE_CHUNKS_MAX = 16;
/** A call that has failed does not go on for much longer. */
const TIDY_UP_MS = 3000;
export const READS_IN_FLIGHT = 64;

/**
 * The owner of a new entry; by default the effective user and group of this process. Without `gid`, an entry in a setgid directory gets
 * that directory's group, and a subdirectory also the setgid bit.
 */
export interface OwnerOptions {
  readonly uid?: number;
  readonly gid?: number;
}

/** As in open(2), a default ACL of the directory limits the mode, and otherwise the umask does. */
export interface ModeOptions extends OwnerOptions {
  /** Permission bits; default 666 for a file and 777 for a directory. */
  readonly mode?: number;
  /** Default: none with a `mode`, otherwise 022. */
  readonly umask?: number;
  /** The entry inherits no ACL, as for an exact copy. */
  readonly ignoresDefaultAcl?: boolean;
}

export interface MkdirOptions extends ModeOptions {
  /** Object class of the new object, e.g. `S1`. The children of a directory do not inherit it. */
  readonly class?: string;
}

export interface CreateOptions extends MkdirOptions {
  /** Chunk size of a new file, bytes. */
  readonly chunkSize?: number;
}

export interface OpenOptions extends CreateOptions {
  /** Default `r`. */
  readonly access?: FileAccess;
  readonly create?: boolean;
  /** With `create`: EEXIST when the name is taken. */
  readonly exclusive?: boolean;
  readonly truncate?: boolean;
}

/** What is neither file nor folder nor symlink. */
export interface SpecialOptions extends ModeOptions {
  readonly type: 'fifo' | 'socket' | 'character' | 'block';
  /** Number of a device, as Linux encodes it in 32 bits. */
  readonly rdev?: number;
}

/** A new entry, given what its directory passes on. It may be called again after that was read anew. */
export type Blueprint = (parent: Parent) => WholeEntry;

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

/** Validates the options, and allocates the object ID unless `given` has one. */
export async function blueprintOf(
  fs: FileSystem,
  spot: Spot,
  syscall: string,
  type: number,
  options: CreateOptions,
  given: Pick<Creation, 'rdev' | 'target'> & Pick<ObjectKind, 'bytes'> & { readonly oid?: ObjectId } = {},
): Promise<Blueprint> {
  const { path } = spot;
  const { uid = effectiveUid(), gid = effectiveGid(), mode = type === S_IFDIR ? 0o777 : 0o666, ignoresDefaultAcl } = options;
  const { umask = options.mode === undefined ? UMASK_DEFAULT : 0 } = options;
  const creation: Creation = {
    mode: type | (type === S_IFLNK ? 0o777 : permissions(mode, syscall, path)),
    umask: permissions(umask, syscall, path),
    uid,
    gid,
    gids: effectiveUid() === 0 ? undefined : processUser().gids,
    keepsGroup: options.gid !== undefined,
    ignoresDefaultAcl,
    rdev: given.rdev,
    target: given.target,
  };
  checkInodeFields(creation, syscall, path);
  if (type === S_IFLNK) checkSymlinkTarget(given.target, path);
  const chunkSize = options.chunkSize === undefined || type !== S_IFREG ? undefined : checkedChunkSize(options.chunkSize, syscall, path);
  const kind = { isFile: type === S_IFREG, className: options.class, name: spot.name, bytes: given.bytes, chunkSize };
  const oid = given.oid ?? (await newOidAt(fs, spot, syscall, kind));
  return (parent) => {
    const entry = newEntry(parent, creation, oid, nowNs(), fs.superblock.extension !== undefined);
    return chunkSize === undefined ? entry : { ...entry, inode: { ...entry.inode, chunkSize } };
  };
}

/** Creates and opens an empty file. When the name is taken it returns what has it, or with `exclusive` throws `NameTaken`, as all that create. */
export async function createFile(fs: FileSystem, spot: Spot, options: OpenOptions): Promise<DfsFile | FoundEntry> {
  const access = checkedAccess(options.access, spot.path);
  try {
    const { inode } = await createEntry(fs, spot, 'open', await blueprintOf(fs, spot, 'open', S_IFREG, options));
    fs.metrics?.count('CREATE');
    const file = new DfsFile(fs, spot, inode, access);
    file.reader.created();
    return file;
  } catch (error) {
    if (options.exclusive || !(error instanceof NameTaken)) throw error;
    return error.found;
  }
}

/** Creates a folder and, with `below`, one in the other, all at once. Returns them from the top. */
export async function createFolders(
  fs: FileSystem,
  spot: Spot,
  below: readonly Buffer[],
  options: MkdirOptions,
): Promise<[Inode, ...Inode[]]> {
  const next = (): Promise<Blueprint> => blueprintOf(fs, spot, 'mkdir', S_IFDIR, options);
  const top = await next();
  const nested: Nested[] = [];
  for (const name of below) nested.push({ name: nameBytes(name, 'mkdir'), blueprint: await next() });
  const { entries } = await createEntries(fs, 'mkdir', [{ spot, blueprint: top, nested }]);
  const folders = entries.map(({ inode }) => inode) as [Inode, ...Inode[]];
  for (const _ of folders) fs.metrics?.count('MKDIR');
  return folders;
}

/** EINVAL for an empty or too long target. */
export async function createSymlink(fs: FileSystem, spot: Spot, target: PathLike, owner: OwnerOptions = {}): Promise<FoundEntry> {
  const blueprint = await blueprintOf(fs, spot, 'symlink', S_IFLNK, owner, { target: toBytes(target) });
  const created = await createEntry(fs, spot, 'symlink', blueprint);
  fs.metrics?.count('SYMLINK');
  return created;
}

/** Creates a FIFO, socket or device file. ENOTSUP without the POSIX extension. */
export async function createSpecial(fs: FileSystem, spot: Spot, options: SpecialOptions): Promise<FoundEntry> {
  const { type, rdev } = options;
  fs.requireExtension('mknod', spot.path, 'special files');
  if (!Object.hasOwn(SPECIAL_TYPES, type)) {
    throw new DfsError('EINVAL', 'mknod', spot.path, `unknown type "${type}"; expected one of ${Object.keys(SPECIAL_TYPES).join(', ')}`);
  }
  const created = await createEntry(fs, spot, 'mknod', await blueprintOf(fs, spot, 'mknod', SPECIAL_TYPES[type], options, { rdev }));
  fs.metrics?.count('CREATE');
  return created;
}

/**
 * Stores a file with its content. A small one is seen whole or not at all, also in place of an existing file's content; a large one
 * is created first and then filled. An existing file keeps its identity; `NameTaken` with `exclusive`.
 */
export async function storeFile(fs: FileSystem, spot: Spot, content: Uint8Array, options: OpenOptions): Promise<void> {
  let inode: Inode;
  let isWhole: boolean;
  try {
    const blueprint = await blueprintOf(fs, spot, 'writeFile', S_IFREG, options, { bytes: content.length });
    isWhole = fitsCommit(fs, { chunkSize: options.chunkSize ?? spot.parent.chunkSize }, content);
    ({ inode } = await createEntry(fs, spot, 'writeFile', blueprint, isWhole ? content : undefined));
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
  const [type, mode] = objectIdType(oid) === OTYPE_FILE ? [S_IFREG, 0o600] : [S_IFDIR, 0o700];
  const attributes = { mode, chunkSize: options.chunkSize ?? 0, ignoresDefaultAcl: true };
  await createEntry(fs, spot, 'relink', await blueprintOf(fs, spot, 'relink', type, attributes, { oid }));
}

/** A pool with excluded ranks may have too few targets for a new object of the class. That is no error if the entry exists already. */
async function newOidAt(fs: FileSystem, spot: Spot, syscall: string, kind: ObjectKind): Promise<ObjectId> {
  try {
    return await fs.newOid(spot.parent, kind);
  } catch (error) {
    const found = isDaosError(error, 'DOMAIN') && !spot.mustBeDirectory && (await findEntry(fs, spot.folder, spot.name));
    throw found ? new NameTaken(syscall, spot.path, found) : error;
  }
}

interface Nested {
  readonly name: Buffer;
  readonly blueprint: Blueprint;
}

/** A new entry that has passed all checks which need no server. */
export interface Planned {
  readonly spot: Spot;
  readonly blueprint: Blueprint;
  readonly content?: Uint8Array | undefined;
  /** Directories below it, each in the one before. */
  readonly nested?: readonly Nested[];
}

async function createEntry(fs: FileSystem, spot: Spot, syscall: string, blueprint: Blueprint, content?: Uint8Array): Promise<FoundEntry> {
  return (await createEntries(fs, syscall, [{ spot, blueprint, content }])).entries[0] as WholeEntry;
}

/**
 * Creates entries in one commit, and returns them as they were stored. The first attempt assumes that the names are free and their
 * directories unchanged, which the commit verifies, so it takes one round trip. A retry reads both.
 */
export async function createEntries(
  fs: FileSystem,
  syscall: string,
  batch: readonly Planned[],
): Promise<{ readonly entries: readonly WholeEntry[]; readonly epoch: Epoch }> {
  const build = (): WholeEntry[] => batch.map(({ spot, blueprint }) => blueprint(parentAt(spot)));
  const [first] = batch as [Planned];
  // Taken together: a concurrent create may refresh a parent's attributes at any await.
  const links = batch.length === 1 ? linksOfCreate(first.spot) : [...new Set(batch.flatMap(({ spot }) => linksOfCreate(spot)))];
  const assumed = build() as [WholeEntry];
  if (first.spot.mustBeDirectory && !isDirectory(assumed[0].inode)) return refuseSlash(fs, first.spot, syscall, assumed[0].inode);
  // A single dkey under leased links needs no transaction.
  const leases = batch.length > 1 || first.content?.length || first.nested?.length ? undefined : leasesOf(links);
  let seemsFree = true;
  try {
    const epoch = leases && (await entryInsert(first.spot.folder, first.spot.name, assumed[0], leases));
    if (epoch !== undefined) {
      first.spot.onChanged?.(epoch);
      return { entries: assumed, epoch };
    }
  } catch (error) {
    if (!isDaosError(error, 'EXIST')) throw error;
    seemsFree = false;
  }
  const { tx, entries } = await changeNames(fs, links, async (change) => {
    if (change.mayGuess && seemsFree) for (const { spot } of batch) entryExpect(change.tx, spot.folder, spot.name, undefined);
    else await forEachLimit(batch, READS_IN_FLIGHT, ({ spot }) => requireFree(change, spot, syscall));
    const stored: WholeEntry[] = [];
    for (const [i, entry] of (change.mayGuess ? assumed : build()).entries()) {
      const { spot, content, nested = [] } = batch[i] as Planned;
      await change.add(spot, entry, content);
      stored.push(entry);
      for (const { name, blueprint } of nested) {
        const parent = stored.at(-1) as WholeEntry;
        const child = blueprint(asParent(parent));
        await change.add({ folder: fs.openDirectoryObject(parent.inode.oid), name }, child);
        stored.push(child);
      }
    }
    return { tx: change.tx, entries: stored };
  });
  return { entries, epoch: tx.epoch };
}

async function requireFree({ fs, tx, mayGuess }: Change, spot: Spot, syscall: string): Promise<void> {
  const found = await findEntry(fs, spot.folder, spot.name, tx);
  if (found) throw new NameTaken(syscall, spot.path, found);
  if (!mayGuess) await refreshParent(spot, tx);
}

/** Only a directory can be created at a path that ends in a slash. The errors are those of Linux. */
function refuseSlash(fs: FileSystem, spot: Spot, syscall: string, inode: Inode): Promise<never> {
  return changeNames(fs, spot.links, async ({ tx }) => {
    const code = isFile(inode) ? 'EISDIR' : (await findEntry(fs, spot.folder, spot.name, tx)) ? 'EEXIST' : 'ENOENT';
    throw new DfsError(code, syscall, spot.path, 'the path ends in "/"');
  });
}

export function fitsCommit(fs: FileSystem, inode: Pick<Inode, 'chunkSize'>, content: Uint8Array): boolean {
  return content.length <= Math.min(WHOLE_BYTES_MAX, WHOLE_CHUNKS_MAX * fs.chunkSizeOf(inode));
}

/** Writes a large file that was just created. When that fails, the file goes again if that can be done soon. */
async function fill(fs: FileSystem, spot: Spot, inode: Inode, content: Uint8Array): Promise<void> {
  const file = new DfsFile(fs, spot, inode, 'w');
  const remove = async (change: Change): Promise<void> => {
    await change.erase(spot);
    await change.free(inode, 'any');
  };
  await file.write(content, 0).catch(async (error: unknown) => {
    await changeNames(fs, [...spot.links, file.link], remove, { timeoutMs: TIDY_UP_MS }).catch(() => undefined);
    throw error;
  });
}

async function overwrite(fs: FileSystem, spot: Spot, content: Uint8Array, found: FoundEntry): Promise<void> {
  const { inode } = found;
  if (!isFile(inode)) throw notRegularFile(inode, 'writeFile', spot.path);
  const file = new DfsFile(fs, placeOf(fs, spot, found), inode, 'w');
  if (!fitsCommit(fs, inode, content)) return file.truncate(0).then(() => file.write(content, 0));
  await changeNames(fs, [...spot.links, file.link], async (change) => {
    await change.empty(file.array, content.length > 0);
    if (content.length > 0) await change.write(file.array, [{ offset: 0n, data: content }]);
  });
  fs.metrics?.transferred('WRITE', content.length);
}
