import { constants, existsSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { deviceFolderFormat, deviceFolderRead } from '@daos/bio';
import {
  BlobStore,
  RawDevice,
  eraseLabelsCommand,
  kdevCheckContent,
  kdevFormat,
  withDevice,
  type DeviceOwner,
  type DeviceSpace,
} from '@daos/bio/internal';
import { DaosError, uuidGenerate, type Uuid } from '@daos/common';
import { fileSystemSpace } from '@daos/gurt';

/** A device that has been found, of either class. */
export interface DataDevice {
  readonly uuid: Uuid;
  readonly path: string;
  /** Has a subdirectory for each pool, with its data files. */
  readonly directory: string;
  /** What an administrator does to make it a new device. */
  readonly howToErase: string;
  /** Makes it ready for this engine's exclusive use. Throws why it cannot be used. */
  claim(): Promise<void>;
  release(): Promise<void>;
  space(): Promise<DeviceSpace>;
  /** Fails, or does not return, when its disk does. */
  probe(pool: Uuid): Promise<void>;
}

/** An entry of `bdev_list`. Which device is there can change. */
export interface DeviceSlot {
  readonly path: string;
  /** Changes nothing. DER_NONEXIST without a device of this engine. */
  find(): Promise<DataDevice>;
  /** As `find`, but anything else there is taken for a new device. */
  findOrOffer(): Promise<DataDevice>;
}

/** A file system that is mounted in place of another is a new device. */
export function directorySlot(path: string, isDirect: boolean): DeviceSlot {
  const device = (uuid: Uuid): DataDevice => ({
    uuid,
    path,
    directory: path,
    howToErase: `delete the file "device" and the pools' directories in ${path}`,
    claim: async () => (isDirect ? checkDirectIo(path) : undefined),
    release: async () => undefined,
    space: () => fileSystemSpace(path),
    probe: (pool) => probeDirectory(join(path, pool)),
  });
  const find = (): Promise<DataDevice> => deviceFolderRead(path).then(device);
  // a missing directory is not created: the administrator is in the middle of exchanging it
  return { path, find, findOrOffer: () => (existsSync(path) ? deviceFolderFormat(path).then(device) : find()) };
}

/** A new block device is written to only when it is claimed. Until then, its UUID lasts as long as this engine runs. */
export function blockSlot(path: string, owner: DeviceOwner, { isListed }: { readonly isListed: boolean }): DeviceSlot {
  let offered = BlobStore.of(owner.storageDir, uuidGenerate());
  const find = async (offers: boolean): Promise<DataDevice> => {
    const label = await withDevice(RawDevice.open(path), (device) => device.readLabel());
    const known = label && BlobStore.of(owner.storageDir, label.uuid);
    if (known?.exists) return new BlockDevice(path, known, owner);
    if (!offers) throw new DaosError('NONEXIST', `${path} is not a device of this engine`);
    if (offered.exists) offered = BlobStore.of(owner.storageDir, uuidGenerate());
    return new BlockDevice(path, offered, owner);
  };
  return { path, find: () => find(false), findOrOffer: () => find(isListed) };
}

class BlockDevice implements DataDevice {
  readonly uuid: Uuid;
  readonly directory: string;
  private claimed: RawDevice | undefined;

  constructor(
    readonly path: string,
    private readonly store: BlobStore,
    private readonly owner: DeviceOwner,
  ) {
    this.uuid = store.uuid;
    this.directory = store.directory;
  }

  get howToErase(): string {
    return `run "${eraseLabelsCommand(this.path)}"`;
  }

  async claim(): Promise<void> {
    const device = (this.claimed ??= await RawDevice.open(this.path, { isExclusive: true }));
    try {
      if (this.store.exists) return await this.store.found(device);
      await kdevCheckContent(device, this.owner);
      await kdevFormat(device, this.owner, { uuid: this.uuid });
    } catch (error) {
      await this.release();
      throw error;
    }
  }

  async release(): Promise<void> {
    const { claimed } = this;
    this.claimed = undefined;
    await claimed?.close();
  }

  space(): Promise<DeviceSpace> {
    return this.store.space(this.path);
  }

  async probe(): Promise<void> {
    if ((await this.claimed?.readLabel())?.uuid !== this.uuid) throw new DaosError('NVME_IO', `${this.path} has lost its label`);
  }
}

export async function probeDirectory(directory: string): Promise<void> {
  const path = join(directory, 'probe');
  const file = await open(path, 'w');
  try {
    await file.writeFile('probe');
    await file.datasync();
  } finally {
    await file.close();
    await rm(path, { force: true });
  }
}

async function checkDirectIo(directory: string): Promise<void> {
  try {
    await (await open(join(directory, 'device'), constants.O_RDONLY | constants.O_DIRECT)).close();
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'EINVAL') throw cause;
    throw new DaosError('NOTSUPPORTED', `the file system of ${directory} has no direct I/O: remove bdev_direct_io`, { cause });
  }
}
