import { join, resolve } from 'node:path';

import { noEffectNotices } from '@daos/common';

import { parsePciAddress } from '../host/pci_address.js';
import {
  faultBadPciAddress,
  faultExcludedDevice,
  faultMetadataPathNoRoles,
  faultMixedDevices,
  faultMultiTierNoRoles,
  faultNoScmTier,
  faultRamdiskTooSmall,
  faultRolesNoMetadataPath,
} from './config_faults.js';
import { checkRoles } from './roles.js';
import type { ServerFile, StorageTier } from './schema.js';

const GIB = 1024 ** 3;
const RAMDISK_GIB_MIN = 4;

/** A file system that a format makes. That of a `device`, which is a path or a PCI address, is mounted again at each start. */
export type Volume =
  | { readonly kind: 'ram'; readonly mount: string; readonly sizeBytes: bigint }
  | {
      readonly kind: 'disk' | 'dax';
      readonly mount: string;
      readonly device: string;
      /** The engine's other devices without data. Another order of the configuration would have put the file system on one of them. */
      readonly unusedDevices?: readonly string[];
    };

/** Tier 0: metadata and small values. */
export interface ScmTier {
  readonly storageClass: 'file' | 'ram' | 'dcpm';
  /** Its directory. */
  readonly mount: string;
  /** Configured size; 0 = what the file system has. */
  readonly sizeBytes: bigint;
  /** Undefined for a directory of an existing file system. */
  readonly volume?: Volume | undefined;
}

/** Tier 1: bulk data. */
export interface DataTier {
  readonly storageClass: 'file' | 'kdev';
  /** Directories (class `file`), or devices. */
  readonly devices: readonly string[];
  /** Of each directory. */
  readonly sizeBytes: bigint;
  readonly isDirect?: boolean;
  /** Class `nvme` is `kdev` with these PCI addresses. `devices` are then links in `linkDirectory`, which have them as their names. */
  readonly addresses?: readonly string[];
  readonly linkDirectory?: string;
  /** The block devices of the server's other engines. */
  readonly otherDevices?: readonly string[];
}

export interface Tiers {
  readonly scm: ScmTier;
  readonly data: DataTier | undefined;
  readonly hasRoles: boolean;
  /** For the settings that have no effect. */
  readonly notices: readonly string[];
}

type Complain = (text: string) => Error;

/** A tier below the first, with canonical paths or PCI addresses. */
interface BlockTier {
  readonly index: number;
  readonly section: StorageTier;
  readonly entries: readonly string[];
  readonly roles: readonly string[];
}

/** Completes and checks the storage of one engine. */
export function completeTiers(file: ServerFile, engine: number, bad: Complain): Tiers {
  const tiers = file.engines[engine]?.storage ?? [];
  const [first] = tiers;
  if (!first) throw bad('no storage tiers configured');
  for (const [index, tier] of tiers.entries()) {
    if (!tier.class) throw index === 0 ? faultNoScmTier() : bad(`tier ${index}: no class set`);
  }
  if (first.class === 'nvme' || first.class === 'kdev') throw faultNoScmTier();
  if (first.class === 'file' && first.scm_mount === undefined && first.bdev_list) throw faultNoScmTier();
  const scm = completeScm(first, (text) => bad(`tier 0 failed validation: ${text}`));
  const listed = [...tiers.entries()].slice(1).filter(([, tier]) => !(tier.class === 'nvme' && tier.bdev_list?.length === 0));
  const classes = new Set(listed.map(([, tier]) => tier.class));
  if (classes.has('ram') || classes.has('dcpm')) throw bad('first storage tier is not the only scm tier');
  if (classes.has('nvme') && classes.size > 1) throw faultMixedDevices();
  const hasRoles = listed.some(([, tier]) => tier.bdev_roles?.length);
  if (!hasRoles && listed.length > 1) throw faultMultiTierNoRoles();
  const blocks = listed.map(([index, tier]) => completeBlock(index, tier, (text) => bad(`tier ${index} failed validation: ${text}`)));
  const entries = blocks.flatMap((block) => block.entries);
  if (new Set(entries).size !== entries.length) throw bad('a device is in the bdev_list of two tiers');
  const excluded = file.bdev_exclude.map(parsePciAddress).find((address) => address !== undefined && entries.includes(address));
  if (excluded !== undefined) throw faultExcludedDevice(excluded);
  const metadataPath = file.control_metadata?.path;
  if (hasRoles) checkRoles(scm.storageClass, blocks);
  if (hasRoles !== Boolean(metadataPath)) throw hasRoles ? faultRolesNoMetadataPath() : faultMetadataPathNoRoles();
  const dataBlock = blocks.find(({ roles }) => !hasRoles || roles.includes('data'));
  const data = dataBlock && completeData(dataBlock, join(resolve(file.socket_dir), 'nvme', String(engine)));
  if (!hasRoles) return { scm, data, hasRoles, notices: [] };
  const dedicated = blocks.filter((block) => block !== dataBlock);
  return { ...durableScm(file, engine, scm, dedicated), data, hasRoles };
}

/**
 * Metadata on SSD. DAOS keeps it in a RAM disk, and logs it to the devices. Here the metadata tier itself is durable: it is on the first
 * device that holds no data, or else below `control_metadata`.
 */
