import { hostname } from 'node:os';

import { formatBanner, formatFabric } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { isLoopback, scanFabric } from '../fabric.js';
import { loadSession, textOption } from '../session.js';

/** Providers that this system's network speaks. */
const PROVIDERS = ['ofi+tcp'];

/** `daos_agent net-scan`: interfaces that clients can use, by NUMA node. */
export async function netScan(context: VerbContext): Promise<VerbResult> {
  const { config } = await loadSession(context);
  const wanted = textOption(context, 'provider') ?? 'all';
  const providers = PROVIDERS.filter((provider) => wanted === 'all' || provider === wanted);
  const devices = scanFabric(config).filter((device) => !isLoopback(device));
  const nodes = [...new Set(devices.map((device) => device.numaNode))].sort((a, b) => a - b);
  const found = nodes.flatMap((numaNode) =>
    providers.map((provider) => ({
      numa_node: numaNode,
      provider,
      interfaces: devices.filter((device) => device.numaNode === numaNode).map((device) => device.iface),
    })),
  );
  const interfaces = providers.flatMap((Provider) =>
    devices.map(({ iface, numaNode }) => ({ Provider, Device: iface, NumaNode: numaNode })),
  );
  if (interfaces.length > 0) context.io.print(`${formatBanner('localhost')}\n${formatFabric(interfaces)}`);
  return { json: { host: hostname(), fabric: found } };
}
