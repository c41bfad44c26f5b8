import { DaosError, isUuid, type Uuid } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import type { Xstream } from '@daos/engine';
import { dsDeviceLed, dsDeviceList, dsDevicePools, dsDeviceSetFaulty, dsDeviceSpace, type DeviceListing } from '@daos/pool/ds';
import {
  BioHealthReq,
  BioHealthResp,
  DevManageResp,
  DevReplaceReq,
  LedAction,
  LedManageReq,
  LedState,
  NvmeDevState,
  SetFaultyReq,
  SmdDevReq,
  SmdDevResp,
  SmdDevice,
  SmdPoolReq,
  SmdPoolResp,
} from '@daos/proto/ctl/smd';

import { mgmtDeviceReplace } from './device_replace.js';
import { drpcMethod, type DrpcMethod } from './dispatch.js';

/** dRPC methods that concern the devices of this engine, by method id. */
export function deviceMethods(xs: Xstream): ReadonlyMap<number, DrpcMethod> {
  return new Map<number, DrpcMethod>([
    [
      MgmtMethod.SMD_LIST_DEVS,
      drpcMethod('SMD_LIST_DEVS', SmdDevReq, SmdDevResp, async () => ({
        devices: (await dsDeviceList(xs)).map((device) => deviceToWire(xs, device)),
      })),
    ],
    [
      MgmtMethod.SMD_LIST_POOLS,
      // Pools keep files, which have paths and no numbers: there are no blob ids to tell.
      drpcMethod('SMD_LIST_POOLS', SmdPoolReq, SmdPoolResp, async () => ({
        pools: (await dsDevicePools(xs)).map(({ pool, targets }) => ({ uuid: pool, tgtIds: [...targets], blobs: [] })),
      })),
    ],
    [
      MgmtMethod.BIO_HEALTH_QUERY,
      drpcMethod('BIO_HEALTH_QUERY', BioHealthReq, BioHealthResp, async (request) => healthOf(await find(xs, request.devUuid))),
    ],
    [
      MgmtMethod.DEV_SET_FAULTY,
      drpcMethod('DEV_SET_FAULTY', SetFaultyReq, DevManageResp, async (request) => {
        const { uuid } = await find(xs, request.uuid);
        await dsDeviceSetFaulty(xs, uuid);
        return { device: deviceToWire(xs, await find(xs, uuid)) };
      }),
    ],
    [
      MgmtMethod.DEV_REPLACE,
      drpcMethod('DEV_REPLACE', DevReplaceReq, DevManageResp, async (request) => {
        const { uuid } = await find(xs, request.oldDevUuid);
        const replacement = request.newDevUuid.toLowerCase();
        await mgmtDeviceReplace(xs, uuid, replacement);
        return { device: deviceToWire(xs, await find(xs, replacement)) };
      }),
    ],
    [
      MgmtMethod.LED_MANAGE,
      drpcMethod('LED_MANAGE', LedManageReq, DevManageResp, async (request) => {
        const device = await find(xs, request.ids);
        const order =
          request.ledAction === LedAction.SET
            ? { identifyMinutes: request.ledDurationMins }
            : { reset: request.ledAction === LedAction.RESET };
        const led = await dsDeviceLed(xs, { device: device.uuid, ...order });
        return { device: deviceToWire(xs, { ...device, led }) };
      }),
    ],
  ]);
}

async function find(xs: Xstream, text: string): Promise<DeviceListing> {
  if (!isUuid(text)) throw new DaosError('INVAL', `"${text}" is not a valid device UUID`);
  const wanted: Uuid = text.toLowerCase();
  const device = (await dsDeviceList(xs)).find(({ uuid }) => uuid === wanted);
  if (!device) throw new DaosError('NONEXIST', `this engine has no device ${wanted}`);
  return device;
}

function deviceToWire(xs: Xstream, device: DeviceListing): SmdDevice {
  const space = dsDeviceSpace(device);
  return SmdDevice.fromPartial({
    uuid: device.uuid,
    tgtIds: [...device.targets],
    totalBytes: space.totalBytes,
    availBytes: space.availableBytes,
    rank: xs.engine.rank,
    roleBits: device.roles,
    ctrlr: {
      model: xs.engine.dataTier?.storageClass ?? 'file',
      pciAddr: device.folder,
      devState: NvmeDevState[device.reported],
      ledState: LedState[device.led],
    },
    ctrlrNamespaceId: 1,
    problem: device.problem,
  });
}

function healthOf(device: DeviceListing): Partial<BioHealthResp> {
  const { errorCounts, uuid } = device;
  const { totalBytes, availableBytes } = dsDeviceSpace(device);
  return {
    timestamp: BigInt(Math.floor(Date.now() / 1000)),
    devUuid: uuid,
    bioReadErrs: errorCounts.read,
    bioWriteErrs: errorCounts.write,
    bioUnmapErrs: errorCounts.unmap,
    checksumErrs: errorCounts.checksum,
    totalBytes,
    availBytes: availableBytes,
  };
}
