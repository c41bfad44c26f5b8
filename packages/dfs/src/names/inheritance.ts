import type { Tx } from '@daos/client';
import { objectIdEquals } from '@daos/common';

import { entryFetchXattr } from '../entry.js';
import { entryFetch } from '../namespace/lookup.js';
import { DEFAULT_ACL } from '../rules/acl.js';
import type { Parent } from '../rules/new_entry.js';
import type { Spot } from '../namespace/change.js';
import { BrokenLinks, type Link } from '../namespace/link.js';

// A create assumes the parent's cached mode, group and default ACL, and verifies them in its own commit, in place of the parent's link. That
// costs no round trip, and a change by another client applies to the next create.

export function parentAt({ parent, parentLink, openedLink }: Spot): Parent {
  const { inode, defaultAcl } = (parentLink ?? openedLink).passesOn;
  return { inode: { mode: inode.mode, gid: inode.gid, chunkSize: parent.chunkSize, objectClass: parent.objectClass }, defaultAcl };
}

/** The links that a create depends on. */
export function linksOfCreate({ links, parentLink }: Spot): readonly Link[] {
  return parentLink ? [...links.filter((link) => link !== parentLink), parentLink.asParent] : links;
}

/** Reads what the parent passes on now, after an assumption has failed. */
export async function refreshParent({ parentLink }: Spot, tx: Tx): Promise<void> {
  if (!parentLink) return;
  const { folder, name } = parentLink;
  const [inode, defaultAcl] = await Promise.all([entryFetch(folder, name, tx), entryFetchXattr(folder, name, DEFAULT_ACL, tx)]);
  if (!inode || !objectIdEquals(inode.oid, parentLink.oid)) throw new BrokenLinks([parentLink]);
  parentLink.observe({ inode, defaultAcl });
}
