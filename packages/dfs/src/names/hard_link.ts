import { objectIdEquals, type ObjectId } from '@daos/common';

import { entryChange } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import { isDirectory } from '../layout.js';
import { entryFetch, entryFetchWhole } from '../namespace/lookup.js';
import { LINKS_MAX, isReference, leadsTo, referenceTo, sharedIdOf, sharedName } from '../namespace/shared_inodes.js';
import { changeNames, type Spot } from '../namespace/change.js';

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
    const isInode = objectIdEquals(from.folder.oid, fs.shared.oid);
    if (isInode || isReference(found.inode)) {
      const id = isInode ? sharedIdOf(found.inode.oid) : found.inode.oid;
      const inode = isInode ? found.inode : await entryFetch(fs.shared, sharedName(id), tx);
      if (!inode) throw new DfsError('EIO', 'link', from.path, 'the inode of a hard link is missing');
      const linkCount = (inode.linkCount ?? 1) + 1;
      if (linkCount > LINKS_MAX) throw new DfsError('EMLINK', 'link', from.path);
      await entryChange(tx, fs.shared, sharedName(id), { linkCount, ctimeNs: nowNs() });
      await change.add(to, referenceTo(id));
      return;
    }
    const id = sharedIdOf(found.inode.oid);
    await change.add({ folder: fs.shared, name: sharedName(id) }, { ...found, inode: { ...found.inode, linkCount: 2, ctimeNs: nowNs() } });
    await change.erase(from);
    for (const spot of [from, to]) await change.add(spot, referenceTo(id));
  });
  fs.metrics?.count('CREATE');
}
