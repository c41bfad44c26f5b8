import type { DaosObject } from '@daos/client';
import { objectIdEquals, objectIdToString, type ObjectId } from '@daos/common';

import type { EntryPlace } from './handles/handle.js';
import type { Inode } from './layout.js';
import { findEntry } from './namespace/lookup.js';
import { placeOf, sharedIdOf, sharedName } from './namespace/shared_inodes.js';

/** What all users of one open file or directory share. */
export class OpenInode {
  users = 0;

  constructor(
    /** Where its entry was last seen; undefined once this client has removed its last link. */
    public place: EntryPlace | undefined,
    /** As last read. Without a link this is the only copy. */
    public inode: Inode,
  ) {}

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

/** Where the inodes are that this client has open with the semantics of a file descriptor. Its own renames and removals update that. */
export class OpenInodes {
  private readonly open = new Map<string, OpenInode>();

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

  unlinked(inode: Inode): void {
    const open = this.find(inode.oid);
    if (open) [open.place, open.inode] = [undefined, { ...inode, linkCount: 0 }];
  }

  release(open: OpenInode): void {
    if (--open.users === 0) this.open.delete(objectIdToString(open.inode.oid));
  }
}
