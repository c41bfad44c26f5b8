import { isUuid } from '@daos/common';
import { MgmtMethod } from '@daos/drpc';
import { errorMessage } from '@daos/gurt';
import {
  BioHealthReq,
  BioHealthResp,
  DevManageResp,
  DevReplaceReq,
  LedManageReq,
  NvmeDevState,
  SetFaultyReq,
  SmdDevReq,
  SmdDevResp,
  SmdPoolReq,
  SmdPoolResp,
  type SmdDevice,
  type SmdManageReq,
  type SmdManageResp,
  type SmdManageResp_Result,
  type SmdQueryReq,
  type SmdQueryResp,
  type SmdQueryResp_RankResp,
} from '@daos/proto/ctl/smd';

import type { ServerContext } from '../context.js';
import { RasId, RasSeverity, RasType, rasEvent } from '../events/ras_event.js';
import type { EngineClient } from '../harness/engine_client.js';
import type { EngineInstance } from '../harness/instance.js';
import { describeDevice, describeDevices, metadataDevices } from '../ssd/devices.js';
import type { SsdStatus } from '../ssd/status.js';
import { RANK_NONE } from '../system/member.js';

/** A replacement creates shards and calls the service of each pool. dmg waits for five minutes. */
const REPLACE_TIMEOUT_MS = 280_000;

interface RunningEngine {
  readonly rank: number;
  readonly client: EngineClient;
  readonly instance: EngineInstance;
}

/** Devices and pools of this host's running engines, as the request chooses them. */
export async function smdQuery(context: ServerContext, request: SmdQueryReq): Promise<SmdQueryResp> {
  const engines = runningEngines(context).filter(({ rank }) => request.rank === RANK_NONE || request.rank === rank);
  const ranks = await Promise.all(engines.map((engine) => queryOne(context, engine, request)));
  if (request.uuid !== '' && !request.omitDevices && ranks.filter(({ devices }) => devices.length > 0).length > 1) {
    throw new Error(`device ${request.uuid} is on several ranks: specify one`);
  }
  return { status: 0, ranks };
}

function runningEngines({ harness }: ServerContext): RunningEngine[] {
  harness.requireStarted();
  return harness.instances.flatMap((instance) => {
    const { rank, state } = instance;
    return state === 'Ready' && rank !== undefined ? [{ rank, client: instance.requireClient(), instance }] : [];
  });
}

async function queryOne({ ssds }: ServerContext, engine: RunningEngine, request: SmdQueryReq): Promise<SmdQueryResp_RankResp> {
  const isWanted = ({ uuid }: { uuid: string }): boolean => request.uuid === '' || request.uuid.toLowerCase() === uuid;
  const { rank, client, instance } = engine;
  const { pools } = request.omitPools ? { pools: [] } : await client.call(MgmtMethod.SMD_LIST_POOLS, SmdPoolReq, {}, SmdPoolResp);
  if (request.omitDevices) return { rank, devices: [], pools: pools.filter(isWanted) };
  const listed = await listDevices(client);
  const counted = request.includeBioHealth ? await Promise.all(listed.map((device) => withHealth(client, device))) : listed;
  const statuses = request.includeBioHealth ? await ssds.read(instance) : withoutHealth(engine);
  const devices = [...describeDevices(counted, statuses), ...metadataDevices(instance, statuses)].filter(isWanted);
  return { rank, devices, pools: pools.filter(isWanted) };
}

/** The data devices as the engine knows them: the address of each is its path. */
export async function listDevices(client: EngineClient): Promise<SmdDevice[]> {
  return (await client.call(MgmtMethod.SMD_LIST_DEVS, SmdDevReq, {}, SmdDevResp)).devices;
}

function withoutHealth({ instance }: RunningEngine): SsdStatus[] {
  return instance.storage.ssds().map((ssd) => ({ ssd }));
}

/** A device that is not in use yet has no history. */
async function withHealth(client: EngineClient, device: SmdDevice): Promise<SmdDevice> {
  if (!device.ctrlr || device.ctrlr.devState === NvmeDevState.NEW) return device;
  const healthStats = await client.call(MgmtMethod.BIO_HEALTH_QUERY, BioHealthReq, { devUuid: device.uuid }, BioHealthResp);
  return { ...device, ctrlr: { ...device.ctrlr, healthStats } };
}

