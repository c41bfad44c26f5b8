import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';

import { deviceFolderFormat, deviceFolderRead } from '@daos/bio';
import { DaosError, isDaosError, isUuid, type Uuid } from '@daos/common';

/** Which device is in which of an engine's data directories. A file system that is mounted in place of another is a new device. */
export class DeviceDirectories {
  /** By directory; undefined while it does not exist or its label cannot be read. */
  private readonly devices = new Map<string, Uuid | undefined>();

  /** Returns the device in a directory. Creates the directory and labels it if necessary. */
  async add(directory: string): Promise<Uuid> {
    const device = await deviceFolderFormat(directory);
    this.devices.set(directory, device);
    return device;
  }

  async isLabelled(directory: string): Promise<boolean> {
    try {
      await deviceFolderRead(directory);
      return true;
    } catch (error) {
      if (isDaosError(error, 'NONEXIST')) return false;
      throw error;
    }
  }

  /** Reads the labels again, except those of devices in service, and labels directories that have none. */
  async rescan(isInService: (device: Uuid) => boolean): Promise<void> {
    for (const [directory, device] of this.devices) {
      if (device !== undefined && isInService(device)) continue;
      // a missing directory is not created: the administrator is in the middle of exchanging it
      this.devices.set(directory, existsSync(directory) ? await deviceFolderFormat(directory).catch(() => undefined) : undefined);
    }
  }

  present(): Uuid[] {
    return [...this.devices.values()].filter((device) => device !== undefined);
  }

  /** Undefined for a device that is in none. */
  directoryOf(device: Uuid): string | undefined {
    return [...this.devices].find(([, found]) => found === device)?.[0];
  }

  /** DER_INVAL for a new device with data of pools. It may be another engine's, and its files would be overwritten or deleted. */
  async checkUnused(device: Uuid): Promise<void> {
    const directory = this.directoryOf(device);
    const pool = directory === undefined ? undefined : (await readdir(directory)).find(isUuid);
    if (pool === undefined) return;
    throw new DaosError(
      'INVAL',
      `new device ${device} in ${directory} holds data of pool ${pool}: mount an empty file system, or empty it`,
    );
  }
}
