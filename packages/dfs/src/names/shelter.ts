// The option `shelter` of `remove` and `rename`, which only programs of earlier releases use.
import type { ObjectId } from '@daos/common';

import type { FileSystem } from '../file_system.js';
import type { EntryPlace } from '../handles/handle.js';
import type { Spot } from '../namespace/change.js';
import { findEntry } from '../namespace/lookup.js';
import { linkEntry } from './hard_link.js';
import { leadsTo } from '../namespace/shared_inodes.js';

/** @deprecated An open file of `dfsPromises` or a `Vfs` outlives its last link without it, and is freed after a crash. */
export interface Shelter {
  /** The file. Whatever else has the name is removed as always. */
  readonly oid: ObjectId;
  /** A free name, which it gets before it loses its last one. */
  readonly place: EntryPlace;
  readonly onUsed: () => void;
}

/** Gives the file a hard link in its shelter, if `spot` is its last name. */
export async function takeShelter(fs: FileSystem, spot: Spot, { oid, place, onUsed }: Shelter): Promise<void> {
  const found = await findEntry(fs, spot.folder, spot.name);
  if (!found || !leadsTo(found.inode.oid, oid) || (found.inode.linkCount ?? 1) > 1) return;
  await fs.enableExtension();
  await linkEntry(fs, spot, { ...spot, ...place }, oid);
  onUsed();
}
