import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';

import { isProviderUsable } from '@daos/cart/internal';
import { DaosError } from '@daos/common';
import { PROVIDERS } from '@daos/common/internal';
import { usableCpus } from '@daos/gurt';
import type { FabricInterface, NetworkScanReq, NetworkScanResp } from '@daos/proto/ctl/network';

const ALL_PROVIDERS = 'all';
/** ARP hardware types. */
const NET_CLASS_ETHERNET = 1;
const NET_CLASS_LOOPBACK = 772;

/** Interfaces of this host that have an IPv4 address. Loopback is left out where there is any other, as clients elsewhere cannot use it. */
export function networkScan({ provider, excludeinterfaces }: NetworkScanReq): NetworkScanResp {
  const wanted = provider === '' || provider === ALL_PROVIDERS ? PROVIDERS : [provider.replace(/;ofi_rxm$/, '')];
  if (wanted.some((name) => !PROVIDERS.includes(name))) {
    throw new DaosError('HG', `provider "${provider}" is not supported: use ${PROVIDERS.join(' or ')}`);
  }
  const excluded = new Set(excludeinterfaces.split(',').map((name) => name.trim()));
  const devices = Object.entries(networkInterfaces())
    .filter(([name, addresses]) => !excluded.has(name) && addresses?.some(({ family }) => family === 'IPv4'))
    .map(([device]) => ({ device, netdevclass: hardwareType(device), numanode: numaNode(device) }));
  const others = devices.filter(({ netdevclass }) => netdevclass !== NET_CLASS_LOOPBACK);
  const interfaces: FabricInterface[] = wanted.flatMap((name, priority) =>
    (others.length > 0 ? others : devices)
      .filter(({ device }) => isProviderUsable(name, device))
      .map((device) => ({ ...device, provider: name, priority })),
  );
  const numacount = numaNodeCount();
  return { interfaces, numacount, corespernuma: Math.floor(usableCpus() / numacount) };
}

export function hardwareType(device: string): number {
  return numberOf(`/sys/class/net/${device}/type`) ?? NET_CLASS_ETHERNET;
}

/** The kernel says -1 where there is only one. */
function numaNode(device: string): number {
  return Math.max(0, numberOf(`/sys/class/net/${device}/device/numa_node`) ?? 0);
}

function numaNodeCount(): number {
  try {
    // "0", "0-1"
    const online = readFileSync('/sys/devices/system/node/online', 'utf8').trim();
    return Number(online.split(/[-,]/).at(-1)) + 1;
  } catch {
    return 1;
  }
}

function numberOf(path: string): number | undefined {
  try {
    return Number(readFileSync(path, 'utf8').trim());
  } catch {
    return undefined;
  }
}
