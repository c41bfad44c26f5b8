import { objectIdToString } from '@daos/common';

import { DfsDirectory } from '../handles/directory.js';
import { S_IFDIR, S_IFMT } from '../layout.js';

/** Adds the object IDs of all entries below a directory to `named`, and returns the number of entries. */
export async function markBelow(folder: DfsDirectory, named: Set<string>, signal: AbortSignal): Promise<number> {
  let count = 0;
  for await (const { rawName, inode } of folder.readdirPlus()) {
    signal.throwIfAborted();
    const id = objectIdToString(inode.oid);
    const isKnown = named.has(id);
    named.add(id);
    count++;
    if (isKnown || (inode.mode & S_IFMT) !== S_IFDIR) continue;
    const child = folder.handleOf(folder.entryPlace(rawName, 'opendir'), { inode, target: undefined }, 'r');
    if (child instanceof DfsDirectory) count += await markBelow(child, named, signal).finally(() => child.close());
  }
  return count;
}
