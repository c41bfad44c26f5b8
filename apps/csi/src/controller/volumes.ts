import type { Container, Pool } from '@daos/client';
import { isDaosError, isUuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { CapacityRange } from '@daos/proto/csi/csi';

import type { VolumeId } from '../ids.js';
import { CsiError, unlessMissing } from '../status.js';
import { isInRange, limitsFor, quotaFor } from './parameters.js';
import type { System } from './system.js';
import { deletedLabel, hasOwnSnapshots, openOwn, openVolume, quotaOf, readRecord } from './volume_record.js';

const log = getLogger('misc');

/** Destroys a container only if the driver has created it, and only with its last snapshot. Until then the label marks it as deleted. */
export async function deleteVolume(system: System, id: VolumeId): Promise<void> {
  await using pool = await unlessMissing(system.connect(id.pool));
  if (!pool) return;
  // the driver names its own volumes by UUID
  const isOwn = isUuid(id.container) && (await markDeleted(pool, id.container));
  if (!isOwn) log.info(`no container was destroyed for the volume ${id.pool}/${id.container}: the driver has created none with that ID`);
}

/** Call it after each change that may have removed the last reason to keep the container. */
export async function destroyIfUnused(pool: Pool, container: Container): Promise<void> {
  const label = deletedLabel(container.uuid);
  // the label is read after the snapshots, so that of two concurrent deletions at least one sees both changes
  if ((await hasOwnSnapshots(container)) || (await container.counters()).label !== label) return;
  const isOwn = (await readRecord(container)) !== undefined;
  await container.close();
  // Kubernetes deletes no volume that is in use, but a node that has failed leaves its handles open
  if (isOwn) await unlessMissing(pool.contDestroy(label, { force: true }));
}

/** Raises the quota, and returns it. It is never lowered. */
export async function expandVolume(system: System, id: VolumeId, capacity: CapacityRange): Promise<bigint> {
  const wanted = quotaFor(capacity);
  await using pool = await system.connect(id.pool);
  await using container = await openVolume(pool, id.container, 'rw');
  const present = await quotaOf(container);
  const quota = present > wanted ? present : wanted;
  if (!isInRange(quota, capacity)) throw new CsiError('OUT_OF_RANGE', `the volume has ${present} bytes already, and cannot shrink`);
  // also when it is stored already: an attempt that has failed may not have told all targets
  await container.setProps(limitsFor(quota, (await readRecord(container))?.props));
  return quota;
}

async function markDeleted(pool: Pool, uuid: string): Promise<boolean> {
  try {
    await using container = await openOwn(pool, uuid, 'rw');
    if (!container || !(await readRecord(container))) return false;
    await container.setProps({ label: deletedLabel(container.uuid) });
    await destroyIfUnused(pool, container);
    return true;
  } catch (error) {
    if (!isDaosError(error, 'CONT_DESTROYING')) throw error;
    // completes a destruction that was interrupted
    await unlessMissing(pool.contDestroy(deletedLabel(uuid), { force: true }));
    return true;
  }
}
