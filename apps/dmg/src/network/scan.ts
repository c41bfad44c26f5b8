import { HostList, formatBanner, formatTable, indentText, networkScan } from '@daos/control';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import type { FabricInterface, NetworkScanResp } from '@daos/proto/ctl/network';

import { hostsOption, unwrapSetup, withControl } from '../session.js';
import { groupHosts, hostErrorsText, hostsText } from '../storage/host_groups.js';
import { counted } from '../system/selection.js';

const NUMA_INDENT = 4;
const TABLE_INDENT = 8;

/** `dmg network scan`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { provider } = context.options;
  const scanned = await withControl(context, (client) =>
    networkScan(client, { hosts: hostsOption(context), provider: typeof provider === 'string' ? provider : undefined }),
  ).catch(unwrapSetup);
  const { errors } = scanned;
  const groups = groupHosts(scanned, fabricJson);
  // DAOS tells failures of hosts on stdout here.
  if (!errors.isEmpty) context.io.print(hostErrorsText(errors));
  for (const { hosts, value } of groups) context.io.print(`${formatBanner(hostsText(hosts))}\n${fabricText(value.Interfaces)}`);
  const fabrics = groups.map(
    ({ hash, hosts, value }) => [hash, { HostFabric: value, HostSet: HostList.of(hosts).uniq().toString() }] as const,
  );
  const json = { host_errors: errors.toJson(), HostFabrics: fabrics.length === 0 ? null : Object.fromEntries(fabrics) };
  // In JSON their failures are part of the answer, as in DAOS.
  if (!errors.isEmpty && !context.json) throw new VerbFailure(new Error(`${counted(errors.hostCount, 'host')} had errors`), json);
  return { json };
}

interface Interface {
  readonly Provider: string;
  readonly Device: string;
  readonly NumaNode: number;
}

function fabricJson(response: NetworkScanResp): { readonly Interfaces: readonly Interface[] } {
  const Interfaces = response.interfaces.map((found: FabricInterface) => ({
    Provider: found.provider,
    Device: found.device,
    NumaNode: found.numanode,
    Priority: found.priority,
    NetDevClass: found.netdevclass,
  }));
  const Providers = [...new Set(Interfaces.map((found) => found.Provider))];
  return { Interfaces, ...{ Providers, NumaCount: response.numacount, CoresPerNuma: response.corespernuma } };
}

function fabricText(interfaces: readonly Interface[]): string {
  if (interfaces.length === 0) return indentText('No interfaces found\n', NUMA_INDENT);
  const nodes = [...new Set(interfaces.map(({ NumaNode }) => NumaNode))].sort((a, b) => a - b);
  const tables = nodes.map((node) => {
    const here = interfaces.filter(({ NumaNode }) => NumaNode === node);
    const providers = [...new Set(here.map(({ Provider }) => Provider))];
    const rows = providers.map((provider) => ({
      Provider: provider,
      Interfaces: here
        .filter(({ Provider }) => Provider === provider)
        .map(({ Device }) => Device)
        .join(', '),
    }));
    const banner = indentText(formatBanner(`NUMA Socket ${node}`), NUMA_INDENT);
    return `${banner}\n${indentText(formatTable(['Provider', 'Interfaces'], rows), TABLE_INDENT)}`;
  });
  return tables.join('\n');
}
