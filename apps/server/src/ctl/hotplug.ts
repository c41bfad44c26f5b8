import { DaosError } from '@daos/common';
import { loadConfig } from '@daos/control';
import { NvmeAddDeviceResp, NvmeRebindResp, type NvmeAddDeviceReq, type NvmeRebindReq } from '@daos/proto/ctl/storage';

import { faultBadPciAddress } from '../config/config_faults.js';
import { tiersOf } from '../config/engine_config.js';
import { serverSchema, type ServerFile } from '../config/schema.js';
import type { ServerContext } from '../context.js';
import { parsePciAddress } from '../host/pci_address.js';

// Refusals fail the call itself: DAOS's dmg ignores the `state` of a response, and would report success.

/** Makes a listed SSD usable that has been plugged in, or that another driver has. */
export async function nvmeRebind({ harness, config }: ServerContext, { pciAddr }: NvmeRebindReq): Promise<NvmeRebindResp> {
  const address = requireAddress(pciAddr);
  const instance = harness.instances.find(({ storage }) => storage.lists(address));
  if (!instance) {
    throw new Error(
      `no engine uses ${address}: add it to an engine's bdev_list in ${config.path}, and run "dmg storage nvme-add-device" instead`,
    );
  }
  await instance.storage.rebind(address).catch(withReason);
  return NvmeRebindResp.fromPartial({});
}

/** Gives a running engine an SSD that has been added to its data tier in the file. The helper trusts only the file, and so do later starts. */
export async function nvmeAddDevice({ harness, config }: ServerContext, request: NvmeAddDeviceReq): Promise<NvmeAddDeviceResp> {
  const { engineIndex, storageTierIndex } = request;
  const instance = harness.instances[engineIndex];
  if (!instance) throw new Error(`engine with index ${engineIndex} not found`);
  const address = requireAddress(request.pciAddr);
  const file = loadConfig<ServerFile>(config.path, serverSchema);
  const named = file.engines[engineIndex]?.storage[storageTierIndex]?.bdev_list ?? [];
  if (!tiersOf(file, engineIndex).data?.addresses?.includes(address)) {
    throw new Error(
      `${address} is not a data device of engine ${engineIndex}: add it to its bdev_list of class nvme in ${config.path} first`,
    );
  }
  if (storageTierIndex >= 0 && !named.map(parsePciAddress).includes(address)) {
    throw new Error(`${config.path} does not list ${address} in tier ${storageTierIndex} of engine ${engineIndex}: omit --tier-index`);
  }
  const other = harness.instances.find((each) => each !== instance && each.storage.lists(address));
  if (other) throw new Error(`engine ${other.index} uses ${address}: restart daos_server to move it`);
  await harness.changeStorage(() => instance.storage.addSsd(address)).catch(withReason);
  return NvmeAddDeviceResp.fromPartial({});
}

/** Lets the engines see the devices that have come or gone. Their listings show the result, and `nvme-rebind` the reason for a failure. */
export async function findDevices({ harness }: ServerContext): Promise<void> {
  await Promise.all(harness.instances.map(({ storage }) => storage.findDevices()));
}

/** dmg shows only the status of a `DaosError`. */
function withReason(cause: unknown): never {
  throw cause instanceof DaosError ? new Error(cause.detail, { cause }) : cause;
}

function requireAddress(text: string): string {
  const address = parsePciAddress(text);
  if (address === undefined) throw faultBadPciAddress(text);
  return address;
}
