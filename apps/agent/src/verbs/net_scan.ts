import { hostname } from 'node:os';

import { isProviderUsable } from '@daos/cart/internal';
import { PROVIDERS } from '@daos/common/internal';
import { formatBanner, formatFabric } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { isLoopback, scanFabric } from '../fabric.js';
import { loadSession, textOption } from '../session.js';

/** `daos_agent net-scan`: interfaces that clients can use, by NUMA node. */
export async function netScan(context: VerbContext): Promise<VerbResult> {
  const { config } = await loadSession(context);
  const wanted = textOption(context, 'provider') ?? 'all';
  const providers = PROVIDERS.filter((provider) => wanted === 'all' || provider === wanted);
  const devices = scanFabric(config).filter((device) => !isLoopback(device));
  const nodes = [...new Set(devices.map((device) => device.numaNode))].sort((a, b) => a - b);
  const interfaces = providers.flatMap((Provider) =>
    devices
      .filter(({ iface }) => isProviderUsable(Provider, iface))
      .map(({ iface, numaNode }) => ({ Provider, Device: iface, NumaNode: numaNode })),
  );
  const found = nodes.flatMap((numaNode) =>
    providers.flatMap((provider) => {
      const usable = interfaces.filter(({ Provider, NumaNode }) => Provider === provider && NumaNode === numaNode);
      return usable.length === 0 ? [] : [{ numa_node: numaNode, provider, interfaces: usable.map(({ Device }) => Device) }];
    }),
  );
  if (interfaces.length > 0) context.io.print(`${formatBanner('localhost')}\n${formatFabric(interfaces)}`);
  return { json: { host: hostname(), fabric: found } };
}
