import { objectIdToString, type ObjectId } from '@daos/common';

import { dfsCall } from '../error.js';
import type { FileSystem } from '../file_system.js';
import type { Entry } from '../namespace/lookup.js';
import { entriesOf, walkTree } from '../namespace/walk.js';

/** Adds the object IDs of all entries below a directory to `named`, and returns the number of entries. */
export async function markBelow(fs: FileSystem, top: ObjectId, named: Set<string>, signal: AbortSignal): Promise<number> {
  let count = 0;
  await walkTree<Entry>(top, {
    order: 'depthFirst',
    seen: named,
    list(oid, path) {
      const pages = entriesOf(fs.openDirectoryObject(oid), fs.shared);
      return { next: () => dfsCall('readdir', `/${path.map(({ name }) => name.toString()).join('/')}`, () => pages.next()) };
    },
    visit(entries) {
      signal.throwIfAborted();
      for (const { inode } of entries) named.add(objectIdToString(inode.oid));
      count += entries.length;
    },
  });
  return count;
}
