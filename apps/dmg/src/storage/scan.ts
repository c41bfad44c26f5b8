import { formatBanner, formatBytes, formatTable, indentText, storageScan } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import type { NvmeController } from '@daos/proto/ctl/smd';
import type { StorageScanResp } from '@daos/proto/ctl/storage';

import { hostsOption, unwrapSetup, withControl } from '../session.js';
import { counted } from '../system/selection.js';
import { healthText } from './health.js';
import { failOnHostErrors, groupHosts, hostsText, type HostGroup } from './host_groups.js';
import { scannedStorage } from './host_storage.js';
import { roleNames } from './roles.js';

/** `dmg storage scan`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const { verbose, nvmeHealth } = context.options;
  if (verbose === true && nvmeHealth === true) throw new Error('cannot use --verbose with --nvme-health');
  const results = await withControl(context, (client) =>
    storageScan(client, { hosts: hostsOption(context), health: nvmeHealth === true }),
  ).catch(unwrapSetup);
  const groups = groupHosts(results, (response) => response);
  if (groups.length > 0) context.io.print(scanText(groups, { verbose: verbose === true, health: nvmeHealth === true }));
  const json = { host_errors: results.errors.toJson(), HostStorage: hostMap(groups) };
  failOnHostErrors(context, results.errors, json);
  return { json };
}

function hostMap(groups: readonly HostGroup<StorageScanResp>[]): Record<string, unknown> | null {
  if (groups.length === 0) return null;
  return Object.fromEntries(groups.map((group) => [group.hash, { storage: scannedStorage(group.value), hosts: group.hosts.join(',') }]));
}

function scanText(groups: readonly HostGroup<StorageScanResp>[], style: { verbose: boolean; health: boolean }): string {
  if (style.health) return groups.map((group) => formatBanner(hostsText(group.hosts)) + controllersHealth(group.value)).join('');
  if (style.verbose) return groups.map((group) => formatBanner(hostsText(group.hosts)) + verboseText(group.value)).join('\n');
  return formatTable(
    ['Hosts', 'SCM Total', 'NVMe Total'],
    groups.map((group) => ({
      Hosts: hostsText(group.hosts),
      'SCM Total': scmSummary(group.value),
      'NVMe Total': nvmeSummary(group.value),
    })),
  );
}

function scmSummary(response: StorageScanResp): string {
  const { modules = [], namespaces = [] } = response.scm ?? {};
  if (namespaces.length > 0) {
    return `${formatBytes(sum(namespaces.map((namespace) => namespace.size)))} (${counted(namespaces.length, 'namespace')})`;
  }
  return `${formatBytes(sum(modules.map((module) => module.capacity)))} (${counted(modules.length, 'module')})`;
}

function nvmeSummary(response: StorageScanResp): string {
  const controllers = response.nvme?.ctrlrs ?? [];
  const bytes = sum(controllers.flatMap((controller) => controller.namespaces.map((namespace) => namespace.size)));
  return `${formatBytes(bytes)} (${counted(controllers.length, 'controller')})`;
}

function verboseText(response: StorageScanResp): string {
  const memory = response.sysMemInfo ? `HugePage Size: ${response.sysMemInfo.hugepageSizeKb} KB\n\n` : '';
  return `${memory}${scmTable(response)}\n${nvmeTable(response)}`;
}

function scmTable(response: StorageScanResp): string {
  const namespaces = response.scm?.namespaces ?? [];
  if (namespaces.length === 0) return '  No SCM modules found\n';
  const rows = namespaces.map((namespace) => ({
    'SCM Namespace': namespace.blockdev,
    Socket: String(namespace.numaNode),
    Capacity: formatBytes(namespace.size),
  }));
  return formatTable(['SCM Namespace', 'Socket', 'Capacity'], rows);
}

function nvmeTable(response: StorageScanResp): string {
  const controllers = response.nvme?.ctrlrs ?? [];
  if (controllers.length === 0) return '  No NVMe devices found\n';
  const rows = controllers.map((controller) => {
    const bits = controller.smdDevices.reduce((mask, device) => mask | device.roleBits, 0);
    const ranks = [...new Set(controller.smdDevices.map((device) => device.rank))];
    return {
      'NVMe PCI': addressOf(controller),
      Model: controller.model,
      'FW Revision': controller.fwRev,
      Socket: String(controller.socketId),
      Capacity: formatBytes(sum(controller.namespaces.map((namespace) => namespace.size))),
      'Role(s)': bits === 0 ? 'NA' : roleNames(bits),
      Rank: ranks.length === 0 ? 'None' : ranks.join(','),
    };
  });
  return formatTable(['NVMe PCI', 'Model', 'FW Revision', 'Socket', 'Capacity', 'Role(s)', 'Rank'], rows);
}

/** The PCI address; a folder in the place of a device has none, and is its own serial number. */
function addressOf({ pciAddr, serial }: NvmeController): string {
  return pciAddr === '' ? serial : pciAddr;
}

function controllersHealth(response: StorageScanResp): string {
  const controllers = response.nvme?.ctrlrs ?? [];
  if (controllers.length === 0) return '  No NVMe devices detected\n';
  const lines = controllers.map((controller) => {
    const { model, fwRev, socketId, namespaces } = controller;
    const capacity = formatBytes(sum(namespaces.map(({ size }) => size)));
    const summary = `PCI:${addressOf(controller)} Model:${model} FW:${fwRev} Socket:${socketId} Capacity:${capacity}`;
    return `${summary}\n${indentText(healthText(controller))}\n`;
  });
  return lines.join('');
}

export function sum(values: readonly bigint[]): bigint {
  return values.reduce((total, value) => total + value, 0n);
}
