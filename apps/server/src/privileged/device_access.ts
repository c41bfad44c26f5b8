import { constants, existsSync } from 'node:fs';
import { access, mkdir, readdir, readlink, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';

import { Semaphore } from '@daos/gurt';

import { blockDevicesOf, type DataTier } from '../config/tiers.js';
import { devicePathOf } from '../host/nvme.js';
import type { Privileged } from './requests.js';

/** Makes the block devices of a data tier usable for the engine. The kernel's names and owners change whenever a device comes or goes. */
export class DeviceAccess {
  private readonly turn = new Semaphore(1);

  constructor(private readonly privileged: Privileged) {}

  /** Brings the links of class `nvme` up to date, and asks for the devices that this user cannot open. Returns what has failed, by device. */
  async refresh(data: DataTier | undefined): Promise<Map<string, unknown>> {
    const failures = new Map<string, unknown>();
    if (data?.storageClass !== 'kdev') return failures;
    const { linkDirectory } = data;
    const devices = blockDevicesOf(data);
    await this.turn.acquire();
    try {
      if (linkDirectory !== undefined) await keepOnly(linkDirectory, devices);
      for (const device of devices) await this.provide(device, linkDirectory).catch((error: unknown) => failures.set(device, error));
    } finally {
      this.turn.release();
    }
    return failures;
  }

  private async provide(device: string, linkDirectory: string | undefined): Promise<void> {
    const path = linkDirectory === undefined ? device : await relink(join(linkDirectory, device), device);
    const isDenied = await access(path, constants.R_OK | constants.W_OK).then(
      () => false,
      () => existsSync(path),
    );
    if (isDenied) await this.privileged({ op: 'hand_over', device });
  }
}

/** An engine takes every entry for a listed device. */
async function keepOnly(directory: string, names: readonly string[]): Promise<void> {
  await mkdir(directory, { recursive: true });
  for (const name of await readdir(directory)) if (!names.includes(name)) await rm(join(directory, name));
}

/** Returns the path that the link now has. The link of a missing SSD is removed, because another may get its name. */
async function relink(link: string, address: string): Promise<string> {
  try {
    const path = devicePathOf(address);
    if ((await readlink(link).catch(() => undefined)) === path) return path;
    const temporary = `${join(link, '..')}.new`;
    await rm(temporary, { force: true });
    await symlink(path, temporary);
    await rename(temporary, link);
    return path;
  } catch (error) {
    await rm(link, { force: true });
    throw error;
  }
}
