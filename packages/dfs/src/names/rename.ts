import { objectIdEquals, type ObjectId } from '@daos/common';

import { entryChange, type WholeEntry } from '../entry.js';
import { DfsError } from '../error.js';
import { nowNs, type FileSystem } from '../file_system.js';
import { isDirectory, type Inode } from '../layout.js';
import { entryFetch, entryFetchWhole } from '../namespace/lookup.js';
import { isReference, sharedName } from '../namespace/shared_inodes.js';
import { changeNames, type Change, type Spot } from '../namespace/change.js';
import { requireEmpty } from './remove.js';
import { takeShelter, type Shelter } from './shelter.js';

export interface RenameOptions {
  /** EEXIST when the new name is taken. */
  readonly noReplace?: boolean;
  /** For what has the new name. */
  readonly shelter?: Shelter | undefined;
}

/**
 * Renames in one commit; what had the new name goes with its object. Returns the moved inode. Renaming to itself does nothing.
 * EINVAL for a folder below itself, EISDIR / ENOTDIR for a mixed replacement, ENOTEMPTY for a folder with entries.
 */
export async function renameEntry(fs: FileSystem, from: Spot, to: Spot, { noReplace, shelter }: RenameOptions): Promise<Inode> {
  if (shelter && !noReplace && !isSameName(from, to) && (await entryFetch(from.folder, from.name))) await takeShelter(fs, to, shelter);
  const renamed = await changeNames(fs, [...from.links, ...to.links], async (change) => {
    const [moved, existing] = await Promise.all([
      entryFetchWhole(from.folder, from.name, change.tx),
      entryFetch(to.folder, to.name, change.tx),
    ]);
    if (!moved) throw new DfsError('ENOENT', 'rename', from.path);
    if ((from.mustBeDirectory || to.mustBeDirectory) && !isDirectory(moved.inode)) throw new DfsError('ENOTDIR', 'rename', from.path);
    if (isSameName(from, to)) return moved.inode;
    await refuseBelow(change, moved.inode, to, from.path);
    if (existing) {
      // two names of one file: both stay
      if (isReference(existing) && !noReplace && objectIdEquals(existing.oid, moved.inode.oid)) return moved.inode;
      if (noReplace) throw new DfsError('EEXIST', 'rename', to.path);
      if (isDirectory(existing) && !isDirectory(moved.inode)) {
        const isAncestor = from.ancestry().some(({ oid }) => objectIdEquals(oid, existing.oid));
        throw new DfsError('EISDIR', 'rename', to.path, '', { linuxCode: isAncestor ? 'ENOTEMPTY' : 'EISDIR' });
      }
      await replace(change, to, existing, moved.inode);
    }
    await change.erase(from);
    await change.add(to, await changedNow(change, moved));
    return moved.inode;
  });
  fs.openInodes.moved(renamed.oid, to);
  fs.metrics?.count('RENAME');
  return renamed;
}

/** Swaps what two names name, with all attributes, in one commit. EINVAL when one of them does not exist. */
export async function exchangeEntries(fs: FileSystem, a: Spot, b: Spot): Promise<readonly [Inode, Inode]> {
  const inodes = await changeNames(fs, [...a.links, ...b.links], async (change) => {
    const [first, second] = await Promise.all([entryFetchWhole(a.folder, a.name, change.tx), entryFetchWhole(b.folder, b.name, change.tx)]);
    if (!first || !second) throw new DfsError('EINVAL', 'exchange', first ? b.path : a.path, 'no such entry');
    if (a.mustBeDirectory && !isDirectory(first.inode)) throw new DfsError('ENOTDIR', 'exchange', a.path);
    if (b.mustBeDirectory && !isDirectory(second.inode)) throw new DfsError('ENOTDIR', 'exchange', b.path);
    if (!isSameName(a, b)) {
      await refuseBelow(change, first.inode, b, a.path);
      await refuseBelow(change, second.inode, a, b.path);
      for (const spot of [a, b]) await change.erase(spot);
      await change.add(a, await changedNow(change, second));
      await change.add(b, await changedNow(change, first));
    }
    return [first.inode, second.inode] as const;
  });
  fs.openInodes.moved(inodes[0].oid, b);
  fs.openInodes.moved(inodes[1].oid, a);
  return inodes;
}

async function replace(change: Change, spot: Spot, existing: Inode, moved: Inode): Promise<void> {
  // Two names have one object when a rename was interrupted that was not yet one commit.
  const isSameObject = objectIdEquals(existing.oid, moved.oid);
  if (!isDirectory(existing) && isDirectory(moved)) throw new DfsError('ENOTDIR', 'rename', spot.path);
  if (isDirectory(existing) && !isSameObject) await requireEmpty(change, spot, existing);
  await (isSameObject ? change.erase(spot) : change.remove([{ ...spot, inode: existing }]));
}

/** EINVAL when a folder would come to stand below itself: it could not be reached any more. Until the commit nobody makes it so. */
async function refuseBelow(change: Change, moved: Inode, to: Spot, path: string): Promise<void> {
  if (!isDirectory(moved)) return;
  const isMoved = ({ oid }: { readonly oid: ObjectId }): boolean => objectIdEquals(oid, moved.oid);
  const ancestry = to.ancestry();
  await change.relyOn(ancestry);
  if (ancestry.some(isMoved)) throw new DfsError('EINVAL', 'rename', path, 'cannot move a directory into itself');
}

function isSameName(a: Spot, b: Spot): boolean {
  return objectIdEquals(a.folder.oid, b.folder.oid) && a.name.equals(b.name);
}

/** The entry of a move, with its new change time. */
export async function changedNow({ tx, fs }: Change, entry: WholeEntry): Promise<WholeEntry> {
  const ctimeNs = nowNs();
  if (isReference(entry.inode)) await entryChange(tx, fs.shared, sharedName(entry.inode.oid), { ctimeNs });
  return { ...entry, inode: { ...entry.inode, ctimeNs } };
}
