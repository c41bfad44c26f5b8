import { createHash } from 'node:crypto';

import { ContextError, Sysfs, formatBanner, formatBytes, formatFabric, formatTable, hostFabric } from '@daos/control';
import { generateConfig, jsonText, type VerbContext, type VerbResult } from '@daos/control/cli';
import { usableMemoryBytes } from '@daos/gurt';
import type { NetworkScanResp } from '@daos/proto/ctl/network';

import { loadServerConfig } from '../config/server_config.js';
import { networkScan } from '../ctl/network_scan.js';
import { freeDevices } from './free_devices.js';
import { nvmeControllers, whyNoNamespace } from './nvme.js';
import { pmemNamespaces } from './pmem.js';

const HOST = 'localhost';

/** `daos_server config generate`: a configuration for this host, which needs no running server. */
export function runConfigGenerate(context: VerbContext): Promise<VerbResult> {
  return generateConfig(context, 'daos_server', async () => ({
    ...scanFabric(''),
    memoryBytes: BigInt(usableMemoryBytes()),
    devices: freeDevices(),
  }));
}

/** `daos_server network scan`. */
export function runNetworkScan(context: VerbContext): VerbResult {
  checkConfig(context);
  const fabric = hostFabric(scanFabric(String(context.options['provider'] ?? '')));
  context.io.print(`${formatBanner(HOST)}\n${formatFabric(fabric.Interfaces)}`);
  // DAOS keys hosts with equal hardware by a hash of it
  const hash = createHash('sha256').update(jsonText(fabric)).digest().readBigUInt64LE();
  return { json: { [String(hash)]: { HostFabric: fabric, HostSet: HOST } } };
}

/** `daos_server nvme scan`. */
export function runNvmeScan(context: VerbContext, sys = new Sysfs()): VerbResult {
  checkConfig(context);
  const found = nvmeControllers(sys);
  for (const controller of found) if (controller.namespaces.length === 0) context.io.notice(whyNoNamespace(controller));
  const controllers = found.map(({ model, serial, address, firmware, numaNode, namespaces }) => ({
    model,
    serial,
    pci_addr: address,
    fw_rev: firmware,
    socket_id: numaNode,
    namespaces: namespaces.map(({ id, sizeBytes }) => ({ id, size: sizeBytes })),
  }));
  const rows = controllers.map((controller) => ({
    'NVMe PCI': controller.pci_addr,
    Model: controller.model,
    'FW Revision': controller.fw_rev,
    Socket: String(controller.socket_id),
    Capacity: formatBytes(controller.namespaces.reduce((sum, { size }) => sum + size, 0n)),
  }));
  context.io.print(tableOr(rows, 'No NVMe devices found'));
  return { json: controllers };
}

/** `daos_server scm scan`: the persistent memory namespaces that the kernel has block devices for. */
export function runScmScan(context: VerbContext, sys = new Sysfs()): VerbResult {
  checkConfig(context);
  const { socket } = context.options;
  const namespaces = pmemNamespaces(sys)
    .map(({ blockdev, numaNode, sizeBytes }) => ({ blockdev, numa_node: numaNode, size: sizeBytes }))
    .filter(({ numa_node }) => socket === undefined || numa_node === socket);
  const rows = namespaces.map(({ blockdev, numa_node, size }) => ({
    'SCM Namespace': blockdev,
    Socket: String(numa_node),
    Capacity: formatBytes(size),
  }));
  context.io.print(tableOr(rows, 'No SCM namespaces found'));
  return { json: namespaces };
}

function scanFabric(provider: string): NetworkScanResp {
  try {
    return networkScan({ provider, excludeinterfaces: '' });
  } catch (error) {
    throw new ContextError('get local fabric interfaces', error);
  }
}

/** No key of the configuration changes a scan, but a file that is named must be valid, as in DAOS. */
export function checkConfig({ options: { config }, io }: VerbContext): void {
  if (typeof config === 'string') io.print(`DAOS Server config loaded from ${loadServerConfig(config).path}\n`);
}

function tableOr(rows: readonly Readonly<Record<string, string>>[], none: string): string {
  return rows[0] ? formatTable(Object.keys(rows[0]), rows) : `${none}\n`;
}
