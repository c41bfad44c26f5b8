// Finds out from the stored state whether a commit was applied, once the targets have forgotten its ID.
import { objectIdEquals, type ObjectId } from '@daos/common';

import { objectLife } from '../../file_system.js';
import type { Inode } from '../../layout.js';
import type { Node } from '../cache/node.js';
import type { Context } from '../context.js';
import type { EntryName, EntryWrite, Extent, FileWrite, StoredEntry, VfsStore } from '../store/store.js';
import type { Draft } from './draft.js';

/**
 * What one part of a commit shows:
 * - `stored`: something that only this commit has, such as a new object ID or a ctime.
 * - `absent`: the state before it.
 * - `same`: its result, which another client can have produced too.
 * - `unclear`: another client's change.
 */
type Sign = 'stored' | 'absent' | 'same' | 'unclear';

/**
 * Whether a commit that can no longer arrive was applied. If so, the cache takes in its epochs. A commit is atomic, so one part decides
 * for all. Where other clients have replaced every part, the result is false, and the conditions of a second commit report the conflict.
 */
export async function wasStored(context: Context, draft: Draft): Promise<boolean> {
  const { store, cache, loader } = context;
  const signs = new Set<Sign>();
  const created = [...draft.footprint.nodes].flatMap(([node, { record }]) => (record && !record.state ? [node] : []));
  for (const [entry, node] of draft.entries) signs.add(await signOfEntry(store, draft, entry, node));
  for (const [patch, , before] of draft.patches) {
    const found = (await entryAt(store, patch))?.inode;
    signs.add(found && objectIdEquals(found.oid, patch.oid) ? signOfCtime(found, before, patch.fields) : 'unclear');
  }
  for (const { oid, isAdded } of draft.commit.orphans) if (isAdded) signs.add((await store.ownsOrphan(oid)) ? 'stored' : 'absent');
  for (const { inode } of draft.commit.freed) {
    const { born, isPunched } = await objectLife(store.life(inode));
    signs.add(isPunched ? 'same' : born === 0n ? 'unclear' : 'absent');
  }
  const intact = new Map<Node, bigint>();
  for (const [file, node] of draft.files) signs.add(await signOfFile(store, draft, file, node, intact));
  // Another client may have removed or renamed what it has created.
  for (const { inode, lease } of created) {
    if (lease && !signs.has('stored') && (await store.readContent(inode)).epoch !== 0n) signs.add('stored');
  }
  const isStored = signs.has('stored') || (await loader.isInTree(created)) || (signs.has('same') && !signs.has('absent'));
  if (!isStored) return false;

  for (const node of draft.modified.keys()) if (node.directory) intact.set(node, (await store.readContent(node.inode)).epoch);
  for (const [node, epoch] of intact) cache.stored(node, epoch, draft.modified.get(node));
  for (const node of draft.modified.keys()) cache.invalidateContent(node);
  return true;
}

/** Whether a file has these bytes. */
export async function hasBytes(store: VfsStore, inode: Inode, { offset, data }: Extent): Promise<boolean> {
  const into = Buffer.alloc(data.length);
  return (await store.read(inode, into, offset)).length === data.length && into.equals(data);
}

async function signOfEntry(store: VfsStore, draft: Draft, entry: EntryWrite, node: Node | undefined): Promise<Sign> {
  const { before, after } = entry;
  const found = await entryAt(store, entry);
  const foundId = found && (found.sharedId ?? found.inode.oid);
  if (isSame(foundId, after && ('inode' in after ? after.inode.oid : after.referenceTo))) {
    const record = node && draft.footprint.nodes.get(node)?.record;
    if (!found || !record || !after || !('inode' in after)) return isSame(foundId, before) ? 'unclear' : 'same';
    if (!record.state) return 'stored';
    const sign = signOfCtime(found.inode, record.inode, after.inode);
    return sign === 'stored' || isSame(foundId, before) ? sign : 'same';
  }
  return isSame(foundId, before) ? 'absent' : 'unclear';
}

function signOfCtime({ ctimeNs }: Inode, before: Inode, after: { readonly ctimeNs?: bigint | undefined }): Sign {
  if (after.ctimeNs === undefined || after.ctimeNs === before.ctimeNs) return 'unclear';
  return ctimeNs === after.ctimeNs ? 'stored' : ctimeNs === before.ctimeNs ? 'absent' : 'unclear';
}

/** A file that is as the commit would have left it is added to `intact`, with its epoch. */
async function signOfFile(store: VfsStore, draft: Draft, file: FileWrite, node: Node, intact: Map<Node, bigint>): Promise<Sign> {
  const { inode, isTruncated, extents, appendedAt, shift = 0n } = file;
  const { epoch, size } = await store.readContent(inode);
  if (epoch === node.content.epoch) return 'absent';
  let end = isTruncated ? 0n : (draft.footprint.nodes.get(node)?.file?.size ?? 0n) + shift;
  for (const { offset, data } of extents) {
    if (!(await hasBytes(store, inode, { offset: offset + shift, data }))) return appendedAt === undefined ? 'unclear' : 'absent';
    if (offset + shift + BigInt(data.length) > end) end = offset + shift + BigInt(data.length);
  }
  if (size === end) intact.set(node, epoch);
  return size === end || !isTruncated ? 'same' : 'unclear';
}

async function entryAt(store: VfsStore, { directory, name }: EntryName): Promise<StoredEntry | undefined> {
  const [found] = await store.readEntries(directory, [name]);
  if (found instanceof Error) throw found;
  return found;
}

function isSame(a: ObjectId | undefined, b: ObjectId | undefined): boolean {
  return a && b ? objectIdEquals(a, b) : a === b;
}
