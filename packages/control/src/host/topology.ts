import { formatBytes } from '../text/size.js';
import { indentText } from '../text/text_table.js';
import { Sysfs } from './sysfs.js';

export interface TopologyDevice {
  readonly name: string;
  readonly type: 'network interface' | 'block device';
  /** Undefined: a virtual device. */
  readonly pciAddress: string | undefined;
  /** Of a block device. */
  readonly sizeBytes?: bigint;
}

/** The NUMA nodes of a host, with the cores and PCI devices of each. */
export interface Topology {
  readonly nodes: readonly { readonly id: number; readonly cores: string; readonly devices: readonly TopologyDevice[] }[];
  readonly virtualDevices: readonly TopologyDevice[];
}

/** Reads the topology of this host. Block devices that are not on a PCI bus (loop, device mapper) are left out, as in DAOS. */
export function readTopology(sys = new Sysfs()): Topology {
  const interfaces = sys
    .list('class/net')
    // `bonding_masters` is a file of this directory
    .filter((name) => sys.read(`class/net/${name}/type`) !== undefined)
    .map((name): TopologyDevice => ({ name, type: 'network interface', pciAddress: sys.pciAddress(`class/net/${name}`) }));
  const disks = sys.list('block').map((name): TopologyDevice => {
    return { name, type: 'block device', pciAddress: sys.pciAddress(`block/${name}`), sizeBytes: sys.sizeBytes(`block/${name}`) };
  });
  const ids = sys.list('devices/system/node').flatMap((name) => (/^node\d+$/.test(name) ? [Number(name.slice('node'.length))] : []));
  const isOn = (id: number, { pciAddress }: TopologyDevice): boolean =>
    pciAddress !== undefined && sys.numaNode(`bus/pci/devices/${pciAddress}`) === id;
  return {
    // a kernel without NUMA support has no nodes
    nodes: (ids.length === 0 ? [0] : ids).map((id) => ({
      id,
      cores: sys.read(`devices/system/node/node${id}/cpulist`) ?? sys.read('devices/system/cpu/online') ?? '',
      devices: [...interfaces, ...disks].filter((device) => isOn(id, device)),
    })),
    virtualDevices: interfaces.filter(({ pciAddress }) => pciAddress === undefined),
  };
}

/** The text of `dump-topology`. */
export function formatTopology({ nodes, virtualDevices }: Topology): string {
  const nodeTexts = nodes.map(({ id, cores, devices }) => section(`NUMA Node ${id}`, [`CPU cores: ${cores}\n`, busesText(devices)]));
  return nodeTexts.join('') + section('Virtual Devices', virtualDevices.map(deviceLine));
}

export function topologyJson({ nodes, virtualDevices }: Topology): object {
  const deviceJson = ({ name, type, pciAddress, sizeBytes }: TopologyDevice): object => ({
    name,
    type,
    ...(pciAddress !== undefined && { pci_address: pciAddress }),
    ...(sizeBytes !== undefined && { size: sizeBytes }),
  });
  return {
    numa_nodes: Object.fromEntries(nodes.map(({ id, cores, devices }) => [id, { id, cores, pci_devices: devices.map(deviceJson) }])),
    virtual_devices: virtualDevices.map(deviceJson),
  };
}

function busesText(devices: readonly TopologyDevice[]): string {
  const addresses = [...new Set(devices.map(({ pciAddress = '' }) => pciAddress))].sort();
  const busOf = (address: string): string => address.slice(0, address.lastIndexOf(':'));
  const addressText = (address: string): string =>
    section(address, devices.filter(({ pciAddress }) => pciAddress === address).map(deviceLine));
  const busText = (bus: string): string => section(bus, addresses.filter((address) => busOf(address) === bus).map(addressText));
  return section('PCI buses:', [...new Set(addresses.map(busOf))].map(busText));
}

function deviceLine({ name, type, pciAddress, sizeBytes }: TopologyDevice): string {
  return `${pciAddress === undefined ? '' : `${pciAddress} `}${name} (${sizeBytes === undefined ? '' : `${formatBytes(sizeBytes)} `}${type})\n`;
}

/** A title with its indented entries; nothing when there are none. */
function section(title: string, entries: readonly string[]): string {
  return entries.length === 0 ? '' : `${title}\n${indentText(entries.join(''))}`;
}
