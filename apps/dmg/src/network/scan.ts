import { HostList, formatBanner, formatFabric, hostFabric, networkScan } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';

import { hostsOption, unwrapSetup, withControl } from '../session.js';
import { groupHosts, hostErrorsText, hostsText } from '../storage/host_groups.js';
import { counted } from '../system/selection.js';

/** `dmg network scan`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { provider } = context.options;
  const scanned = await withControl(context, (client) =>
    networkScan(client, { hosts: hostsOption(context), provider: typeof provider === 'string' ? provider : undefined }),
  ).catch(unwrapSetup);
  const { errors } = scanned;
  const groups = groupHosts(scanned, hostFabric);
  // DAOS tells failures of hosts on stdout here.
  if (!errors.isEmpty) context.io.print(hostErrorsText(errors));
  for (const { hosts, value } of groups) context.io.print(`${formatBanner(hostsText(hosts))}\n${formatFabric(value.Interfaces)}`);
  const fabrics = groups.map(
    ({ hash, hosts, value }) => [hash, { HostFabric: value, HostSet: HostList.of(hosts).uniq().toString() }] as const,
  );
  const json = { host_errors: errors.toJson(), HostFabrics: fabrics.length === 0 ? null : Object.fromEntries(fabrics) };
  // In JSON their failures are part of the answer, as in DAOS.
  if (!errors.isEmpty && !context.json) throw new VerbFailure(new Error(`${counted(errors.hostCount, 'host')} had errors`), json);
  return { json };
}
