import type { NetworkScanResp } from '@daos/proto/ctl/network';

import { formatBanner, formatTable, indentText } from '../text/text_table.js';

const NUMA_INDENT = 4;
const TABLE_INDENT = 8;

interface Interface {
  readonly Provider: string;
  readonly Device: string;
  readonly NumaNode: number;
}

/** The network interfaces of a host, with the keys of DAOS's JSON output. */
export interface HostFabric {
  readonly Interfaces: readonly Interface[];
  readonly Providers: readonly string[];
  readonly NumaCount: number;
  readonly CoresPerNuma: number;
}

export function hostFabric(response: NetworkScanResp): HostFabric {
  const Interfaces = response.interfaces.map((found) => ({
    Provider: found.provider,
    Device: found.device,
    NumaNode: found.numanode,
    Priority: found.priority,
    NetDevClass: found.netdevclass,
  }));
  const Providers = [...new Set(Interfaces.map((found) => found.Provider))];
  return { Interfaces, Providers, NumaCount: response.numacount, CoresPerNuma: response.corespernuma };
}

/** The text of a network scan below the name of the host: a table of providers for each NUMA node. */
export function formatFabric(interfaces: readonly Interface[]): string {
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
