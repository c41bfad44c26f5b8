import { basename } from 'node:path';

import { DaosError } from '@daos/common';
import { Sysfs } from '@daos/control';

import { kernelNameOf } from './block_device.js';
import { parsePciAddress } from './pci_address.js';

const PCI_DEVICES = 'bus/pci/devices';
const NVME_CLASS = '0x010802';
export const KERNEL_DRIVER = 'nvme';

export interface NvmeNamespace {
  readonly id: number;
  readonly path: string;
  readonly sizeBytes: bigint;
}

/** An NVMe controller on the PCI bus. One that the kernel does not drive has only an address, a driver and a NUMA node. */
export interface NvmeController {
  readonly address: string;
  /** Empty without one. */
  readonly driver: string;
  /** Such as `nvme0`. */
  readonly name: string;
  readonly model: string;
  readonly serial: string;
  readonly firmware: string;
  readonly numaNode: number;
  /** In the order of their IDs. */
  readonly namespaces: readonly NvmeNamespace[];
}

export function nvmeControllers(sys = new Sysfs()): NvmeController[] {
  return sys.list(PCI_DEVICES).flatMap((address) => controllerAt(address, sys) ?? []);
}

export function controllerAt(address: string, sys = new Sysfs()): NvmeController | undefined {
  const pci = `${PCI_DEVICES}/${address}`;
  if (sys.read(`${pci}/class`) !== NVME_CLASS) return undefined;
  const [name = ''] = sys.list(`${pci}/nvme`);
  const directory = `${pci}/nvme/${name}`;
  const namespaces = sys
    .list(directory)
    .filter((entry) => /^nvme\d+(c\d+)?n\d+$/.test(entry))
    .map((entry) => ({
      id: Number(sys.read(`${directory}/${entry}/nsid`) ?? /\d+$/.exec(entry)),
      // with multipath, the entry is a hidden path to the device
      path: `/dev/${entry.replace(/c\d+/, '')}`,
      sizeBytes: sys.sizeBytes(`${directory}/${entry}`),
    }));
  return {
    address,
    driver: /^DRIVER=(.*)/m.exec(sys.read(`${pci}/uevent`) ?? '')?.[1] ?? '',
    name,
    model: sys.read(`${directory}/model`) ?? '',
    serial: sys.read(`${directory}/serial`) ?? '',
    firmware: sys.read(`${directory}/firmware_rev`) ?? '',
    numaNode: sys.numaNode(pci),
    namespaces: namespaces.sort((a, b) => a.id - b.id),
  };
}

/** The controller of a PCI address, or of the path of a namespace or its partition. */
export function controllerOf(device: string, sys = new Sysfs()): NvmeController | undefined {
  if (parsePciAddress(device) !== undefined) return controllerAt(device, sys);
  const namespace = /^nvme\d+n\d+/.exec(kernelNameOf(device, sys) ?? '')?.[0];
  if (namespace === undefined) return undefined;
  return nvmeControllers(sys).find(({ namespaces }) => namespaces.some(({ path }) => basename(path) === namespace));
}

/** DER_NONEXIST without one. */
export function requireController(address: string, sys = new Sysfs()): NvmeController {
  const controller = controllerAt(address, sys);
  if (controller) return controller;
  throw new DaosError('NONEXIST', `there is no NVMe SSD at ${address}: use an address that "daos_server nvme scan" lists`);
}

/** The path of a device that the configuration names by path or by PCI address. An SSD is its first namespace. */
export function devicePathOf(device: string, sys = new Sysfs()): string {
  if (parsePciAddress(device) === undefined) return device;
  const controller = requireController(device, sys);
  const [first] = controller.namespaces;
  if (first) return first.path;
  throw new DaosError('NONEXIST', whyNoNamespace(controller));
}

export function whyNoNamespace({ address, driver }: NvmeController): string {
  if (driver === KERNEL_DRIVER) return `NVMe SSD ${address} has no namespace: see dmesg for errors, or create one with "nvme create-ns"`;
  const state = driver === '' ? 'has no driver' : `is bound to ${driver}`;
  return `NVMe SSD ${address} ${state}: return it to the kernel with "sudo daos_server nvme reset ${address}"`;
}
