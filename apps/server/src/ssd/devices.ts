import { DeviceRole } from '@daos/bio';
import { NvmeDevState, SmdDevice } from '@daos/proto/ctl/smd';

import type { EngineInstance } from '../harness/instance.js';
import { pciAddressOfLink } from '../harness/ssd.js';
import { RANK_NONE } from '../system/member.js';
import { statusToWire, type SsdStatus } from './status.js';

/** Adds what is known of its SSD to a device that an engine has listed. Its address is the one in `bdev_list`. */
export function describeDevice(device: SmdDevice, statuses: readonly SsdStatus[]): SmdDevice {
  if (!device.ctrlr) return device;
  const { pciAddr: path, devState, ledState, healthStats } = device.ctrlr;
  const status = statuses.find(({ ssd }) => ssd.path === path);
  const ctrlr = status ? statusToWire(status, healthStats) : device.ctrlr;
  return { ...device, ctrlr: { ...ctrlr, pciAddr: pciAddressOfLink(path) ?? path, devState, ledState } };
}

/** A faulty device that has been exchanged keeps its path, where the SSD is now that of its successor. */
export function describeDevices(devices: readonly SmdDevice[], statuses: readonly SsdStatus[]): SmdDevice[] {
  const isPresent = ({ ctrlr }: SmdDevice): boolean => ctrlr?.devState === NvmeDevState.NEW || ctrlr?.devState === NvmeDevState.NORMAL;
  const taken = new Set(devices.filter(isPresent).map(({ ctrlr }) => ctrlr?.pciAddr));
  return devices.map((device) => describeDevice(device, !isPresent(device) && taken.has(device.ctrlr?.pciAddr) ? [] : statuses));
}

/** The SSD under the metadata tier, of which the engine knows nothing. It is listed with the UUID of the engine. */
export function metadataDevices({ uuid, rank, config }: EngineInstance, statuses: readonly SsdStatus[]): SmdDevice[] {
  return statuses
    .filter(({ ssd }) => ssd.path === undefined)
    .map((status) =>
      SmdDevice.fromPartial({
        uuid: uuid ?? '',
        rank: rank ?? RANK_NONE,
        tgtIds: [...Array(config.targets).keys()],
        roleBits: DeviceRole.META | DeviceRole.WAL,
        ctrlr: { ...statusToWire(status), devState: NvmeDevState.NORMAL },
        ctrlrNamespaceId: status.ssd.controller.namespaces[0]?.id ?? 1,
      }),
    );
}
