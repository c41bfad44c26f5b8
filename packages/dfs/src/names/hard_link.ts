import { objectIdEquals, objectIdToKey, type ObjectId } from '@daos/common';

import { entryChange, entryFetch, entryFetchWhole, entryRemove, entryWrite } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import { isDirectory, type Inode } from '../layout.js';
import { LINKS_MAX, isReference, leadsTo, referenceTo, sharedIdOf, sharedName } from './shared_inodes.js';
import { changeNames, type Change, type Spot } from './change.js';

/**
 * Gives a file another name, in one commit; both are equal from then on. With the second name the inode moves to where names share it, and
 * stays there. EPERM for a folder, EEXIST when the new name is taken, ENOENT when the old one leads to something else than `meant`.
 */
export async function linkEntry(fs: FileSystem, from: Spot, to: Spot, meant?: ObjectId): Promise<void> {
  await changeNames(fs, [...from.links, ...to.links], async (change) => {
    const { tx } = change;
    const [found, taken] = await Promise.all([entryFetchWhole(from.folder, from.name, tx), entryFetch(to.folder, to.name, tx)]);
    if (!found || (meant && !leadsTo(found.inode.oid, meant))) throw new DfsError('ENOENT', 'link', from.path);
    if (isDirectory(found.inode)) throw new DfsError('EPERM', 'link', from.path, 'a directory cannot have hard links');
    if (from.mustBeDirectory) throw new DfsError('ENOTDIR', 'link', from.path);
    if (taken) throw new DfsError('EEXIST', 'link', to.path);
    if (to.mustBeDirectory) throw new DfsError('ENOENT', 'link', to.path);
    change.alters(to);
    const isInode = objectIdEquals(from.folder.oid, fs.shared.oid);
    if (isInode || isReference(found.inode)) {
      const id = isInode ? sharedIdOf(found.inode.oid) : found.inode.oid;
      const inode = isInode ? found.inode : await sharedInode(change, id);
      const linkCount = (inode.linkCount ?? 1) + 1;
      if (linkCount > LINKS_MAX) throw new DfsError('EMLINK', 'link', from.path);
      await entryChange(tx, fs.shared, sharedName(id), { linkCount, ctimeNs: nowNs() });
      await entryWrite(tx, to.folder, to.name, referenceTo(id));
      return;
    }
    const id = sharedIdOf(found.inode.oid);
    await entryWrite(tx, fs.shared, sharedName(id), { ...found, inode: { ...found.inode, linkCount: 2, ctimeNs: nowNs() } });
    await entryRemove(tx, from.folder, from.name);
    change.alters(from);
    for (const { folder, name } of [from, to]) await entryWrite(tx, folder, name, referenceTo(id));
  });
  fs.metrics?.count('CREATE');
}

/**
 * Takes along what removed entries named: objects, and inodes that have no name left. They are given all at once, as two of them may be names
 * of one file.
 */
export async function dropNamed(change: Change, entries: readonly Inode[]): Promise<void> {
  const { fs } = change;
  const references = new Map<bigint, { readonly id: ObjectId; readonly count: number }>();
  // several lie on most targets, which are not worth asking then
  const drop = (inode: Inode): Promise<void> => change.unlink(inode, entries.length === 1 ? 'likely' : 'any');
  for (const inode of entries) {
    const key = isReference(inode) ? objectIdToKey(inode.oid) : undefined;
    if (key === undefined) await drop(inode);
    else references.set(key, { id: inode.oid, count: (references.get(key)?.count ?? 0) + 1 });
  }
  for (const { id, count } of references.values()) {
    const inode = await sharedInode(change, id);
    const linkCount = (inode.linkCount ?? 1) - count;
    if (linkCount > 0) {
      await entryChange(change.tx, fs.shared, sharedName(id), { linkCount, ctimeNs: nowNs() });
    } else {
      await entryRemove(change.tx, fs.shared, sharedName(id));
      await drop(inode);
    }
  }
}

async function sharedInode(change: Change, id: ObjectId): Promise<Inode> {
  const inode = await entryFetch(change.fs.shared, sharedName(id), change.tx);
  if (!inode) throw new DfsError('EIO', 'link', '/', 'the inode of a hard link is missing');
  return inode;
}
