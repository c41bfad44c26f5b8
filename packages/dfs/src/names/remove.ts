import type { DaosObject } from '@daos/client';
import { isDaosError, objectIdToString, type ObjectId } from '@daos/common';

import { entryExpect } from '../entry.js';
import { DfsError } from '../error.js';
import type { FileSystem } from '../file_system.js';
import { isDirectory, isFile, type Inode } from '../layout.js';
import { changeNames, type Change, type Spot } from '../namespace/change.js';
import { expectLinks } from '../namespace/link.js';
import { Fields, entryFetch, existing, lookUp, type Entry } from '../namespace/lookup.js';
import { firstName, namesOf, walkTree } from '../namespace/walk.js';
import { emptyDirectory } from './empty_directory.js';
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
  let below: readonly Entry[] = [];
  let tree: Inode | undefined;
  const trees = new TreeReader();
  const inode = await changeNames(fs, spot.links, async (change) => {
    const guess = change.mayGuess && !isFolder && lastSeen && isFile(lastSeen) ? lastSeen : undefined;
    if (guess) entryExpect(change.tx, spot.folder, spot.name, guess.oid);
    const found = guess ?? (await entryFetch(spot.folder, spot.name, change.tx));
    if (!found) throw new DfsError('ENOENT', 'remove', spot.path);
    if (spot.mustBeDirectory && !isDirectory(found)) throw new DfsError('ENOTDIR', 'remove', spot.path);
    if (isFolder !== undefined && isFolder !== isDirectory(found)) throw new DfsError(isFolder ? 'ENOTDIR' : 'EISDIR', 'remove', spot.path);
    if (isDirectory(found) && !isRecursive) await requireEmpty(change, spot, found);
    tree = isDirectory(found) && isRecursive ? found : undefined;
    below = tree ? await trees.read(change, tree) : [];
    await change.remove([{ ...spot, inode: found }], below);
    return found;
  }).catch((error: unknown) => {
    // The commit itself may exceed the limits, when it adds the bounds of the files.
    throw tree && isDaosError(error, 'OVERFLOW') ? new TooMuchAtOnce(tree) : error;
  });
  for (const _ of [inode, ...below]) fs.metrics?.count('UNLINK');
  return inode;
}

/** Reads a folder with all below it, again and again while others change it. */
class TreeReader {
  private readonly known = new Map<string, Entry>();
  private reads = 0;
  private listed = 0;

  /**
   * All that is below the folder; until the commit nobody changes that. Every other time entries that were read before are
   * taken for granted, and only the names are listed: that is short enough to come between those who add to the folder all the time.
   */
  async read(change: Change, top: Inode): Promise<readonly Entry[]> {
    if (++this.reads > TRIES_AT_ONCE_MAX && this.known.size > FEW_ENTRIES) throw new TooMuchAtOnce(top);
    const found: Entry[] = [];
    this.listed = 0;
    const list = (oid: ObjectId): AsyncGenerator<Entry[]> => this.list(change, change.fs.openDirectoryObject(oid), top);
    await walkTree(top.oid, { order: 'breadthFirst', list, visit: (entries) => found.push(...entries) });
    return found;
  }

  private async *list({ tx }: Change, folder: DaosObject, top: Inode): AsyncGenerator<Entry[]> {
    const names: Buffer[] = [];
    for await (const page of namesOf(folder, { tx })) {
      if ((this.listed += page.length) >= REMOVED_AT_ONCE_MAX) throw new TooMuchAtOnce(top);
      names.push(...page);
    }
    const keyOf = (name: Buffer): string => `${objectIdToString(folder.oid)}/${name.toString('latin1')}`;
    const assumed = names.map((name) => (this.reads % 2 === 0 ? this.known.get(keyOf(name)) : undefined));
    const unread = names.filter((_, i) => !assumed[i]);
    const read = existing(await lookUp(folder, unread, Fields.INODE, { tx }));
    for (const entry of read) this.known.set(keyOf(entry.name), entry);
    expectLinks(tx, existing(assumed));
    yield [...existing(assumed), ...read];
  }
}
