import type { DaosObject } from '@daos/client';
import { isDaosError, objectIdToString } from '@daos/common';

import { entryExpect, entryFetch, entryFetchMany, entryRemove, firstName } from '../entry.js';
import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { isDirectory, isFile, type Inode } from '../layout.js';
import { changeNameAt, type Change, type Spot } from './change.js';
import { emptyDirectory } from './empty_directory.js';
import { dropNamed } from './hard_link.js';
import { takeShelter, type Shelter } from './shelter.js';

/** So many entries one commit removes with their folder; of a folder with more, parts go before, in commits of their own. */
export const REMOVED_AT_ONCE_MAX = 4096;
/** So often it is tried to remove a folder at once that others change all the time. Then parts go before, unless it has few entries. */
const TRIES_AT_ONCE_MAX = 10;
const FEW_ENTRIES = 64;
/** How often a folder is emptied that others fill at the same time. */
const ROUNDS_MAX = 8;

/** A folder holds more than one commit removes, or more than stays as it is for as long. */
class TooMuchAtOnce extends Error {
  constructor(readonly folder: Inode) {
    super('the directory is too large to remove in one transaction');
  }
}

export interface RemoveOptions {
  /** A folder goes with all that it holds. */
  readonly force?: boolean;
  /** As `rmdir` (true; else ENOTDIR) or as `unlink` (false; else EISDIR). Absent: whatever it is. */
  readonly isFolder?: boolean;
  /** What the name named a moment ago; where it still names that file, a round trip is saved. */
  readonly lastSeen?: Inode | undefined;
  readonly shelter?: Shelter | undefined;
}

/** Removes an entry with its object in one commit; returns what it was. ENOTEMPTY for a folder that holds something, unless `force`. */
export async function removeEntry(fs: FileSystem, spot: Spot, options: RemoveOptions): Promise<Inode> {
  if (options.shelter) await takeShelter(fs, spot, options.shelter);
  for (let rounds = 1; ; rounds++) {
    try {
      return await removeAtOnce(fs, spot, options);
    } catch (error) {
      if (!(error instanceof TooMuchAtOnce)) throw error;
      if (rounds === ROUNDS_MAX)
        throw new DfsError('ENOTEMPTY', 'remove', spot.path, 'other clients keep adding entries', { cause: error });
      await emptyDirectory(fs, spot, error.folder);
    }
  }
}

/** Throws ENOTEMPTY when a folder has entries; until the commit nobody adds one. */
export async function requireEmpty({ fs, tx }: Change, spot: Spot, inode: Inode): Promise<void> {
  if (await firstName(fs.openDirectoryObject(inode.oid), tx)) throw new DfsError('ENOTEMPTY', 'remove', spot.path);
}

async function removeAtOnce(fs: FileSystem, spot: Spot, { force, isFolder, lastSeen }: RemoveOptions): Promise<Inode> {
  const isRecursive = force === true;
  let removed: readonly Inode[] = [];
  let tree: Inode | undefined;
  const trees = new TreeReader();
  const inode = await changeNameAt(fs, spot, async (change) => {
    const guess = change.mayGuess && !isFolder && lastSeen && isFile(lastSeen) ? lastSeen : undefined;
    if (guess) entryExpect(change.tx, spot.folder, spot.name, guess.oid);
    const found = guess ?? (await entryFetch(spot.folder, spot.name, change.tx));
    if (!found) throw new DfsError('ENOENT', 'remove', spot.path);
    if (spot.mustBeDirectory && !isDirectory(found)) throw new DfsError('ENOTDIR', 'remove', spot.path);
    if (isFolder !== undefined && isFolder !== isDirectory(found)) throw new DfsError(isFolder ? 'ENOTDIR' : 'EISDIR', 'remove', spot.path);
    if (isDirectory(found) && !isRecursive) await requireEmpty(change, spot, found);
    await entryRemove(change.tx, spot.folder, spot.name);
    tree = isDirectory(found) && isRecursive ? found : undefined;
    removed = tree ? await trees.read(change, tree) : [found];
    await dropNamed(change, removed);
    return found;
  }).catch((error: unknown) => {
    // The commit itself may exceed the limits, when it adds the bounds of the files.
    throw tree && isDaosError(error, 'OVERFLOW') ? new TooMuchAtOnce(tree) : error;
  });
  for (const _ of removed) fs.metrics?.count('UNLINK');
  return inode;
}

/** Reads a folder with all below it, again and again while others change it. */
class TreeReader {
  private readonly known = new Map<string, Inode>();
  private reads = 0;

  /**
   * The folder and all that is in it and below it; until the commit nobody changes that. Every other time entries that were read before are
   * taken for granted, and only the names are listed: that is short enough to come between those who add to the folder all the time.
   */
  async read(change: Change, top: Inode): Promise<readonly Inode[]> {
    if (++this.reads > TRIES_AT_ONCE_MAX && this.known.size > FEW_ENTRIES) throw new TooMuchAtOnce(top);
    const isHasty = this.reads % 2 === 0;
    const found = [top];
    for (const folder of found) {
      if (!isDirectory(folder)) continue;
      const object = change.fs.openDirectoryObject(folder.oid);
      const names: Buffer[] = [];
      for await (const key of object.dkeys(change.tx)) {
        names.push(Buffer.from(key));
        if (found.length + names.length > REMOVED_AT_ONCE_MAX) throw new TooMuchAtOnce(top);
      }
      found.push(...(await this.entries(change, object, names, isHasty)));
    }
    return found;
  }

  private async entries({ tx }: Change, folder: DaosObject, names: readonly Buffer[], isHasty: boolean): Promise<Inode[]> {
    const prefix = objectIdToString(folder.oid);
    const keyOf = (name: Buffer): string => `${prefix}/${name.toString('latin1')}`;
    const unread: Buffer[] = [];
    for (const name of names) {
      const known = isHasty ? this.known.get(keyOf(name)) : undefined;
      if (known) entryExpect(tx, folder, name, known.oid);
      else unread.push(name);
    }
    const inodes = await entryFetchMany(folder, unread, tx);
    for (const [i, name] of unread.entries()) {
      if (inodes[i]) this.known.set(keyOf(name), inodes[i]);
      else this.known.delete(keyOf(name));
    }
    return names.flatMap((name) => this.known.get(keyOf(name)) ?? []);
  }
}
