import { objectIdToString } from '@daos/common';

import type { DfsDirectory } from '../handles/directory.js';
import { isDirectory } from '../layout.js';

/** Adds the object IDs of all entries below a directory to `named`, and returns the number of entries. */
export async function markBelow(folder: DfsDirectory, named: Set<string>, signal: AbortSignal): Promise<number> {
  let count = 0;
  for await (const { rawName, inode } of folder.readdirPlus()) {
    signal.throwIfAborted();
    const id = objectIdToString(inode.oid);
    const isKnown = named.has(id);
    named.add(id);
    count++;
    if (!isKnown && isDirectory(inode)) count += await markBelow(folder.child(folder.entryPlace(rawName, 'opendir'), inode), named, signal);
  }
  return count;
}
