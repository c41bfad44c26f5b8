import type { RawDevice, kdevFormat } from '@daos/bio/internal';
import type { EngineOptions } from '@daos/engine';
import type { SimDisk, SimThread } from '@daos/simulation';

import type { Host } from '../cluster.js';
import type { DeviceSettings } from '../settings.js';

export const STORAGE_DIR = '/daos/scm';
const DATA_DIR = '/daos/data';
const DEVICE_BYTES = 256 * 1024 * 1024;
const BLKID_FOUND_NOTHING = 2;

/** `node:child_process` of a server. It runs only `blkid`, and no disk has a foreign signature. */
export const BLKID = {
  execFile: (_file: string, _args: string[], _options: object, done: (error: Error) => void): void =>
    done(Object.assign(new Error('no signature'), { code: BLKID_FOUND_NOTHING })),
};

/** `bdev_list`. */
export function devicePaths({ count }: DeviceSettings): string[] {
  return Array.from({ length: count }, (_, slot) => `/daos/disk${slot}`);
}

/** Puts a blank disk in the place of whatever is at `path`. */
export function insertDisk(host: Host, path: string, { storageClass }: DeviceSettings, deviceBytes = DEVICE_BYTES): SimDisk {
  const disk = host.newDisk(`${host.name}:${path}`).format(path, storageClass === 'kdev' ? deviceBytes : undefined);
  host.mounts.set(path, disk);
  return disk;
}

/** Copies all disks of a host, and returns what restores them while it is down. */
export function imageOf({ disks }: Host): () => void {
  const images = disks.map((disk) => ({ disk, directory: disk.directory.copy() }));
  return () => images.forEach(({ disk, directory }) => (disk.directory = directory));
}

/** The data tier of an engine that is starting in `thread`. At its first start, this installs the disks and formats them. */
export async function dataTierOf(thread: SimThread, devices?: DeviceSettings): Promise<Pick<EngineOptions, 'dataDir' | 'dataTier'>> {
  const { files, process: host } = thread.host;
  if (!devices) {
    files.mkdir(DATA_DIR, { recursive: true });
    return { dataDir: DATA_DIR };
  }
  const [{ storageClass }, paths] = [devices, devicePaths(devices)];
  for (const path of host.incarnation === 1 ? paths : []) {
    if (storageClass === 'file') files.mkdir(path, { recursive: true });
    insertDisk(host, path, devices);
    if (storageClass === 'kdev') await formatBlockDevice(thread, path);
  }
  return { dataTier: { storageClass, paths } };
}

async function formatBlockDevice(thread: SimThread, path: string): Promise<void> {
  const bio = thread.require<{ RawDevice: typeof RawDevice; kdevFormat: typeof kdevFormat }>('@daos/bio/internal');
  const device = await bio.RawDevice.open(path, { isExclusive: true });
  await bio.kdevFormat(device, { systemName: 'daos_server', storageDir: STORAGE_DIR });
  await device.close();
}
