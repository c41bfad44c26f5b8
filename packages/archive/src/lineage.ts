// Which snapshots of different containers are equal. A snapshot has an ID that derives from its container and epoch. A restore takes a
// snapshot that has this ID as its name, and thereby as its own ID, so increments apply between any two copies, in either direction.
import type { Snapshot } from '@daos/client';
import type { Epoch, Uuid } from '@daos/common';

import { restoredName } from './import/snapshot_names.js';
import type { ContainerRecord } from './records.js';

/** Ends the name of a snapshot that lacks the orphans of its original. Earlier releases do not take it for a base. */
const WITHOUT_ORPHANS = '.v3';
const RESTORED_NAME = /^(restored\.[\d_-]{17}\.[\da-f]{12})(\.v3)?$/;

export const NEEDS_ORPHANS =
  'a release before 0.7.0 wrote this increment, which may need unlinked files that the backup of its base omits; write it with this release';

/** Undefined unless the name is that of a restored snapshot. */
export function idInName(name: string | undefined): string | undefined {
  return RESTORED_NAME.exec(name ?? '')?.[1];
}

export function isRestored({ name }: Snapshot): boolean {
  return idInName(name) !== undefined;
}

export function lacksOrphans(snapshot: Snapshot): boolean {
  return isRestored(snapshot) && snapshot.name !== idInName(snapshot.name);
}

export function snapshotId(container: Uuid, { epoch, name }: Snapshot): string {
  return idInName(name) ?? restoredName(container, epoch);
}

/** The newest of a container's snapshots that has one of these IDs. */
export function commonSnapshot(container: Uuid, snapshots: readonly Snapshot[], ids: readonly string[]): Snapshot | undefined {
  const wanted = new Set(ids);
  return snapshots.findLast((one) => idsOf(container, one.epoch, idInName(one.name)).some((id) => wanted.has(id)));
}

/** The IDs of the snapshot that an archive has. */
export function resultIds({ uuid, snapshot, chain }: ContainerRecord): string[] {
  return idsOf(uuid, snapshot, chain?.lineage?.id);
}

/** The IDs of the snapshot that an archive follows; none for a full one. */
export function baseIds({ uuid, chain }: ContainerRecord): string[] {
  return idsOf(uuid, chain?.since, chain?.lineage?.baseId);
}

/** The name of the snapshot that the restore of an archive takes. */
export function resultName({ uuid, snapshot, chain }: ContainerRecord & { readonly snapshot: Epoch }): string {
  return (idInName(chain?.lineage?.id) ?? restoredName(uuid, snapshot)) + (chain?.lineage?.omitsOrphans ? WITHOUT_ORPHANS : '');
}

/** Archives of version 2 know even a restored snapshot only by its container and epoch. */
function idsOf(container: Uuid, epoch: Epoch | undefined, id: string | undefined): string[] {
  return epoch === undefined ? [] : [...(id === undefined ? [] : [id]), restoredName(container, epoch)];
}
