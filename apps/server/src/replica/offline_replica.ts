import { mkdir } from 'node:fs/promises';

import { DaosError } from '@daos/common';
import { raftMembersDecode } from '@daos/rdb';

import { setCheckerEnabled } from '../system/check_state.js';
import { SystemOp, SystemState, type SystemSnapshot } from '../system/system_state.js';
import { foundingIdentity, readIdentity, writeIdentity, type ReplicaIdentity } from './identity.js';
import { createReplicaFile, offlineDb, openReplicaFile, stateAtEndOf } from './replica_file.js';
import { SnapshotFolder, readNewestSnapshot, readSnapshot, writeSnapshot, type SnapshotMeta } from './snapshots.js';

/** What a replica's files say while its server is stopped. */
export interface ReplicaReport {
  readonly identity: ReplicaIdentity;
  /** Replicas that have a vote, by this copy. */
  readonly voters: readonly string[];
  readonly lastEntry: { readonly index: number; readonly term: number; readonly what: string; readonly time: string };
  readonly lastSnapshot: { readonly folder: string; readonly meta: SnapshotMeta } | undefined;
  readonly members: number;
  readonly pools: number;
}

/** Looks at the replica in `folder`. DER_NONEXIST when it holds no system database. */
export async function inspectReplica(folder: string): Promise<ReplicaReport> {
  const identity = requireIdentity(folder);
  const db = offlineDb();
  const file = await openReplicaFile(folder, identity, db);
  try {
    const { base, entries } = file.load();
    const { members, pools } = stateAtEndOf(file, db);
    const last = entries.at(-1);
    const voters = entries.findLast(({ kind }) => kind === 'members');
    const folderOfLast = new SnapshotFolder(folder).list().at(-1);
    return {
      identity,
      voters: voters ? raftMembersDecode(voters.data) : base.members,
      lastEntry: { index: last?.index ?? base.index, term: last?.term ?? base.term, ...describe(last) },
      lastSnapshot: folderOfLast === undefined ? undefined : { folder: folderOfLast, meta: readSnapshot(folderOfLast).meta },
      members: members.length,
      pools: pools.length,
    };
  } finally {
    await file.close();
  }
}

/**
 * Makes the replica in `folder` the only one: everything in its log counts as committed, copies elsewhere give way to it.
 * The higher generation is written first: should the rest not happen, no second leader can come of it.
 */
export async function recoverReplica(folder: string): Promise<ReplicaIdentity> {
  const identity = requireIdentity(folder);
  const next = { ...identity, generation: identity.generation + 1 };
  const file = await openReplicaFile(folder, identity, offlineDb());
  try {
    await writeIdentity(folder, next);
    await file.dictate(identity.replica);
    return next;
  } finally {
    await file.close();
  }
}

/** Makes the only replica in `folder` from a snapshot's folder; what was there is replaced. */
export async function restoreReplica(folder: string, address: string, snapshotFolder: string): Promise<SnapshotMeta> {
  const { meta, state } = readNewestSnapshot(snapshotFolder);
  const saved = JSON.parse(Buffer.from(state).toString()) as SystemSnapshot;
  // The leader destroys a pool whose creation seems interrupted, but this one may have been in use since. The checker finds it again.
  const restored = SystemState.restore({ ...saved, pools: saved.pools.filter((pool) => pool.state !== 'Creating') });
  const before = readIdentity(folder)?.generation ?? 0;
  const generation = Math.max(before, meta.generation) + 1;
  const identity = { ...foundingIdentity(address), database: meta.database, generation };
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await createReplicaFile(folder, identity, Buffer.from(JSON.stringify(restored.snapshot())));
  await writeIdentity(folder, identity);
  return meta;
}

/** Creates an empty database in which the checker is enabled, so that engines with pools can join it. DER_EXIST if there is a database. */
export async function createCheckedReplica(folder: string, address: string): Promise<void> {
  if (readIdentity(folder)?.database) {
    throw new DaosError(
      'EXIST',
      `${folder} contains a system database; use \`dmg check\` to complete it, or move it away if it is damaged`,
    );
  }
  const state = new SystemState();
  state.apply(setCheckerEnabled(true));
  const identity = foundingIdentity(address);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await createReplicaFile(folder, identity, Buffer.from(JSON.stringify(state.snapshot())));
  await writeIdentity(folder, identity);
}

/** Copies the replica's newest snapshot to a new directory, verified. The server may be running. */
export async function backUpReplica(folder: string, target: string): Promise<SnapshotMeta> {
  const { database, generation } = requireIdentity(folder);
  const snapshot = new SnapshotFolder(folder).list().length > 0 ? readNewestSnapshot(folder) : undefined;
  if (snapshot?.meta.database !== database || snapshot.meta.generation !== generation) {
    throw new DaosError('NONEXIST', `${folder} has no snapshot of the current system database yet; start daos_server, then retry`);
  }
  await writeSnapshot(target, snapshot);
  return snapshot.meta;
}

function requireIdentity(folder: string): ReplicaIdentity {
  const identity = readIdentity(folder);
  if (identity && identity.database !== '') return identity;
  throw new DaosError('NONEXIST', `${folder} contains no system database replica`);
}

const OP_NAMES = new Map<number, string>(Object.entries(SystemOp).map(([name, op]) => [op, name.toLowerCase().replaceAll('_', ' ')]));

function describe(entry: { readonly kind: string; readonly data: Uint8Array } | undefined): { what: string; time: string } {
  if (entry?.kind !== 'data') return { what: entry ? 'change of leader or replicas' : 'in the snapshot', time: '' };
  const { time, change } = JSON.parse(Buffer.from(entry.data).toString()) as { time: string; change: { op: number } };
  return { what: OP_NAMES.get(change.op) ?? `operation ${change.op}`, time };
}
