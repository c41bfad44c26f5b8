import { isDaosError } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { entryRemove } from '../entry.js';
import { DfsError } from '../error.js';
import type { Inode } from '../layout.js';
import type { Change } from '../names/change.js';
import { dropNamed } from '../names/hard_link.js';
import { requireRemovable, type User } from '../rules/access.js';
import { fetchOwnEntries, kindOf } from './entries.js';
import type { KeyPath } from './key.js';
import type { Directory, Paths, Walk } from './paths.js';

/** Keys per commit. A conflict repeats all of them. */
export const REMOVAL_KEYS_MAX = 256;
/** A batch whose keys others keep changing gives way to single removals. */
const ATTEMPTS_MAX = 4;
const DIRECTORIES_IN_FLIGHT = 16;

export interface KeyRemoval {
  readonly path: KeyPath;
  readonly user: User;
}

type Siblings = [KeyRemoval, ...KeyRemoval[]];

/** Keys of one directory that one user has removed, or has found missing. */
export interface Removed {
  readonly directory: Directory | undefined;
  readonly removals: readonly KeyRemoval[];
}

/**
 * Removes distinct keys of regular files in one commit. Whatever is not in the result is unchanged, and left to a removal of its own:
 * hard links, other types, and all keys of a batch that fails for a reason that may not concern each of them, such as a permission.
 */
export async function removeBatch(paths: Paths, batch: readonly KeyRemoval[]): Promise<Removed[]> {
  let attempts = 0;
  try {
    return await paths.change(async (walk, change) => {
      if (++attempts > ATTEMPTS_MAX) return [];
      const inodes: Inode[] = [];
      const removed: Removed[] = [];
      await forEachLimit(byDirectory(batch), DIRECTORIES_IN_FLIGHT, async (siblings) => {
        removed.push(await removeSiblings(walk, change, siblings, inodes));
      });
      await dropNamed(change, inodes);
      return removed;
    });
  } catch (error) {
    if (error instanceof DfsError || isDaosError(error, 'OVERFLOW', 'NOSPACE')) return [];
    throw error;
  }
}

/** Adds what the removed entries have named to `inodes`. */
async function removeSiblings(walk: Walk, { tx }: Change, siblings: Siblings, inodes: Inode[]): Promise<Removed> {
  const [{ path, user }] = siblings;
  const { directory, missing } = await walk.to(path.parents, user, path.key);
  if (missing.length > 0) return { directory: undefined, removals: siblings };
  const names = siblings.map((removal) => Buffer.from(removal.path.name, 'latin1'));
  const entries = await fetchOwnEntries(directory.object, names, tx);
  const removals: KeyRemoval[] = [];
  for (const [i, removal] of siblings.entries()) {
    const entry = entries[i];
    if (entry && kindOf(entry) !== 'file') continue;
    removals.push(removal);
    if (!entry) continue;
    requireRemovable(user, directory.entry, entry, removal.path.key);
    walk.removes(directory.object, removal.path.name);
    await entryRemove(tx, directory.object, entry.dkey);
    inodes.push(entry.named);
  }
  return { directory, removals };
}

function byDirectory(batch: readonly KeyRemoval[]): Iterable<Siblings> {
  const users = [...new Set(batch.map(({ user }) => user))];
  const groups = new Map<string, Siblings>();
  for (const removal of batch) {
    const key = [users.indexOf(removal.user), ...removal.path.parents].join('/');
    if (!groups.get(key)?.push(removal)) groups.set(key, [removal]);
  }
  return groups.values();
}
