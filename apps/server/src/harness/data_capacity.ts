import { CLUSTER_BYTES } from '@daos/bio/internal';
import { MgmtMethod } from '@daos/drpc';
import { NvmeDevState, SmdDevReq, SmdDevResp } from '@daos/proto/ctl/smd';

import { faultDataPlaneNotStarted } from '../faults.js';
import { START_WAIT_MS } from './harness.js';
import type { EngineInstance } from './instance.js';
import { folderCapacity, type TierCapacity } from './storage.js';

/** A blob takes a block for its superblock, and whole clusters. */
const BLOB_OVERHEAD_BYTES = BigInt(2 * CLUSTER_BYTES);

export interface DeviceCapacity {
  readonly uuid: string;
  readonly path: string;
  readonly targets: readonly number[];
  readonly totalBytes: bigint;
  readonly freeBytes: bigint;
}

/** A rank joins the system before its engine can list its devices. Fault 611 if that is still starting after a while. */
export async function untilDevicesAreKnown(instance: EngineInstance): Promise<void> {
  if (instance.state !== 'Starting' || !instance.config.data || instance.storage.dataFolders.length === 1) return;
  if (!(await instance.waitState(['Ready', 'Stopped', 'AwaitFormat'], START_WAIT_MS))) throw faultDataPlaneNotStarted();
}

/** The working data devices that have targets, or else the faulty ones without space. Unless the tier is one directory, only a running engine knows them. */
export async function deviceCapacities(instance: EngineInstance): Promise<DeviceCapacity[]> {
  const { data, targets } = instance.config;
  const [path, ...others] = instance.storage.dataFolders;
  const listed =
    data && instance.state === 'Ready'
      ? await instance.requireClient().call(MgmtMethod.SMD_LIST_DEVS, SmdDevReq, {}, SmdDevResp)
      : undefined;
  const used = listed?.devices.filter(({ tgtIds }) => tgtIds.length > 0) ?? [];
  const working = used.filter(({ ctrlr }) => ctrlr?.devState !== NvmeDevState.EVICTED && ctrlr?.devState !== NvmeDevState.UNPLUGGED);
  if (used.length > 0 && working.length === 0) {
    return used.map(({ uuid, ctrlr, tgtIds }) => ({ uuid, path: ctrlr?.pciAddr ?? '', targets: tgtIds, totalBytes: 0n, freeBytes: 0n }));
  }
  if (data && path !== undefined && others.length === 0) {
    return [{ uuid: instance.uuid ?? '', path, targets: [...Array(targets).keys()], ...(await folderCapacity(path, data.sizeBytes)) }];
  }
  if (!data) return [];
  const isRaw = data.storageClass === 'kdev';
  return working
    .filter(({ totalBytes }) => totalBytes > 0n)
    .map(({ uuid, ctrlr, tgtIds, totalBytes, availBytes }) => ({
      uuid,
      path: ctrlr?.pciAddr ?? '',
      targets: tgtIds,
      totalBytes: isRaw ? totalBytes : least([totalBytes, data.sizeBytes]),
      freeBytes: availBytes - (isRaw ? BigInt(tgtIds.length) * BLOB_OVERHEAD_BYTES : 0n),
    }));
}

/** A pool has the same size on every target, so the device with the least space per target decides. */
export function dataCapacity(devices: readonly DeviceCapacity[], targetCount: number): TierCapacity {
  const forAll = (key: 'totalBytes' | 'freeBytes'): bigint =>
    least(devices.map((device) => (device[key] * BigInt(targetCount)) / BigInt(device.targets.length)));
  return { totalBytes: forAll('totalBytes'), freeBytes: forAll('freeBytes'), reserveBytes: 0n };
}

function least(values: readonly bigint[]): bigint {
  return values.reduce((a, b) => (a < b ? a : b), values[0] ?? 0n);
}
