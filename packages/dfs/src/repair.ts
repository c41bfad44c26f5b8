import type { Container, DaosObject } from '@daos/client';
import { objectIdType, type ObjectId } from '@daos/common';

import type { DfsDirectory } from './handles/directory.js';
import type { EntryPlace } from './handles/handle.js';
import { entryChange } from './entry.js';
import { DfsError, dfsCall } from './error.js';
import { checkedChunkSize, checkDefaultClasses, nowNs } from './file_system.js';
import { AKEY_SYMLINK, OTYPE_FILE, ROOT_NAME, SPECIAL_TYPES, SUPERBLOCK_DKEY, S_IFDIR, S_IFLNK, S_IFMT, S_IFREG } from './layout.js';
import { HISTORY_NAMES, decodeSuperblock, historySuperblock, isFile, isSuperblockLost, type Inode } from './layout.js';
import { fetchSuperblock, insertRoot, newSuperblock, readRoots, writeSuperblock, type DfsFormat } from './mount.js';
import type { PathLike } from './name.js';
import { entryFetch } from './namespace/lookup.js';
import { isReference } from './namespace/shared_inodes.js';

/** Mends what no mount can: what a container has lost that says where its files are, and entries that say what is not so. */

const PERMISSIONS = 0o700;

/**
 * Writes the superblock of a container anew, and the root's entry if that is missing, too. `format` has to be what the container was made with:
 * files that chose no chunk size are read by it. EEXIST, nothing changed, when there is a superblock.
 */
export async function dfsRecreateSuperblock(container: Container, format: DfsFormat = {}): Promise<void> {
  const label = container.label ?? container.uuid;
  const superblock = newSuperblock(format, label);
  await withRoots(container, 'fix-sb', async (object, root) => {
    const stored = await fetchSuperblock(object);
    if (!isSuperblockLost(stored)) {
      // of a newer library, say: that is none to be written over, either
      decodeSuperblock(stored);
      throw new DfsError('EEXIST', 'fix-sb', label, 'the container already has a superblock');
    }
    checkDefaultClasses(container, superblock.directoryClass, superblock.fileClass);
    await object.punchDkey(undefined, SUPERBLOCK_DKEY);
    await writeSuperblock(object, superblock);
    if (await entryFetch(object, HISTORY_NAMES.table)) await object.update(undefined, SUPERBLOCK_DKEY, historySuperblock());
    if (!(await entryFetch(object, ROOT_NAME))) await insertRoot(object, root);
  });
}

/** Gives the root folder its entry again. False when it has one. */
export async function dfsRelinkRoot(container: Container): Promise<boolean> {
  return withRoots(container, 'fix-root', async (object, root) => {
    if (await entryFetch(object, ROOT_NAME)) return false;
    await insertRoot(object, root);
    return true;
  });
}

async function withRoots<T>(container: Container, syscall: string, use: (object: DaosObject, root: ObjectId) => Promise<T>): Promise<T> {
  const label = container.label ?? container.uuid;
  return dfsCall(syscall, label, async () => {
    const { superblock, root } = await readRoots(container, label);
    return use(container.objOpen(superblock, { mode: 'rw' }), root);
  });
}

/**
 * Gives an entry the type that its object has, and permissions for its owner alone. Returns the name of the type, as `S_IFREG`. Nobody else may
 * use the container.
 */
export async function dfsFixType(folder: DfsDirectory, name: PathLike): Promise<string> {
  return repair(folder, name, async ({ folder: object, name: bytes, path }, { oid, mode, atimeNs }) => {
    // only the POSIX extension has special files, and keeps access times
    if (atimeNs !== undefined && Object.values<number>(SPECIAL_TYPES).includes(mode & S_IFMT)) {
      throw new DfsError('ENOTSUP', 'fix-entry', path, 'the type of a special file cannot be derived from its object');
    }
    const [link] = await object.fetch(undefined, bytes, [{ akey: AKEY_SYMLINK, type: 'single' }]);
    const isLink = link !== undefined && link.size > 0;
    const [type, typeName] = objectIdType(oid) === OTYPE_FILE ? [S_IFREG, 'S_IFREG'] : isLink ? [S_IFLNK, 'S_IFLNK'] : [S_IFDIR, 'S_IFDIR'];
    await entryChange(undefined, object, bytes, { mode: type | PERMISSIONS, ctimeNs: nowNs() });
    return typeName;
  });
}

/** Writes another chunk size into a file's entry; its data stay where they are. For files whose entry says a wrong one. */
export async function dfsFixChunkSize(folder: DfsDirectory, name: PathLike, chunkSize: number): Promise<void> {
  await repair(folder, name, async ({ folder: object, name: bytes, path }, inode) => {
    if (objectIdType(inode.oid) !== OTYPE_FILE || !isFile(inode)) throw new DfsError('EINVAL', 'fix-entry', path, 'not a regular file');
    await entryChange(undefined, object, bytes, { chunkSize: checkedChunkSize(chunkSize, 'fix-entry', path), ctimeNs: nowNs() });
  });
}

async function repair<T>(folder: DfsDirectory, name: PathLike, change: (place: EntryPlace, inode: Inode) => Promise<T>): Promise<T> {
  const place = folder.entryPlace(name, 'fix-entry');
  const { path } = place;
  return dfsCall('fix-entry', path, async () => {
    const inode = await entryFetch(place.folder, place.name);
    if (!inode) throw new DfsError('ENOENT', 'fix-entry', path);
    if (isReference(inode)) throw new DfsError('ENOTSUP', 'fix-entry', path, 'the file has or had hard links');
    return change(place, inode);
  });
}
