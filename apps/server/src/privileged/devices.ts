import { existsSync, readlinkSync } from 'node:fs';
import { chown, open, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { RawDevice, withDevice } from '@daos/bio/internal';
import { DaosError } from '@daos/common';

import { KERNEL_DRIVER, controllerAt, controllerOf, devicePathOf, requireController } from '../host/nvme.js';
import { runTool } from '../host/run_tool.js';
import { occupantOf } from './device_content.js';
import { checkOnlyRootCanRedirect } from './trusted_path.js';

const PCI_BUS = '/sys/bus/pci';
const SMART_TIMEOUT_MS = 20_000;
/** The kernel scans a controller's namespaces after it has bound the driver. */
const SCAN_WAIT_MS = 30_000;
const SCAN_POLL_MS = 100;

/** Gives a device to a user if it is blank and unused, or is a data device already. The node loses its owner with the device. */
export async function handOver(device: string, owner: number): Promise<void> {
  const path = devicePathOf(device);
  checkOnlyRootCanRedirect(path);
  const occupant = await withDevice(RawDevice.open(path), occupantOf);
  if (occupant && occupant.kind !== 'data') {
    const name = device === path ? path : `${device} (${path})`;
    const remedy = `correct bdev_list, or give up its data with "${occupant.eraseCommand}"`;
    throw new DaosError('EXIST', `${name} holds ${occupant.description}: ${remedy}`);
  }
  // a running engine holds its devices exclusively
  await withDevice(RawDevice.open(path, { isExclusive: !occupant }), () => chown(path, owner, -1));
}

/** Takes an SSD from a driver for user space, such as SPDK's `vfio-pci`, unless a process uses it. */
export async function bindToKernel(address: string): Promise<void> {
  const { driver } = requireController(address);
  if (driver !== KERNEL_DRIVER) {
    const directory = `${PCI_BUS}/devices/${address}`;
    if (driver === 'vfio-pci') await checkVfioUnused(address, directory);
    if (!existsSync(`${PCI_BUS}/drivers/${KERNEL_DRIVER}`)) await runTool('modprobe', [KERNEL_DRIVER]);
    await writeFile(`${directory}/driver_override`, KERNEL_DRIVER);
    if (driver !== '') await writeFile(`${directory}/driver/unbind`, address);
    await writeFile(`${PCI_BUS}/drivers_probe`, address);
    await writeFile(`${directory}/driver_override`, '\n');
  }
  const isReady = (): boolean => existsSync(controllerAt(address)?.namespaces[0]?.path ?? '');
  for (let waitedMs = 0; !isReady() && waitedMs < SCAN_WAIT_MS; waitedMs += SCAN_POLL_MS) await sleep(SCAN_POLL_MS);
  devicePathOf(address);
}

/** Log page 02h. */
export async function readSmartLog(device: string): Promise<Uint8Array> {
  const name = controllerOf(device)?.name;
  if (!name) throw new DaosError('NONEXIST', `${device} is not an NVMe SSD that the kernel drives`);
  return runTool('nvme', ['smart-log', `/dev/${name}`, '--output-format=binary'], SMART_TIMEOUT_MS);
}

/** Unbinding would wait for the process, and take the device from a virtual machine. */
async function checkVfioUnused(address: string, directory: string): Promise<void> {
  const group = basename(readlinkSync(`${directory}/iommu_group`));
  const node = [`/dev/vfio/${group}`, `/dev/vfio/noiommu-${group}`].find((path) => existsSync(path));
  if (node === undefined) return;
  const file = await open(node, 'r+').catch((cause: unknown) => {
    if ((cause as NodeJS.ErrnoException).code !== 'EBUSY') throw cause;
    throw new DaosError('BUSY', `a process uses NVMe SSD ${address} through vfio-pci: find it with "fuser -v ${node}", and stop it`, {
      cause,
    });
  });
  await file.close();
}
