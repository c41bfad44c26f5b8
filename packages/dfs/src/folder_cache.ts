import { objectIdEquals, objectIdToString, type ObjectId } from '@daos/common';
import { LruMap } from '@daos/gurt';

import type { DfsDirectory } from './handles/directory.js';
import { PATH_BYTES_MAX } from './layout.js';
import type { Link } from './namespace/link.js';

/** Open folders that a mount keeps, so that a path costs one round trip and not one per component. */
const FOLDERS_CACHED_MAX = 4096;
/** Folders one in the other that a path can name. */
const DEPTH_MAX = PATH_BYTES_MAX / 2;

/** Where the text of a path has led to, and all that has to hold for it to lead there again. */
export interface Way {
  readonly folder: DfsDirectory;
  readonly links: readonly Link[];
}

/**
 * Where folders were last seen. That is a guess about what other clients may have changed since: whoever uses it checks the links
 * in the same commit or read.
 */
export class FolderCache {
  private readonly byName = new LruMap<string, DfsDirectory>(FOLDERS_CACHED_MAX);
  private readonly byOid = new LruMap<string, DfsDirectory>(FOLDERS_CACHED_MAX);
  /** So that a folder in use is found by one look, however deep it is. */
  readonly ways = new LruMap<string, Way>(FOLDERS_CACHED_MAX);

  get(parent: DfsDirectory, name: Buffer): DfsDirectory | undefined {
    const found = this.byName.get(keyOf(parent.oid, name));
    if (!found || found.parent === parent) return found;
    // Its parent is open anew, perhaps under another path.
    const folder = found.reopened(parent);
    this.set(folder);
    return folder;
  }

  set(folder: DfsDirectory): void {
    if (folder.parent) this.byName.set(keyOf(folder.parent.oid, folder.place.name), folder);
    this.byOid.set(objectIdToString(folder.oid), folder);
  }

  /** Where a folder was last seen, whatever its name was when it was opened. */
  latest(oid: ObjectId): DfsDirectory | undefined {
    return this.byOid.peek(objectIdToString(oid));
  }

  /** The links of a folder and of all above it, as they were last seen. */
  ancestry(folder: DfsDirectory): Link[] {
    const links: Link[] = [];
    let at = this.latest(folder.oid) ?? folder;
    // What was seen at different times may even lead in a circle: such links do not hold.
    while (at.parent && links.length < DEPTH_MAX) {
      links.push(at.link);
      at = this.latest(at.parent.oid) ?? at.parent;
    }
    return links.reverse();
  }

  /** Forgets where links led. */
  forget(links: readonly Link[]): void {
    this.ways.clear();
    for (const { folder, name, oid } of links) {
      this.byName.delete(keyOf(folder.oid, name));
      const seen = this.latest(oid)?.link;
      if (seen && objectIdEquals(seen.folder.oid, folder.oid) && seen.name.equals(name)) this.byOid.delete(objectIdToString(oid));
    }
  }

  async close(): Promise<void> {
    for (const folder of this.byName.values()) await folder.close();
    this.byName.clear();
    this.byOid.clear();
    this.ways.clear();
  }
}

/** Names of any encoding stay apart. */
function keyOf(parent: ObjectId, name: Buffer): string {
  return `${objectIdToString(parent)}/${name.toString('latin1')}`;
}
