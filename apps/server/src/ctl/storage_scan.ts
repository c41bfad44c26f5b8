import { readFileSync } from 'node:fs';

import { ResponseStatus } from '@daos/proto/ctl/common';
import { NvmeController, NvmeDevState, SmdDevice } from '@daos/proto/ctl/smd';
import { StorageScanResp, SysMemInfo, type StorageScanReq } from '@daos/proto/ctl/storage';
import { ScmNamespace } from '@daos/proto/ctl/storage_scm';

import type { ServerContext } from '../context.js';
import { deviceCapacities, untilDevicesAreKnown } from '../harness/data_capacity.js';
import type { EngineInstance } from '../harness/instance.js';
import { pciAddressOfLink } from '../harness/ssd.js';
import { freeDevices } from '../host/free_devices.js';
import { statusToWire, type SsdStatus } from '../ssd/status.js';
import { localUsage } from '../system/capacity.js';
import { RANK_NONE } from '../system/member.js';

/** The storage of this host's engines, with sizes and, when asked for, usage and health. Before a format, also the devices that are free. */
export async function storageScan(context: ServerContext, request: StorageScanReq): Promise<StorageScanResp> {
  const namespaces: ScmNamespace[] = [];
  const ctrlrs: NvmeController[] = [];
  if (request.nvme?.Meta) await Promise.all(context.harness.instances.map(untilDevicesAreKnown));
  for (const instance of request.scm || request.nvme ? context.harness.instances : []) {
    const isFormatted = instance.storage.formatNeed() === 'none';
    if (request.scm && isFormatted) namespaces.push(await scmNamespace(context, instance, request.scm.usage));
    if (!request.nvme) continue;
    const statuses = request.nvme.Health ? await context.ssds.read(instance) : instance.storage.ssds().map((ssd) => ({ ssd }));
    const devState = isFormatted ? NvmeDevState.NORMAL : NvmeDevState.NEW;
    const data = instance.config.data ? await controllers(context, instance, request.nvme.Meta && isFormatted, statuses) : [];
    const metadata = statuses.filter(({ ssd }) => ssd.path === undefined).map((status) => statusToWire(status));
    ctrlrs.push(...[...data, ...metadata.filter((one) => !isAmong(data, one))].map((ctrlr) => ({ ...ctrlr, devState })));
  }
  if (request.nvme && !request.nvme.Meta && context.harness.instances.every(({ storage }) => storage.formatNeed() !== 'none')) {
    const free = freeDevices();
    ctrlrs.push(...free.ssds.filter((one) => !isAmong(ctrlrs, one)));
    namespaces.push(...free.namespaces);
  }
  const state = { status: ResponseStatus.CTL_SUCCESS, error: '', info: '' };
  return StorageScanResp.fromPartial({
    scm: request.scm && { modules: [], namespaces, state },
    nvme: request.nvme && { ctrlrs, state },
    sysMemInfo: memoryInfo(),
    freeDevices: request.freeDevices ? freeDevices() : undefined,
    engineFailures: context.harness.instances.flatMap(({ failure }) => failure ?? []),
  });
}

function isAmong(ctrlrs: readonly NvmeController[], { pciAddr }: NvmeController): boolean {
  return ctrlrs.some((other) => other.pciAddr === pciAddr);
}

async function scmNamespace(context: ServerContext, instance: EngineInstance, withUsage: boolean): Promise<ScmNamespace> {
  const usage = await localUsage(instance, context.ms.localDb?.state.pools ?? [], context.config.isSingleFileSystem);
  const { mount } = instance.storage;
  return ScmNamespace.fromPartial({
    uuid: instance.uuid ?? '',
    blockdev: mount,
    size: usage.scm.totalBytes,
    mount: {
      path: mount,
      class: instance.config.scm.storageClass,
      rank: instance.rank ?? RANK_NONE,
      ...(withUsage
        ? {
            totalBytes: usage.scm.totalBytes,
            availBytes: usage.scm.availableBytes,
            usableBytes: usage.scm.availableBytes,
          }
        : {}),
    },
  });
}

async function controllers(
  context: ServerContext,
  instance: EngineInstance,
  withUsage: boolean,
  statuses: readonly SsdStatus[],
): Promise<NvmeController[]> {
  const { config, storage } = instance;
  const usage = withUsage
    ? (await localUsage(instance, context.ms.localDb?.state.pools ?? [], context.config.isSingleFileSystem)).data
    : undefined;
  const used = usage ? await deviceCapacities(instance) : [];
  const targetCount = BigInt(used.flatMap(({ targets }) => targets).length);
  const controller = async (path: string): Promise<NvmeController> => {
    const status = statuses.find(({ ssd }) => ssd.path === path);
    const address = pciAddressOfLink(path);
    // An SSD has no link until it is handed over.
    const ssdBytes = address === undefined ? undefined : status?.ssd.controller.namespaces[0]?.sizeBytes;
    const size =
      ssdBytes ?? (await storage.blockDevices.find((device) => device.path === path)?.sizeBytes()) ?? config.data?.sizeBytes ?? 0n;
    const smdDevices = used
      .filter((device) => device.path === path)
      .map(({ uuid, targets }) => {
        // tools add up the devices of a rank
        const share = (bytes = 0n): bigint => (bytes * BigInt(targets.length)) / targetCount;
        const [totalBytes, availBytes] = [share(usage?.totalBytes), share(usage?.availableBytes)];
        const rank = instance.rank ?? RANK_NONE;
        return SmdDevice.fromPartial({
          uuid,
          tgtIds: [...targets],
          rank,
          totalBytes,
          availBytes,
          usableBytes: availBytes,
          ctrlrNamespaceId: 1,
        });
      });
    // A path is no PCI address, and DAOS's tools refuse anything else in its place.
    const standIn = address === undefined ? { model: config.data?.storageClass ?? '', serial: path } : { pciAddr: address };
    return NvmeController.fromPartial({
      ...(status ? statusToWire(status) : standIn),
      namespaces: [{ id: 1, size }],
      smdDevices,
    });
  };
  return Promise.all([...new Set([...storage.dataPaths, ...used.map(({ path }) => path)])].map(controller));
}

/** Memory and huge pages of this host, from the kernel. */
function memoryInfo(): SysMemInfo {
  const values = new Map<string, bigint>();
  for (const line of readFileSync('/proc/meminfo', 'utf8').split('\n')) {
    const match = /^(\w+):\s+(\d+)/.exec(line);
    if (match?.[1] && match[2]) values.set(match[1], BigInt(match[2]));
  }
  const value = (name: string) => values.get(name) ?? 0n;
  return SysMemInfo.fromPartial({
    hugepagesTotal: value('HugePages_Total'),
    hugepagesFree: value('HugePages_Free'),
    hugepagesReserved: value('HugePages_Rsvd'),
    hugepagesSurplus: value('HugePages_Surp'),
    hugepageSizeKb: Number(value('Hugepagesize')),
    memTotalKb: value('MemTotal'),
    memFreeKb: value('MemFree'),
    memAvailableKb: value('MemAvailable'),
  });
}
