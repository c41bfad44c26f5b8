import { join } from 'node:path';

import { RaftFile, type RaftFileOptions } from '@daos/rdb';

import { SystemDb } from '../system/system_db.js';
import type { SystemState } from '../system/system_state.js';
import type { ReplicaIdentity } from './identity.js';

const FILE_NAME = 'raft.db';

/** Opens the log of a replica; `db` becomes what the log's last cut holds, and gets the entries that are applied later. */
export function openReplicaFile(
  folder: string,
  identity: ReplicaIdentity,
  db: SystemDb,
  onApplied: () => void = () => undefined,
): Promise<RaftFile<void>> {
  return RaftFile.open(fileOptions(folder, identity, db, onApplied));
}

/** The state after all entries of a file that was just opened into `db`, committed or not. `db` is not changed. */
export function stateAtEndOf(file: RaftFile<void>, db: SystemDb): SystemState {
  const ahead = offlineDb();
  ahead.restore(db.snapshot());
  const { entries, applied } = file.load();
  for (const { index, kind, data } of entries) if (index > applied && kind === 'data') ahead.apply(data);
  return ahead.state;
}

/** A database that refuses changes. */
export function offlineDb(): SystemDb {
  return new SystemDb(() => Promise.reject(new Error('the replica is not running')));
}

/**
 * Makes the log of a new replica in place of what is there. A founder's group is itself, others wait to be added. `state`:
 * what the database begins with.
 */
export async function createReplicaFile(folder: string, identity: ReplicaIdentity, state?: Uint8Array): Promise<void> {
  await removeReplicaFile(folder);
  const members = identity.isFounder ? [identity.replica] : [];
  const db = offlineDb();
  const file = RaftFile.create(
    fileOptions(folder, identity, db, () => undefined),
    members,
  );
  if (state) await file.installPart({ index: 1, term: 0, members }, state, { isFirst: true, isLast: true });
  await file.close();
}

export function removeReplicaFile(folder: string): Promise<void> {
  return RaftFile.destroy(join(folder, FILE_NAME));
}

function fileOptions(folder: string, identity: ReplicaIdentity, db: SystemDb, onApplied: () => void): RaftFileOptions<void> {
  return {
    path: join(folder, FILE_NAME),
    name: `system database ${identity.database}`,
    stateMachine: {
      apply: (entry) => {
        db.apply(entry);
        onApplied();
      },
      save: () => db.snapshot(),
      restore: (state) => {
        db.restore(state);
        onApplied();
      },
    },
  };
}
