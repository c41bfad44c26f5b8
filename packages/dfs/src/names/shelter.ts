import type { ObjectId } from '@daos/common';
import { assert } from '@daos/gurt';

import { entryFetchWhole, entryWrite } from '../entry.js';
import type { EntryPlace } from '../handles/handle.js';
import type { Inode } from '../layout.js';
import type { Change } from './change.js';
import { sharedInode } from './hard_link.js';
import { isReference, leadsTo } from './shared_inodes.js';

/** For a file that somebody has open: where it goes, in the same commit, when a removal or a rename takes its last name. */
export interface Shelter {
  /** The file. Whatever else has the name by then is removed as always. */
  readonly oid: ObjectId;
  /** In the root, and free: nobody else uses that name. */
  readonly place: EntryPlace;
  /** Hears that the file stands there now. */
  readonly onUsed: () => void;
}

/** Writes an entry that is being removed to its shelter. False when it needs none: it is another file, or one that keeps a name. */
export async function takeShelter(change: Change, from: EntryPlace, found: Inode, { oid, place }: Shelter): Promise<boolean> {
  if (!leadsTo(found.oid, oid)) return false;
  if (isReference(found) && ((await sharedInode(change, found.oid)).linkCount ?? 1) > 1) return false;
  const whole = await entryFetchWhole(from.folder, from.name, change.tx);
  assert(whole, 'a transaction finds an entry again that it has read');
  await entryWrite(change.tx, place.folder, place.name, whole);
  return true;
}
