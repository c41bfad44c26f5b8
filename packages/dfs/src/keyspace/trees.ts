// A directory tree without keys does not exist for a keyspace: it is not listed, and a key can take its name.
import { isUtf8 } from 'node:buffer';

import type { Tx } from '@daos/client';

import type { FileSystem } from '../file_system.js';
import { namesOf, walkTree } from '../namespace/walk.js';
import { fetchEntries, fetchListed, kindOf, type Entry } from './entries.js';

/** More directories than this are too many for one transaction. */
export const EMPTY_DIRECTORIES_MAX = 1024;
/** The first name usually decides. */
const FIRST_PROBE_NAMES = 4;

/** Whether the directory is a key, or has one below it. It stops at the first. */
export async function holdsKey(fs: FileSystem, { inode, annotation }: Entry): Promise<boolean> {
  if (annotation) return true;
  return walkTree<Entry>(inode.oid, {
    order: 'depthFirst',
    ahead: 1,
    async *list(oid) {
      const directory = fs.openDirectoryObject(oid);
      for await (const names of namesOf(directory, { firstLimit: FIRST_PROBE_NAMES })) {
        const entries = await fetchListed(fs, directory, names.filter(isUtf8));
        yield entries.flatMap((entry) => (entry && kindOf(entry) !== 'other' ? entry : []));
      }
    },
    visit: (entries) => entries.some((entry) => kindOf(entry) === 'file' || entry.annotation),
  });
}

export interface Subdirectory {
  readonly entry: Entry;
  readonly parent: Entry;
}

/** All below a directory; undefined when that includes a key, a link, a special file or too many directories. */
export async function emptyDirectoriesBelow(fs: FileSystem, top: Entry, tx: Tx): Promise<Subdirectory[] | undefined> {
  const found: Subdirectory[] = [];
  const holdsMore = await walkTree<Entry>(top.inode.oid, {
    order: 'breadthFirst',
    async *list(oid) {
      const directory = fs.openDirectoryObject(oid);
      for await (const names of namesOf(directory, { tx, firstLimit: FIRST_PROBE_NAMES })) {
        yield (await fetchEntries(fs, directory, names, tx)).filter((entry) => entry !== undefined);
      }
    },
    visit(entries, { path }) {
      for (const entry of entries) found.push({ entry, parent: path.at(-1) ?? top });
      return found.length > EMPTY_DIRECTORIES_MAX || entries.some((entry) => kindOf(entry) !== 'directory' || entry.annotation);
    },
  });
  return holdsMore ? undefined : found;
}
