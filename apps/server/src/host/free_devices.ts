import { Sysfs } from '@daos/control';
import { FreeDevices } from '@daos/proto/ctl/storage';

import { controllerToWire } from '../ssd/status.js';
import { deviceNumberOf, usageOf } from './block_device.js';
import { nvmeControllers } from './nvme.js';
import { pmemNamespaces } from './pmem.js';

/** The SSDs and persistent memory namespaces that a configuration may name. An SSD with any namespace in use is not among them. */
export function freeDevices(sys = new Sysfs(), isFree = isUnused): FreeDevices {
  return FreeDevices.fromPartial({
    ssds: nvmeControllers(sys)
      .filter(({ namespaces }) => namespaces.length > 0 && namespaces.every(({ path }) => isFree(path)))
      .map(controllerToWire),
    namespaces: pmemNamespaces(sys)
      .filter(({ blockdev }) => isFree(`/dev/${blockdev}`))
      .map(({ blockdev, numaNode, sizeBytes }) => ({ blockdev, numaNode, size: sizeBytes })),
  });
}

/** A Linux container sees all devices of its host in sysfs, and can tell nothing of those that are not in its /dev. */
function isUnused(path: string): boolean {
  return deviceNumberOf(path) !== undefined && usageOf(path) === undefined;
}
