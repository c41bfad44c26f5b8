import { ContextError, networkScan, storageScan, type ControlClient, type HostOffer, type HostResults } from '@daos/control';
import { generateConfig, jsonText, type VerbContext, type VerbResult } from '@daos/control/cli';
import type { StorageScanResp } from '@daos/proto/ctl/storage';

import { hostsOption, unwrapSetup, withControl } from '../session.js';
import { failOnHostErrors, groupHosts, hostsText } from '../storage/host_groups.js';

/** `dmg config generate`: one configuration for all hosts, which have to offer the same. */
export function run(context: VerbContext): Promise<VerbResult> {
  return generateConfig(context, 'dmg', () => withControl(context, (client) => commonOffer(context, client)).catch(unwrapSetup));
}

/** What every host has. Throws when they differ, with who differs. */
async function commonOffer(context: VerbContext, client: ControlClient): Promise<HostOffer> {
  const hosts = hostsOption(context);
  const [networks, storages] = await Promise.all([
    networkScan(client, { hosts, provider: 'all' }),
    storageScan(client, { hosts, freeDevices: true }),
  ]);
  failOnHostErrors(context, networks.errors, null);
  failOnHostErrors(context, storages.errors, null);
  const groups = groupHosts(networks, ({ interfaces, numacount, corespernuma }) => ({ interfaces, numacount, corespernuma }));
  const [first, ...others] = groups;
  if (!first) throw new Error('no host responded');
  if (others.length > 0) {
    const sets = groups.map(({ hosts: alike, value }) => `${hostsText(alike)}: ${jsonText(value.interfaces.map(({ device }) => device))}`);
    throw new ContextError('hosts must have the same network layout to share a configuration', new Error(sets.join('; ')));
  }
  const memory = storages.answers.map(({ response }) => (response.sysMemInfo?.memTotalKb ?? 0n) * 1024n);
  return {
    ...first.value,
    devices: commonDevices(context, storages),
    memoryBytes: memory.reduce((least, bytes) => (bytes < least ? bytes : least)),
  };
}

/** None if the hosts differ: directories suit them all. */
function commonDevices({ io }: VerbContext, storages: HostResults<StorageScanResp>): HostOffer['devices'] {
  const groups = groupHosts(storages, ({ freeDevices }) => ({
    ssds: (freeDevices?.ssds ?? []).map(({ pciAddr, socketId }) => ({ pciAddr, socketId })),
    namespaces: (freeDevices?.namespaces ?? []).map(({ blockdev, numaNode }) => ({ blockdev, numaNode })),
  }));
  if (groups.length <= 1) return groups[0]?.value;
  const sets = groups.map(({ hosts, value: { ssds, namespaces } }) => {
    const names = [...ssds.map(({ pciAddr }) => pciAddr), ...namespaces.map(({ blockdev }) => blockdev)];
    return `${hostsText(hosts)}: ${names.join(', ') || 'none'}`;
  });
  io.notice(`no device is proposed, because the hosts' free devices differ (${sets.join('; ')}); choose equal hosts with --host-list`);
  return undefined;
}