interface FoundDevice extends RunningEngine {
  readonly device: SmdDevice;
}

/** Switches lights, sets a device faulty or replaces it, on the engine that has it. */
export async function smdManage(context: ServerContext, { op }: SmdManageReq): Promise<SmdManageResp> {
  if (!op) throw new Error('no device operation specified');
  switch (op.$case) {
    case 'led': {
      const found = await findDevices(context, op.value.ids);
      return answer(found, ({ client, device }) =>
        client.call(MgmtMethod.LED_MANAGE, LedManageReq, { ...op.value, ids: device.uuid }, DevManageResp),
      );
    }
    case 'faulty':
      return setFaulty(context, op.value);
    case 'replace':
      return answer(await findDevices(context, op.value.oldDevUuid), ({ client }) =>
        client.call(MgmtMethod.DEV_REPLACE, DevReplaceReq, op.value, DevManageResp, { timeoutMs: REPLACE_TIMEOUT_MS }),
      );
  }
}

async function setFaulty(context: ServerContext, request: SetFaultyReq): Promise<SmdManageResp> {
  const found = await findDevices(context, request.uuid);
  return answer(found, async ({ client, rank }) => {
    const report = (severity: number, text: string): void => {
      const fields = { rank, hwId: request.uuid, ctlOp: 'set faulty' };
      context.events.publish(rasEvent(RasId.DEVICE_SET_FAULTY, RasType.INFO, severity, text, fields));
    };
    try {
      const response = await client.call(MgmtMethod.DEV_SET_FAULTY, SetFaultyReq, request, DevManageResp);
      report(RasSeverity.NOTICE, `device ${request.uuid} was set faulty by an administrator`);
      return response;
    } catch (error) {
      report(RasSeverity.ERROR, `device ${request.uuid} could not be set faulty: ${errorMessage(error)}`);
      throw error;
    }
  });
}

/** One operation after the other; the first failure is that of the call. */
async function answer(found: readonly FoundDevice[], run: (found: FoundDevice) => Promise<DevManageResp>): Promise<SmdManageResp> {
  const ranks = new Map<number, SmdManageResp_Result[]>();
  for (const each of found) {
    const { status, device } = await run(each);
    ranks.set(each.rank, [...(ranks.get(each.rank) ?? []), { status, device: device && describeDevice(device, withoutHealth(each)) }]);
  }
  return { ranks: [...ranks].map(([rank, results]) => ({ rank, results })) };
}

/** Devices by UUID or address (a path, for files), separated by commas; all when none is named. Each has to be there. */
async function findDevices(context: ServerContext, ids: string): Promise<FoundDevice[]> {
  const engines = runningEngines(context);
  const devicesOf = async (engine: RunningEngine): Promise<FoundDevice[]> => {
    const devices = describeDevices(await listDevices(engine.client), withoutHealth(engine));
    return devices.map((device) => ({ ...engine, device }));
  };
  const all = (await Promise.all(engines.map(devicesOf))).flat();
  const wanted = ids
    .split(',')
    .map((id) => id.trim().toLowerCase())
    .filter((id) => id !== '');
  const fail = (why: string): never => {
    throw new Error(`mapping device identifiers to engine: ${why}`);
  };
  for (const id of wanted) {
    if (!isUuid(id) && !id.startsWith('/') && !/^[\da-f]{4}:[\da-f]{2}:[\da-f]{2}\.[\da-f]$/.test(id)) {
      fail(`req id entry ${JSON.stringify(id)} is neither a valid device pci address or uuid`);
    }
  }
  const named =
    (id: string) =>
    ({ device }: FoundDevice): boolean =>
      device.uuid === id || device.ctrlr?.pciAddr.toLowerCase() === id;
  const missing = wanted.filter((id) => !all.some(named(id)));
  for (const engine of engines) {
    const { rank, instance } = engine;
    if (metadataDevices(instance, withoutHealth(engine)).some((device) => missing.some((id) => named(id)({ ...engine, device })))) {
      fail(`the device holds the metadata of rank ${rank}; to take it out of service, run: dmg system replace --rank=${rank} --with=NEW`);
    }
  }
  if (missing.length > 0) fail(`ids requested but not found: [${missing.join(' ')}]`);
  return wanted.length === 0 ? all : all.filter((found) => wanted.some((id) => named(id)(found)));
}
