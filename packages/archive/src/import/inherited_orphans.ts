// Archives before version 3 treat orphans as data. A copy gets them with their records, so its clients free them like those of any dead
// session. An increment of such a version has only the later writes to an orphan, even if that has a name by then.
import type { Container } from '@daos/client';
import { listChanges, type ChangedObject } from '@daos/client/internal';
import type { Epoch, ObjectId } from '@daos/common';
import { ClientState, TreeView, clientRecordAt } from '@daos/dfs/internal';

import { exportChanges } from '../export/export_changes.js';
import type { FailureScope } from '../failure_scope.js';
import type { ObjectRecord } from '../records.js';
import { ObjectWriter } from './object_writer.js';

/** Returns the orphans and their records to the base of such an increment. */
export async function revertOrphans(container: Container, superblock: ObjectId, base: Epoch, scope: FailureScope): Promise<void> {
  const { signal } = scope;
  const then = await ClientState.read(superblock, new TreeView(container, container.txOpenSnap(base), signal));
  const now = await ClientState.read(superblock, new TreeView(container, undefined, signal));
  if (then.orphans.size + now.orphans.size === 0) return;
  const changed = (await listChanges(container, base, undefined, signal)).flatMap(({ oid, dkeys }): ChangedObject[] => {
    if (then.has({ oid }) || now.has({ oid })) return [{ oid, dkeys }];
    const records = dkeys?.filter((dkey) => clientRecordAt(superblock, { oid, dkey }) === 'orphan') ?? [];
    return records.length > 0 ? [{ oid, dkeys: records }] : [];
  });
  const options = { changed, from: undefined, to: base, superblock: undefined, signal, totals: { objects: 0, bytes: 0 } };
  await withWriter(container, scope, (writer) => exportChanges(container, (record) => writer.add(record as ObjectRecord), options));
}

/** For a new container that no client has opened yet. */
export async function freeOrphans(container: Container, superblock: ObjectId, scope: FailureScope): Promise<void> {
  const { orphans } = await ClientState.read(superblock, new TreeView(container, undefined, scope.signal));
  await withWriter(container, scope, async (writer) => {
    for (const { oid, records } of orphans.values()) {
      for (const key of [{ oid }, ...records]) await writer.add({ kind: 'punch', ...key, isLive: false });
    }
  });
}

async function withWriter(container: Container, scope: FailureScope, write: (writer: ObjectWriter) => Promise<void>): Promise<void> {
  const writer = new ObjectWriter(container, scope, { isOwnData: true });
  try {
    await write(writer);
    await writer.finish();
  } finally {
    await writer.settled();
  }
}
