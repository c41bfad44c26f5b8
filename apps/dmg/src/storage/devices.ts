import { HostList, formatBanner, indentText, quoteText, smdQuery, type HostResults } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { LedState, NvmeDevState, type SmdDevice, type SmdQueryResp } from '@daos/proto/ctl/smd';
import { StorageScanResp } from '@daos/proto/ctl/storage';

import { hostsOption, unwrapSetup, withControl } from '../session.js';
import { healthText } from './health.js';
import { failOnHostErrors, groupHosts, hostsText, type HostGroup } from './host_groups.js';
import { controllerJson, scannedStorage, smdDeviceJson } from './host_storage.js';
import { roleNames } from './roles.js';

/** `dmg storage query list-devices`. */
export async function runDevices(context: VerbContext): Promise<VerbResult> {
  const health = context.options.health === true;
  const results = await query(context, 'devices', health);
  const isShown = ({ ctrlr }: SmdDevice): boolean => context.options.showEvicted !== true || ctrlr?.devState === NvmeDevState.EVICTED;
  return show(context, results, (response) => {
    const devices = devicesOf(response).filter(isShown);
    const text =
      devices.length === 0 ? 'No devices found\n' : `Devices\n${indentText(devices.map((device) => deviceText(device, health)).join(''))}`;
    return { text, smd: { devices: devices.length === 0 ? null : devices.map(deviceJson), pools: {} } };
  });
}

/** `dmg storage query list-pools`. */
export async function runPools(context: VerbContext): Promise<VerbResult> {
  const results = await query(context, 'pools', false);
  return show(context, results, (response) => {
    const pools = new Map<string, object[]>();
    const lines = new Map<string, string>();
    for (const { rank, pools: found } of response.ranks) {
      for (const { uuid, tgtIds, blobs } of found) {
        const blobText = context.options.verbose === true ? ` Blobs:[${blobs.join(' ')}]` : '';
        lines.set(uuid, `${lines.get(uuid) ?? ''}  Rank:${rank} Targets:[${tgtIds.join(' ')}]${blobText}\n`);
        pools.set(uuid, [...(pools.get(uuid) ?? []), { uuid, rank, tgt_ids: tgtIds, blobs: blobs.length === 0 ? null : blobs }]);
      }
    }
    const text = [...lines].map(([uuid, ranks]) => `UUID:${uuid}\n${ranks}\n`).join('');
    return {
      text: text === '' ? 'No pools with NVMe found\n' : `Pools\n${indentText(text)}`,
      smd: { devices: null, pools: Object.fromEntries(pools) },
    };
  });
}

async function query(context: VerbContext, about: 'devices' | 'pools', health: boolean): Promise<HostResults<SmdQueryResp>> {
  const { rank, uuid } = context.options;
  const options = {
    hosts: hostsOption(context),
    about,
    health,
    rank: typeof rank === 'number' ? rank : undefined,
    uuid: typeof uuid === 'string' ? uuid : undefined,
  };
  return withControl(context, (client) => smdQuery(client, options)).catch(unwrapSetup);
}

interface Shown {
  readonly text: string;
  readonly smd: object;
}

function show(context: VerbContext, results: HostResults<SmdQueryResp>, project: (response: SmdQueryResp) => Shown): VerbResult {
  const groups = groupHosts(results, project);
  context.io.print(groups.map(({ hosts, value }) => formatBanner(hostsText(hosts)) + indentText(value.text)).join(''));
  const json = {
    host_errors: results.errors.toJson(),
    host_storage_map: smdMap(groups.map(({ value, ...group }) => ({ ...group, value: value.smd }))),
  };
  failOnHostErrors(context, results.errors, json);
  return { json };
}

/** What DAOS's tools tell in JSON of devices: a map of hosts that are alike, `null` when no host has answered. */
export function smdMap(groups: readonly HostGroup<unknown>[]): object | null {
  if (groups.length === 0) return null;
  const empty = scannedStorage(StorageScanResp.fromPartial({}));
  return Object.fromEntries(
    groups.map(({ hash, hosts, value }) => [hash, { storage: { ...empty, smd_info: value }, hosts: HostList.of(hosts).uniq().toString() }]),
  );
}

function devicesOf(response: SmdQueryResp): SmdDevice[] {
  return response.ranks.flatMap(({ devices }) => devices);
}

function deviceText(device: SmdDevice, withHealth: boolean): string {
  const { uuid, ctrlr, roleBits, tgtIds, rank, ctrlrNamespaceId } = device;
  const state = NvmeDevState[ctrlr?.devState ?? NvmeDevState.UNKNOWN];
  const led = LedState[ctrlr?.ledState ?? LedState.NA];
  const roles = roleBits === 0 ? 'NA' : roleNames(roleBits);
  const lines =
    `UUID:${uuid} [TrAddr:${ctrlr?.pciAddr ?? ''} NSID:${ctrlrNamespaceId}]\n` +
    `  Roles:${roles} Targets:[${tgtIds.join(' ')}] Rank:${rank} State:${state} LED:${led}\n` +
    (device.problem ? `  Problem: ${device.problem}\n` : '');
  return withHealth ? `${lines}${indentText(healthText(ctrlr))}\n` : lines;
}

export function deviceJson(device: SmdDevice): object {
  return {
    ...smdDeviceJson(device),
    ctrlr: device.ctrlr ? controllerJson(device.ctrlr) : null,
    ctrlr_namespace_id: device.ctrlrNamespaceId,
    ...(device.problem && { problem: device.problem }),
  };
}

/** The UUID in an option. Throws in DAOS's words when it is none. */
export function deviceUuid(text: unknown, what: string): string {
  const uuid = String(text);
  if (/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(uuid)) return uuid.toLowerCase();
  throw new Error(`packing proto manage request: bad ${what}: invalid UUID ${quoteText(uuid)}: invalid UUID length: ${uuid.length}`);
}
