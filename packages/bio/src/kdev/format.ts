import { hostname } from 'node:os';
import { promisify } from 'node:util';

import { DaosError, isDaosError, uuidGenerate, type Uuid } from '@daos/common';
import { errorMessage } from '@daos/gurt';

import { BlobStore } from './blob_store.js';
import { extentBytes } from './extents.js';
import { CLUSTER_BYTES, type DeviceLabel, type RawDevice } from './raw_device.js';

const SPACE_BYTES_MIN = 16 * CLUSTER_BYTES;
const BLKID_FOUND_NOTHING = 2;
const BLKID_FOUND_SEVERAL = 8;

export interface DeviceOwner {
  readonly systemName: string;
  readonly storageDir: string;
}

/** Returns the label if it is the owner's, and undefined for a blank device. DER_EXIST for one that holds anything else. */
export async function kdevCheckContent(device: RawDevice, owner: DeviceOwner): Promise<DeviceLabel | undefined> {
  const { path } = device;
  const refusal = (what: string, erase = `dd if=/dev/zero of=${path} bs=4096 count=1 conv=fsync`): DaosError =>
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

/** What util-linux recognizes on a device. */
async function signatureOf(path: string): Promise<string | undefined> {
  const { execFile } = await import('node:child_process');
  const env = { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  try {
    const { stdout } = await promisify(execFile)('blkid', ['-p', '-o', 'export', path], { env });
    const [table, type, usage] = ['PTTYPE', 'TYPE', 'USAGE'].map((name) => new RegExp(`^${name}=(.*)`, 'm').exec(stdout)?.[1]);
    if (type !== undefined) return `${usage === 'filesystem' ? 'a file system' : 'a volume'} (${type})`;
    return table && `a partition table (${table})`;
  } catch (cause) {
    const { code, stderr } = cause as { code?: unknown; stderr?: string };
    if (code === BLKID_FOUND_NOTHING && !stderr) return undefined;
    if (code === BLKID_FOUND_SEVERAL) return 'signatures of several file systems';
    throw new DaosError('IO', `cannot check what ${path} holds with blkid, of util-linux: ${errorMessage(cause)}`, { cause });
  }
}
