import type { Container, Pool } from '@daos/client';
import { isDaosError, type Uuid } from '@daos/common';
import { z } from 'zod';

import { OWN_PREFIX, volumeUuid } from '../ids.js';
import { CsiError, unlessMissing } from '../status.js';

/** The container attribute that holds a `VolumeRecord` as JSON. The name carries the version of the format. */
export const RECORD_ATTRIBUTE = 'csi.volume.v1';

const schema = z.object({
  name: z.string(),
  props: z.record(z.string(), z.string()),
  format: z.record(z.string(), z.union([z.string(), z.number()])),
  /** The ID of the snapshot or volume that it is a copy of. */
  source: z.string().exactOptional(),
});

/** The request that has created a volume. */
export type VolumeRecord = z.infer<typeof schema>;

/** Undefined for a container that the driver did not create, even if it has the attribute. */
export async function readRecord(container: Container): Promise<VolumeRecord | undefined> {
  const [bytes] = (await unlessMissing(container.getAttrs([RECORD_ATTRIBUTE]))) ?? [];
  try {
    const record = schema.parse(JSON.parse(Buffer.from(bytes ?? []).toString()));
    return volumeUuid(record.name) === container.uuid ? record : undefined;
  } catch {
    return undefined;
  }
}

/** The label of a volume that is deleted, and whose container holds snapshots that are not. */
export function deletedLabel(uuid: Uuid): string {
  return `deleted.${uuid}`;
}

/** NOT_FOUND also for a volume that only its snapshots keep. */
export async function openVolume(pool: Pool, name: string, mode: 'ro' | 'rw'): Promise<Container> {
  const container = await pool.contOpen(name, { mode });
  if (container.label !== deletedLabel(container.uuid)) return container;
  await container.close();
  throw new CsiError('NOT_FOUND', `volume ${name} has been deleted`);
}

/** For a container that may be unclean, or that a crashed controller has left open exclusively. Undefined when there is none. */
export function openOwn(pool: Pool, name: string, mode: 'ro' | 'rw'): Promise<Container | undefined> {
  const opening = pool.contOpen(name, { mode, force: true }).catch((error: unknown) => {
    if (!isDaosError(error, 'BUSY')) throw error;
    return pool.contOpen(name, { mode, force: true, evict: true });
  });
  return unlessMissing(opening);
}

export async function hasOwnSnapshots(container: Container): Promise<boolean> {
  return (await container.snapshots()).some(({ name }) => name?.startsWith(OWN_PREFIX));
}

/** 0 for none. */
export async function quotaOf(container: Container): Promise<bigint> {
  const [quota] = await container.getProps(['quota']);
  return typeof quota?.value === 'bigint' ? quota.value : 0n;
}
