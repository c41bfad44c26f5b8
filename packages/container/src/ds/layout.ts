import { uuidToBytes, type Uuid } from '@daos/common';
import { rdbIntegerKey, rdbStringKey, type RdbPath } from '@daos/rdb';

/* Container metadata lives in the root KVS of its pool's database. */

const CUUIDS = rdbStringKey('cuuids');
const CONTS = rdbStringKey('conts');
const CONT_HANDLES = rdbStringKey('cont_handles');
const LEFTOVERS = rdbStringKey('cont_leftovers');

export const RootKey = { CUUIDS, CONTS, CONT_HANDLES, LEFTOVERS } as const;

/** Label (no terminator) -> UUID. */
export const PATH_CUUIDS: RdbPath = [CUUIDS];
/** UUID -> property KVS. */
export const PATH_CONTS: RdbPath = [CONTS];
/** Handle UUID -> handle record. */
export const PATH_CONT_HANDLES: RdbPath = [CONT_HANDLES];
/** Rank -> KVS of UUIDs: see `ContLeftovers`. There from the first one on. */
export const PATH_LEFTOVERS: RdbPath = [LEFTOVERS];

/** Keys of a container's property KVS beside those of its properties. */
export const ContKey = {
  /** Flags of the container's life: `ContLife`. */
  GHCE: rdbStringKey('ghce'),
  MD_TIMES: rdbStringKey('co_md_times'),
  NHANDLES: rdbStringKey('nhandles'),
  NSNAPSHOTS: rdbStringKey('nsnapshots'),
  SNAPSHOTS: rdbStringKey('snapshots'),
  /** HLC value of the last deletion of a snapshot. */
  SNAP_DELETED: rdbStringKey('snap_deleted'),
  USER: rdbStringKey('user'),
  HANDLES: rdbStringKey('handles'),
  /** While unclean: see `Recovery`. The names of this key and the next carry the version of their format. */
  RECOVERY: rdbStringKey('recovery_v1'),
  /** See `ReportedTolerance`. */
  TOLERANCE: rdbStringKey('tolerance_v1'),
  /** While the container is being rolled back or restored into: see `Rewrite`. */
  REWRITE: rdbStringKey('rewrite_v1'),
  /** See `generationOf` and `restoredAt`. */
  GENERATION: rdbStringKey('generation_v1'),
  RESTORED: rdbStringKey('restored_v1'),
  /** See `saveAttributes` and `MissedUndo`. */
  UNDO_ATTRS: rdbStringKey('undo_attrs_v1'),
  UNDO_MISSED: rdbStringKey('undo_missed_v1'),
  /** Those of all snapshots: see `holdsOf`. */
  HOLDS: rdbStringKey('holds_v1'),
  /** See `writerClosedAt`. */
  WRITER_CLOSED: rdbStringKey('writer_closed_v1'),
  /** HLC value of the last change of `snap_schedule`. */
  SCHEDULE_SET: rdbStringKey('snap_schedule_set'),
} as const;

/** Bits of `ghce`. */
export const ContLife = { DESTROYING: 1n } as const;

export function contPath(uuid: Uuid): RdbPath {
  return [CONTS, uuidToBytes(uuid)];
}

export function contUserPath(uuid: Uuid): RdbPath {
  return [...contPath(uuid), ContKey.USER];
}

export function contSnapshotsPath(uuid: Uuid): RdbPath {
  return [...contPath(uuid), ContKey.SNAPSHOTS];
}

export function contHandlesPath(uuid: Uuid): RdbPath {
  return [...contPath(uuid), ContKey.HANDLES];
}

export function leftoversPath(rank: number): RdbPath {
  return [...PATH_LEFTOVERS, rdbIntegerKey(BigInt(rank))];
}

export function labelKey(label: string): Uint8Array {
  return Buffer.from(label, 'utf8');
}
