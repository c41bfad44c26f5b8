import type { Tx } from '@daos/client';
import { objectIdEquals } from '@daos/common';

import { entryFetch, type ModeAndGroup } from '../entry.js';
import { effectiveGid, effectiveUid } from '../file_system.js';
import { S_ISGID, isDirectory, type Inode } from '../layout.js';
import type { Spot } from './change.js';
import { BrokenLinks, type Link } from './link.js';

const SETGID_EXECUTABLE = S_ISGID | 0o010;

/**
 * Group inheritance from a setgid directory. A create assumes the parent's cached mode and group and verifies them in its own commit, in
 * place of the parent's link. That costs no round trip, and a chmod or chgrp by another client applies to the next create.
 */
export class Inheritance {
  /** `applies` is false when the caller names the group: it then also decides the setgid bit. */
  constructor(
    private readonly spot: Spot,
    private readonly applies: boolean,
  ) {}

  /** The links that the create depends on. */
  get links(): readonly Link[] {
    const { links, parentLink } = this.spot;
    return this.applies && parentLink ? [...links.filter((link) => link !== parentLink), parentLink.withGroup] : links;
  }

  /** Reads the parent's current mode and group, after an assumption has failed. */
  async refresh(tx: Tx): Promise<void> {
    const { parentLink } = this.spot;
    if (!this.applies || !parentLink) return;
    const inode = await entryFetch(parentLink.folder, parentLink.name, tx);
    if (!inode || !objectIdEquals(inode.oid, parentLink.oid)) throw new BrokenLinks([parentLink]);
    parentLink.observe(inode);
  }

  /** A new inode as it is stored below `parent`, by default the directory of the spot. */
  apply(inode: Inode, parent: ModeAndGroup = this.spot.parentLink?.group ?? this.spot.parent): Inode {
    if (!this.applies || (parent.mode & S_ISGID) === 0) return inode;
    const { gid } = parent;
    if (isDirectory(inode)) return { ...inode, gid, mode: inode.mode | S_ISGID };
    // As in Linux, a user cannot create a program that runs with a group that the user is not a member of.
    const escalates = (inode.mode & SETGID_EXECUTABLE) === SETGID_EXECUTABLE && effectiveUid() !== 0 && !isMemberOf(gid);
    return { ...inode, gid, mode: escalates ? inode.mode & ~S_ISGID : inode.mode };
  }
}

/** True when the process has `gid` as its effective or a supplementary group. */
export function isMemberOf(gid: number): boolean {
  return gid === effectiveGid() || (process.getgroups?.().includes(gid) ?? false);
}
