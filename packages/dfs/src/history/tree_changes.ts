import { PRIVATE_DKEY, integerKey, type DaosObject, type Transaction } from '@daos/client';
import { ARRAY_AKEY, lifeAt, type ChangedObject } from '@daos/client/internal';
import { objectIdEquals, objectIdToString, objectIdType, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { keepDirectoryTimes } from '../directory_times.js';
import { objectLife } from '../file_system.js';
import { OTYPE_DIRECTORY, OTYPE_FILE } from '../layout.js';
import { ClientState, dataChanges, type StoredKey } from './client_state.js';
import { QUERIES_IN_FLIGHT, type StoredEntry, type TreeView } from './tree_view.js';

const FIRST_CHUNK = integerKey(1n);

/** What the changed keys between two states of a file system stand for. */
export interface TreeChanges {
  /** The data that may differ. */
  readonly changed: readonly ChangedObject[];
  /** What has to be removed besides: files that are no data in the second state, and the records of orphans that are. */
  readonly removed: readonly StoredKey[];
  /** The entries under those keys, in each state. */
  readonly before: readonly StoredEntry[];
  readonly after: readonly StoredEntry[];
  /** The changed files and directories that exist afterwards, by ID. It may include objects that have no entry. */
  readonly live: ReadonlyMap<string, ObjectId>;
}

/**
 * Its cost follows the changes. Either state may be the older one. If the first is the present, its orphans stay with their clients unless
 * the second has them as data. If it is a snapshot, the result applies to a copy, which may or may not have its orphans.
 */
export async function treeChanges(
  superblock: ObjectId,
  logged: readonly ChangedObject[],
  from: TreeView,
  to: TreeView,
): Promise<TreeChanges> {
  const [first, second] = [await ClientState.read(superblock, from), await ClientState.read(superblock, to)];
  const changed = await dataChanges(logged, first, second);
  const [before, after] = [await entriesOf(changed, from), await entriesOf(changed, to)];
  const [namedBefore, namedAfter] = [idsOf(before), idsOf(after)];
  const isData = (id: string): boolean => namedAfter.has(id) || second.uploading.has(id);
  const removed: StoredKey[] = second.orphansBeyond(first).map(({ oid }) => ({ oid }));
  const ofOrphans = new Map(logged.filter(({ oid }) => first.orphanOf(oid)).map((object) => [objectIdToString(object.oid), object]));
  for (const { oid, records } of first.orphansBeyond(second)) {
    const id = objectIdToString(oid);
    const written = ofOrphans.get(id);
    if (from.at) {
      if (isData(id)) changed.push({ oid, dkeys: undefined });
      else removed.push({ oid });
    } else if (isData(id)) {
      if (written) changed.push(written);
      removed.push(...records);
    }
  }
  // Only the record of an ended upload names these, and the second state replaces that record.
  for (const [id, { oid, records }] of from.at ? [] : first.orphans) if (records.length === 0 && !isData(id)) removed.push({ oid });
  const live = new Map<string, ObjectId>();
  await forEachLimit(changed, QUERIES_IN_FLIGHT, async ({ oid }) => {
    const id = objectIdToString(oid);
    if (![OTYPE_FILE, OTYPE_DIRECTORY].includes(objectIdType(oid)) || objectIdEquals(oid, superblock)) return;
    if (!namedAfter.has(id) && (first.uploading.has(id) || second.uploading.has(id))) return;
    // Without a changed entry, it exists in both states or in neither: the log also names temporary objects, and aborted writes.
    if (namedAfter.has(id) || (!namedBefore.has(id) && ((await exists(oid, to)) || (await exists(oid, from))))) live.set(id, oid);
  });
  return { changed, removed, before, after, live };
}

export function idsOf(entries: readonly StoredEntry[]): Set<string> {
  return new Set(entries.map(({ inode }) => objectIdToString(inode.oid)));
}

/** Follows the punch of a file or directory that stays. Without a write at the same epoch, clients that have it open take it for removed. */
export function markAlive(tx: Transaction, object: DaosObject): Promise<void> {
  if (objectIdType(object.oid) === OTYPE_DIRECTORY) return keepDirectoryTimes(tx, object, 0n);
  return object.update(tx, FIRST_CHUNK, [{ akey: ARRAY_AKEY, type: 'array', recxs: [{ idx: 0n, nr: 1n }], value: null }]);
}

async function entriesOf(changed: readonly ChangedObject[], view: TreeView): Promise<StoredEntry[]> {
  const entries: StoredEntry[] = [];
  await forEachLimit(changed, QUERIES_IN_FLIGHT, async ({ oid, dkeys }) => {
    if (objectIdType(oid) === OTYPE_DIRECTORY) for await (const page of view.entries(oid, dkeys)) entries.push(...page);
  });
  return entries;
}

async function exists(oid: ObjectId, view: TreeView): Promise<boolean> {
  const { container, at } = view;
  const { born, isPunched } = await objectLife(
    lifeAt(container, oid, objectIdType(oid) === OTYPE_FILE ? FIRST_CHUNK : PRIVATE_DKEY, at?.epoch),
  );
  return (born !== 0n && !isPunched) || view.hasKeys(oid);
}
