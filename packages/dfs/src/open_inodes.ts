import type { DaosObject } from '@daos/client';
import { objectIdEquals, objectIdToString, type ObjectId } from '@daos/common';

import type { EntryPlace } from './handles/handle.js';
import type { Inode } from './layout.js';
import { findEntry, placeOf, sharedIdOf, sharedName } from './names/shared_inodes.js';

/** What all users of one open file or directory share. */
export class OpenInode {
  users = 0;
  /** Where its entry was last seen; undefined once this client has removed its last link. */
  place: EntryPlace | undefined;

  constructor(
    place: EntryPlace,
    /** As last read. Without a link this is the only copy. */
    public inode: Inode,
  ) {
    this.place = place;
  }

  /** Refreshes `inode` and returns where it is stored; undefined when it has no link, or another client has renamed it. */
  async locate(fs: { readonly shared: DaosObject }): Promise<EntryPlace | undefined> {
    const { oid } = this.inode;
    if (!this.place) return undefined;
    // An inode moves to the superblock's object when it gets a hard link.
    for (const place of [this.place, { folder: fs.shared, name: sharedName(sharedIdOf(oid)), path: this.place.path }]) {
      const found = await findEntry(fs, place.folder, place.name);
      if (!found || !objectIdEquals(found.inode.oid, oid)) continue;
      if (this.isLinked) this.inode = found.inode;
      return placeOf(fs, place, found);
    }
    return undefined;
  }

  get isLinked(): boolean {
    return this.place !== undefined;
  }
}

/**
 * Inodes that are open with the semantics of a file descriptor, as far as the changes of this client go:
 * 1. `acquire` registers an inode. A rename then updates its place.
 * 2. Removing its last link removes the entry only; the object stays readable and writable.
 * 3. The last `release` frees that object. If the process dies before, the object is an orphan for `daos filesystem check`.
 */
export class OpenInodes {
  private readonly open = new Map<string, OpenInode>();

  constructor(private readonly free: (oid: ObjectId) => Promise<void>) {}

  find(oid: ObjectId): OpenInode | undefined {
    return this.open.size === 0 ? undefined : this.open.get(objectIdToString(oid));
  }

  acquire(place: EntryPlace, inode: Inode): OpenInode {
    const open = this.find(inode.oid) ?? new OpenInode(place, inode);
    this.open.set(objectIdToString(inode.oid), open);
    if (open.isLinked) open.place = place;
    open.users++;
    return open;
  }

  moved(oid: ObjectId, place: EntryPlace): void {
    const open = this.find(oid);
    if (open?.isLinked) open.place = place;
  }

  async release(open: OpenInode): Promise<void> {
    if (--open.users === 0) await this.evict(open);
  }

  /** Frees the unlinked files that are still open. */
  async close(): Promise<void> {
    for (const open of this.open.values()) await this.evict(open);
  }

  private async evict({ inode, place }: OpenInode): Promise<void> {
    if (this.open.delete(objectIdToString(inode.oid)) && !place) await this.free(inode.oid);
  }
}
