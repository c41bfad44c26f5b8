import { hostname } from 'node:os';

import { DaosError, isDaosError, uuidGenerate, type Uuid } from '@daos/common';

import { BlobStore } from './blob_store.js';
import { extentBytes } from './extents.js';
import { CLUSTER_BYTES, eraseLabelsCommand, type DeviceLabel, type RawDevice } from './raw_device.js';
import { signatureOf } from './signature.js';

const SPACE_BYTES_MIN = 16 * CLUSTER_BYTES;

export interface DeviceOwner {
  readonly systemName: string;
  readonly storageDir: string;
}

/** Returns the label if it is the owner's, and undefined for a blank device. DER_EXIST for one that holds anything else. */
export async function kdevCheckContent(device: RawDevice, owner: DeviceOwner): Promise<DeviceLabel | undefined> {
  const { path } = device;
  const refusal = (what: string, erase = eraseLabelsCommand(path)): DaosError =>
    new DaosError('EXIST', `${what}: correct bdev_list, or give up its data with "${erase}"`);
  const signature = await signatureOf(path);
  if (signature !== undefined) throw refusal(`${path} holds ${signature}`, `wipefs --all ${path}`);
  const label = await device.readLabel().catch((error: unknown) => {
    throw isDaosError(error, 'DF_INVAL', 'DF_INCOMPT') ? refusal(error.detail) : error;
  });
  if (label && !isOwnedBy(label, owner)) throw refusal(`${path} has the label of system "${label.system}", engine ${label.engine}`);
  if (extentBytes([device.space]) < SPACE_BYTES_MIN) throw new DaosError('INVAL', `${path} is too small: use a device of 32 MiB or more`);
  return label;
}

/** Labels an exclusively opened device that has passed `kdevCheckContent`, and creates its empty blob store. */
export async function kdevFormat(
  device: RawDevice,
  owner: DeviceOwner,
  { uuid = uuidGenerate(), generation = 0 }: { uuid?: Uuid; generation?: number } = {},
): Promise<BlobStore> {
  await device.writeLabel({ uuid, system: owner.systemName, engine: engineName(owner), generation });
  const store = BlobStore.of(owner.storageDir, uuid);
  await store.create(device.path, generation);
  return store;
}

function engineName({ storageDir }: DeviceOwner): string {
  return `${hostname()}:${storageDir}`;
}

function isOwnedBy({ uuid, system, engine }: DeviceLabel, owner: DeviceOwner): boolean {
  return BlobStore.of(owner.storageDir, uuid).exists || (system === owner.systemName && engine === engineName(owner));
}
