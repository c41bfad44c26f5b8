import {
  HostList,
  deviceLed,
  deviceReplace,
  deviceSetFaulty,
  formatBanner,
  indentText,
  type HostResults,
  type LedOrder,
} from '@daos/control';
import { VerbFailure, requireConsent, type VerbContext, type VerbResult } from '@daos/control/cli';
import { LedState, type SmdManageResp } from '@daos/proto/ctl/smd';

import { hostsOption, unwrapSetup, withControl } from '../session.js';
import { counted } from '../system/selection.js';
import { deviceJson, deviceUuid, smdMap } from './devices.js';
import { failOnHostErrors, groupHosts, hostsText } from './host_groups.js';

/** `dmg storage set nvme-faulty`. */
export async function runSetFaulty(context: VerbContext): Promise<VerbResult> {
  context.io.notice('This command will permanently mark the device as unusable!');
  const uuid = deviceUuid(context.options.uuid, 'device UUID to set-faulty');
  const hosts = oneHost(context);
  if (context.options.force !== true) await requireConsent(context.signal);
  return told(context, 'set-faulty', await withControl(context, (client) => deviceSetFaulty(client, uuid, { hosts })).catch(unwrapSetup));
}

/** `dmg storage replace nvme`. */
export async function runReplace(context: VerbContext): Promise<VerbResult> {
  const oldUuid = deviceUuid(context.options.oldUuid, 'old device UUID for replacement');
  const newUuid = deviceUuid(context.options.newUuid, 'new device UUID for replacement');
  const hosts = oneHost(context);
  if (oldUuid === newUuid) context.io.notice('Attempting to reuse a previously set FAULTY device!');
  return told(
    context,
    'dev-replace',
    await withControl(context, (client) => deviceReplace(client, oldUuid, newUuid, { hosts })).catch(unwrapSetup),
  );
}

function oneHost(context: VerbContext): string[] {
  const names = HostList.parse(String(context.options.host)).names();
  if (names.length !== 1) throw new Error(`command expects a single host, not ${names.length}`);
  return names;
}

/** One line for each host: these verbs change something on one device of one of them. */
function told(context: VerbContext, operation: string, results: HostResults<SmdManageResp>): VerbResult {
  const { answers, errors } = results;
  for (const { text, hosts } of errors.entries()) context.io.error(`${operation} operation failed on ${hosts}: ${text}`);
  const json = { host_errors: errors.toJson(), host_storage_map: smdMap(groupHosts(results, smdInfo)) };
  if (!errors.isEmpty) throw new VerbFailure(new Error(`${counted(errors.hostCount, 'host')} had errors`), json);
  const hosts = HostList.of(answers.map(({ host }) => host)).uniq();
  context.io.print(`${operation} operation performed successfully on the following host: ${hosts}\n`);
  return { json };
}

function smdInfo({ ranks }: SmdManageResp): object {
  const devices = ranks.flatMap(({ results }) => results.flatMap(({ device }) => (device ? [deviceJson(device)] : [])));
  return { devices: devices.length === 0 ? null : devices, pools: {} };
}

/** `dmg storage led check`. */
export async function runLedCheck(context: VerbContext): Promise<VerbResult> {
  return led(context, { action: 'check' });
}

/** `dmg storage led identify`. */
export async function runLedIdentify(context: VerbContext): Promise<VerbResult> {
  const { timeout, reset } = context.options;
  if (reset === true && timeout !== undefined) throw new Error('--timeout option can not be set at the same time as --reset option');
  return led(
    context,
    reset === true ? { action: 'reset' } : { action: 'identify', minutes: typeof timeout === 'number' ? timeout : IDENTIFY_MINUTES },
  );
}

const IDENTIFY_MINUTES = 2;

async function led(context: VerbContext, order: LedOrder): Promise<VerbResult> {
  const ids = context.args[0] ?? '';
  const results = await withControl(context, (client) => deviceLed(client, ids, order, { hosts: hostsOption(context) })).catch(unwrapSetup);
  const groups = groupHosts(results, ({ ranks }) =>
    ranks
      .flatMap(({ results: of }) => of)
      .map(({ device }) => ({
        uuid: device?.uuid ?? '',
        tr_addr: device?.ctrlr?.pciAddr ?? '',
        nsid: device?.ctrlrNamespaceId ?? 0,
        led_state: LedState[device?.ctrlr?.ledState ?? LedState.NA],
      })),
  );
  for (const { hosts, value } of groups) {
    const lines = value.map(
      ({ tr_addr, nsid, uuid, led_state }) => `TrAddr:${tr_addr}${nsid === 0 ? '' : ` NSID:${nsid}`} [UUID:${uuid}] LED:${led_state}\n`,
    );
    const text = lines.length === 0 ? 'No devices found\n' : `Devices\n${indentText(lines.join(''))}`;
    context.io.print(formatBanner(hostsText(hosts)) + indentText(text));
  }
  if (order.action !== 'check' && groups.some(({ value }) => value.some(({ led_state }) => led_state === 'NA'))) {
    context.io.notice('led identify has no effect on a device with LED:NA: find its disk by the path in TrAddr');
  }
  const json = { host_errors: results.errors.toJson(), host_storage_map: smdMap(groupHosts(results, smdInfo)) };
  failOnHostErrors(context, results.errors, json);
  return { json };
}