function durableScm(file: ServerFile, engine: number, ram: ScmTier, dedicated: readonly BlockTier[]): Pick<Tiers, 'scm' | 'notices'> {
  const { path = '', device } = file.control_metadata ?? {};
  const holder = dedicated.find(({ roles }) => roles.includes('meta')) ?? dedicated[0];
  const [entry] = holder?.entries ?? [];
  const key = (tier: number, name: string): string => `engines[${engine}].storage[${tier}].${name}`;
  const placed = (mount: string, volume: Volume | undefined, unused: readonly string[]): Pick<Tiers, 'scm' | 'notices'> => {
    const reason = `the metadata tier of engine ${engine}, with its log, is ${entry === undefined ? `in ${mount}` : `on ${entry}`}`;
    const spare = dedicated.flatMap(({ index, entries }) =>
      entries.filter((other) => other !== entry).map((other) => `${other} in ${key(index, 'bdev_list')}`),
    );
    const sizeBytes = gibToBytes(holder?.section.bdev_size ?? 0) || ram.sizeBytes;
    return {
      scm: { ...ram, mount, sizeBytes, volume },
      notices: [...unused, ...spare].flatMap((name) => noEffectNotices(name, { reason })),
    };
  };
  if (entry === undefined) {
    const volume: Volume | undefined = device ? { kind: 'disk', mount: resolve(path), device: resolve(device) } : undefined;
    return placed(resolve(path, 'daos_control', `engine${engine}`), volume, [key(0, 'scm_mount')]);
  }
  if (holder?.section.class === 'file') {
    const size = ram.sizeBytes > 0n ? [key(0, 'scm_size')] : [];
    const direct = holder.section.bdev_direct_io ? [key(holder.index, 'bdev_direct_io')] : [];
    return placed(entry, undefined, ['control_metadata', key(0, 'scm_mount'), ...size, ...direct]);
  }
  const unusedDevices = dedicated.flatMap(({ entries }) => entries).filter((other) => other !== entry);
  return placed(ram.mount, { kind: 'disk', mount: ram.mount, device: entry, unusedDevices }, ['control_metadata']);
}

function completeScm(tier: StorageTier, bad: Complain): ScmTier {
  const storageClass = tier.class as ScmTier['storageClass'];
  if (!tier.scm_mount) throw bad('no scm_mount set');
  if (tier.bdev_list || tier.bdev_size !== undefined) {
    throw bad('bdev_list and bdev_size belong to a block device tier');
  }
  if (tier.bdev_direct_io !== undefined) throw bad('bdev_direct_io belongs to a block device tier');
  if (tier.bdev_roles?.length) throw bad('bdev_roles belongs to a block device tier');
  const sizeGib = tier.scm_size ?? 0;
  const scm = { storageClass, mount: resolve(tier.scm_mount), sizeBytes: gibToBytes(sizeGib) };
  if (storageClass === 'dcpm') {
    const [device, ...more] = tier.scm_list ?? [];
    if (sizeGib > 0) throw bad('scm_size may not be set when class is dcpm');
    if (device === undefined) throw bad('scm_list must be set when class is dcpm');
    if (more.length > 0) throw bad('scm_list may have at most 1 devices');
    return { ...scm, volume: { kind: 'dax', mount: scm.mount, device: resolve(device) } };
  }
  if (tier.scm_list) throw bad(`scm_list may not be set when class is ${storageClass}`);
  if (storageClass === 'file') return scm;
  if (sizeGib > 0 && sizeGib < RAMDISK_GIB_MIN) throw faultRamdiskTooSmall(sizeGib);
  return { ...scm, volume: { kind: 'ram', mount: scm.mount, sizeBytes: scm.sizeBytes } };
}

function completeBlock(index: number, section: StorageTier, bad: Complain): BlockTier {
  const { class: storageClass, bdev_list: listed = [], bdev_roles: roles = [] } = section;
  const entries = listed.map((entry) => {
    const canonical = storageClass === 'nvme' ? parsePciAddress(entry) : resolve(entry);
    if (canonical === undefined) throw faultBadPciAddress(entry);
    return canonical;
  });
  if (section.scm_mount !== undefined || section.scm_size !== undefined || section.scm_list) {
    throw bad('scm_mount and scm_size belong to tier 0, like scm_list');
  }
  if (entries.length === 0) throw bad(`class ${storageClass} requires non-empty bdev_list`);
  if (new Set(entries).size !== entries.length) throw bad('bdev_list contains a duplicate device');
  if (storageClass === 'file') {
    if (!section.bdev_size) throw bad('class file requires non-zero bdev_size');
    const nested = entries.find((path) => entries.some((other) => path.startsWith(`${other}/`)));
    if (nested !== undefined) throw bad(`${nested} is inside another entry of bdev_list`);
  } else {
    if (section.bdev_size) throw bad(`class ${storageClass} uses whole devices: remove bdev_size, or list partitions with class kdev`);
    if (section.bdev_direct_io === false) throw bad(`class ${storageClass} always uses direct I/O: remove bdev_direct_io`);
  }
  return { index, section, entries, roles };
}

function completeData({ section, entries }: BlockTier, linkDirectory: string): DataTier {
  if (section.class === 'file') {
    const sizeBytes = gibToBytes(section.bdev_size ?? 0);
    return { storageClass: 'file', devices: entries, sizeBytes, ...(section.bdev_direct_io && { isDirect: true }) };
  }
  if (section.class === 'kdev') return { storageClass: 'kdev', devices: entries, sizeBytes: 0n };
  const devices = entries.map((address) => join(linkDirectory, address));
  return { storageClass: 'kdev', devices, sizeBytes: 0n, addresses: entries, linkDirectory };
}

/** The block devices of a data tier, as the configuration names them: paths or PCI addresses. */
export function blockDevicesOf(data: DataTier | undefined): readonly string[] {
  return data?.storageClass === 'kdev' ? (data.addresses ?? data.devices) : [];
}

/** The block device of a metadata tier, as the configuration names it. */
export function volumeDeviceOf({ volume }: ScmTier): string | undefined {
  return volume?.kind === 'ram' ? undefined : volume?.device;
}

function gibToBytes(gib: number): bigint {
  return BigInt(Math.floor(gib * GIB));
}
