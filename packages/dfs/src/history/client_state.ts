// What belongs to running clients and is not data: their sessions, their locks, and their orphans with the records of those. Backups,
// clones, rollbacks, diffs and the check for modifications see a file system without it. A multipart upload outlives its client, so it is
// data until it has ended. What remains of its files then counts as orphans.
import type { ChangedObject } from '@daos/client/internal';
import { objectIdEquals, objectIdToString, type ObjectId } from '@daos/common';
import { forEachLimit } from '@daos/gurt';

import { UploadRecords } from '../keyspace/upload_records.js';
import { OLD_DKEY, exists, orphanRecords, orphanTableOf } from '../session/orphans.js';
import { QUERIES_IN_FLIGHT, type TreeView } from './tree_view.js';

const SESSION_OR_LOCK = /^[sl]:/;

/** An object, one of its dkeys, or an akey of that. */
export interface StoredKey {
  readonly oid: ObjectId;
  readonly dkey?: Uint8Array | undefined;
  readonly akey?: Uint8Array | undefined;
}

export interface Orphan {
  readonly oid: ObjectId;
  /** While one of them exists, some client will free the file. */
  readonly records: readonly StoredKey[];
}

/** Which record of a client a key holds, if any. A lock is a record of its session. */
export function clientRecordAt(superblock: ObjectId, { oid, dkey }: StoredKey): 'session' | 'orphan' | undefined {
  if (oid.lo !== superblock.lo) return undefined;
  if (objectIdEquals(oid, orphanTableOf(superblock))) return 'orphan';
  if (!dkey || !objectIdEquals(oid, superblock)) return undefined;
  const name = Buffer.from(dkey).toString('latin1');
  return name === OLD_DKEY ? 'orphan' : SESSION_OR_LOCK.test(name) ? 'session' : undefined;
}

/** What belongs to clients in one state of a file system. Reading it costs by the number of orphans and uploads. */
export class ClientState {
  /** Both by the ID of the file. */
  readonly orphans = new Map<string, Orphan>();
  readonly uploading = new Set<string>();

  private constructor(
    readonly superblock: ObjectId,
    readonly view: TreeView,
  ) {}

  static async read(superblock: ObjectId, view: TreeView): Promise<ClientState> {
    const state = new ClientState(superblock, view);
    const shared = view.open(superblock);
    await forEachLimit(orphanRecords(shared, view.open(orphanTableOf(superblock))), QUERIES_IN_FLIGHT, async ({ oid, place }) => {
      const akey = place.dkey === OLD_DKEY ? Buffer.from(place.akey) : undefined;
      if (await exists(undefined, place)) state.addOrphan(oid, [{ oid: place.object.oid, dkey: Buffer.from(place.dkey), akey }]);
    });
    const records = new UploadRecords({ shared });
    await forEachLimit(await records.uploads(), QUERIES_IN_FLIGHT, async (upload) => {
      for (const oid of await records.objectsOf(upload)) {
        if (upload.isEnded) state.addOrphan(oid, []);
        else state.uploading.add(objectIdToString(oid));
      }
    });
    return state;
  }

  has(key: StoredKey): boolean {
    return clientRecordAt(this.superblock, key) !== undefined || this.orphanOf(key.oid) !== undefined;
  }

  orphanOf(oid: ObjectId): Orphan | undefined {
    return this.orphans.size > 0 ? this.orphans.get(objectIdToString(oid)) : undefined;
  }

  /** The orphans that are none in the other state: there, they are data or do not exist. */
  orphansBeyond(other: ClientState): Orphan[] {
    return [...this.orphans.values()].filter(({ oid }) => !other.orphanOf(oid));
  }

  private addOrphan(oid: ObjectId, records: readonly StoredKey[]): void {
    this.orphans.set(objectIdToString(oid), { oid, records: [...(this.orphanOf(oid)?.records ?? []), ...records] });
  }
}

/** The logged changes of what belongs to clients in neither state. */
export async function dataChanges(logged: readonly ChangedObject[], from: ClientState, to: ClientState): Promise<ChangedObject[]> {
  const changed: ChangedObject[] = [];
  for (const object of logged) {
    const { oid } = object;
    if (objectIdEquals(oid, from.superblock)) {
      const dkeys = (object.dkeys ?? (await dkeysOf(oid, [from.view, to.view]))).filter((dkey) => !from.has({ oid, dkey }));
      if (dkeys.length > 0) changed.push({ oid, dkeys });
    } else if (!from.has({ oid }) && !to.has({ oid })) changed.push(object);
  }
  return changed;
}

async function dkeysOf(oid: ObjectId, views: readonly TreeView[]): Promise<Buffer[]> {
  const names = new Set<string>();
  for (const view of views) for await (const dkey of view.open(oid).dkeys()) names.add(Buffer.from(dkey).toString('latin1'));
  return Array.from(names, (name) => Buffer.from(name, 'latin1'));
}
