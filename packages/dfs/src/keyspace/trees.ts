// A directory tree without keys does not exist for a keyspace: it is not listed, and a key can take its name.
import { isUtf8 } from 'node:buffer';

import type { Tx } from '@daos/client';

import type { FileSystem } from '../file_system.js';
import { fetchEntry, fetchListed, kindOf, type Entry } from './entries.js';

/** More directories than this are too many for one transaction. */
export const EMPTY_DIRECTORIES_MAX = 1024;
/** The first name usually decides. */
const FIRST_PROBE_NAMES = 4;
const PROBE_NAMES = 256;

/** Whether the directory is a key, or has one below it. It stops at the first. */
export async function holdsKey(fs: FileSystem, { inode, annotation }: Entry): Promise<boolean> {
  if (annotation) return true;
  const directory = fs.openDirectoryObject(inode.oid);
  let anchor: Uint8Array | undefined;
  do {
    const page = await directory.listDkeys(undefined, { anchor, limit: anchor ? PROBE_NAMES : FIRST_PROBE_NAMES });
    const names = page.items.filter((name) => isUtf8(name)).map((name) => Buffer.from(name));
    const entries = (await fetchListed(fs, directory, names)).filter((entry) => entry !== undefined);
    if (entries.some((entry) => kindOf(entry) === 'file')) return true;
    for (const entry of entries) if (kindOf(entry) === 'directory' && (await holdsKey(fs, entry))) return true;
    anchor = page.next;
  } while (anchor);
  return false;
}

export interface Subdirectory {
  readonly entry: Entry;
  readonly parent: Entry;
}

/** All below a directory; undefined when that includes a key, a link, a special file or too many directories. */
export async function emptyDirectoriesBelow(fs: FileSystem, top: Entry, tx: Tx): Promise<Subdirectory[] | undefined> {
  const found: Subdirectory[] = [];
  for (let parent: Entry | undefined = top, next = 0; parent; parent = found[next++]?.entry) {
    const directory = fs.openDirectoryObject(parent.inode.oid);
    for await (const name of directory.dkeys(tx)) {
      const entry = await fetchEntry(fs, directory, Buffer.from(name), tx);
      if (!entry) continue;
      if (kindOf(entry) !== 'directory' || entry.annotation || found.push({ entry, parent }) > EMPTY_DIRECTORIES_MAX) return undefined;
    }
  }
  return found;
}
