import type { Pool } from '@daos/client';
import { hlcToUnixNs, isDaosError, isUuid, type Uuid } from '@daos/common';
import { parseUnsigned } from '@daos/gurt';
import type { CreateSnapshotResponse_Snapshot } from '@daos/proto/csi/csi';

import { OWN_PREFIX, ownName, volumeIdOf, type SnapshotId } from '../ids.js';
import { CsiError, unlessMissing } from '../status.js';
import type { System } from './system.js';
import { deletedLabel, openVolume, quotaOf } from './volume_record.js';
import { destroyIfUnused } from './volumes.js';

const NS_PER_SECOND = 1_000_000_000n;

/** Takes a named snapshot of the container, unless it has that one. ALREADY_EXISTS when another volume of the pool has the name. */
export async function createSnapshot(system: System, sourceVolumeId: string, given: string): Promise<CreateSnapshotResponse_Snapshot> {
  const [id, name] = [volumeIdOf(sourceVolumeId), ownName(given)];
  await using pool = await system.connect(id.pool);
  await using container = await openVolume(pool, id.container, 'rw');
  await claimName(pool, name, container.uuid);
  const epoch = (await unlessMissing(container.findSnapshot(name))) ?? (await container.createSnapshot({ name }));
  const usedBytes = (await recordedBytes(pool, name)) ?? (await container.usage()).usedBytes;
  await pool.setAttrs({ [sizeAttribute(name)]: String(usedBytes) });
  const ns = hlcToUnixNs(epoch);
  return {
    snapshotId: `${sourceVolumeId}@${name}`,
    sourceVolumeId,
    sizeBytes: (await quotaOf(container)) || BigInt(usedBytes),
    creationTime: { seconds: ns / NS_PER_SECOND, nanos: Number(ns % NS_PER_SECOND) },
    readyToUse: true,
  };
}

/** Destroys only snapshots that the driver has taken, and with the last one the container of a deleted volume. */
export async function deleteSnapshot(system: System, id: SnapshotId): Promise<void> {
  if (!id.snapshot.startsWith(OWN_PREFIX)) return;
  await using pool = await unlessMissing(system.connect(id.pool));
  if (!pool) return;
  try {
    await using container = await unlessMissing(pool.contOpen(id.container, { mode: 'rw', force: true }));
    if (container) {
      await unlessMissing(container.findSnapshot(id.snapshot).then((epoch) => container.destroySnapshot(epoch)));
      await destroyIfUnused(pool, container);
    }
  } catch (error) {
    if (!isDaosError(error, 'CONT_DESTROYING')) throw error;
    // completes a destruction that was interrupted
    if (isUuid(id.container)) await unlessMissing(pool.contDestroy(deletedLabel(id.container), { force: true }));
  }
  for (const name of [sizeAttribute(id.snapshot), id.snapshot]) await unlessMissing(pool.delAttrs([name]));
}

/** The use of a container when the driver took this snapshot of it. Undefined for other snapshots, and those of earlier releases. */
export async function recordedBytes(pool: Pool, snapshot: string): Promise<number | undefined> {
  const [text] = (await unlessMissing(pool.getAttrs([sizeAttribute(snapshot)]))) ?? [];
  return text && parseUnsigned(Buffer.from(text).toString());
}

function sizeAttribute(snapshot: string): string {
  return `${snapshot}:bytes`;
}

/** A pool attribute of the snapshot's name holds the UUID of its container. It counts only while that has the snapshot. */
async function claimName(pool: Pool, name: string, container: Uuid): Promise<void> {
  const [claim] = (await unlessMissing(pool.getAttrs([name]))) ?? [];
  const holder = claim && Buffer.from(claim).toString();
  if (holder === container) return;
  await using other = holder !== undefined && isUuid(holder) ? await unlessMissing(pool.contOpen(holder)) : undefined;
  if (other && (await unlessMissing(other.findSnapshot(name))) !== undefined) {
    throw new CsiError('ALREADY_EXISTS', `the snapshot ${name} is one of another volume, ${holder}`);
  }
  await pool.setAttrs({ [name]: container });
}
