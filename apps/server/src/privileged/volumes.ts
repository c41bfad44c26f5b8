import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { chmod, chown, mkdir } from 'node:fs/promises';

import { RawDevice, contentOf, withDevice } from '@daos/bio/internal';
import { DaosError } from '@daos/common';
import { mountTable, visibleAt, type MountEntry } from '@daos/native';

import type { Volume } from '../config/tiers.js';
import { deviceNumberOf, supportsDax } from '../host/block_device.js';
import { devicePathOf } from '../host/nvme.js';
import { runTool } from '../host/run_tool.js';
import { BLOCK_BYTES, checkNotDamaged } from './damaged_ext4.js';
import { FILE_SYSTEM_LABEL, isOwnFileSystem, occupantOf } from './device_content.js';
import { checkOnlyRootCanRedirect } from './trusted_path.js';

const MOUNT_OPTIONS = 'nosuid,nodev,noatime';

type DeviceVolume = Exclude<Volume, { kind: 'ram' }>;

export interface MountOptions {
  readonly mayFormat: boolean;
  readonly owner: number | undefined;
}

/** Needs no privilege. DER_BUSY when something else is mounted in its place. */
export function isMounted(volume: Volume): boolean {
  const entry = mountAt(volume.mount);
  if (!entry || volume.kind === 'ram') return entry !== undefined;
  if (entry.device === deviceNumberOf(devicePathOf(volume.device))) return true;
  throw new DaosError('BUSY', `${entry.source} is mounted at ${volume.mount} instead of ${volume.device}: unmount it, or use class file`);
}

export function mountAt(path: string): MountEntry | undefined {
  return existsSync(path) ? visibleAt(mountTable(), realpathSync(path)) : undefined;
}

/**
 * Mounts a volume, unless it is blank and may not be formatted. No file system is ever made over another, not even over our own: a
 * reformat deletes its files. A mount that is there already is left alone, except that a RAM disk gets its configured size at a format.
 */
export async function mountVolume(volume: Volume, { mayFormat, owner }: MountOptions): Promise<void> {
  const { mount } = volume;
  if (owner !== undefined) checkOnlyRootCanRedirect(mount);
  if (isMounted(volume)) {
    if (volume.kind !== 'ram') return giveOwn(volume, owner);
    if (mayFormat && mountAt(mount)?.type === 'tmpfs') await runTool('mount', ['-o', `remount,${ramSize(volume.sizeBytes)}`, mount]);
    return;
  }
  if (existsSync(mount) && readdirSync(mount).length > 0) {
    throw new DaosError('EXIST', `a mount at ${mount} would hide the files there: move them away, or choose another directory`);
  }
  if (volume.kind === 'ram') {
    if (!mayFormat) return;
    await mkdir(mount, { recursive: true, mode: 0o755 });
    const options = `${MOUNT_OPTIONS},mode=0700,uid=${owner ?? 0},${ramSize(volume.sizeBytes)}`;
    await runTool('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', mount]);
    return;
  }
  const path = devicePathOf(volume.device);
  if (owner !== undefined) checkRootsDevice(path);
  if (await isBlank(path, volume)) {
    await checkNotDamaged(path);
    await checkNotMoved(volume);
    if (!mayFormat) return;
    await runTool('mkfs.ext4', ['-q', '-L', FILE_SYSTEM_LABEL, '-b', String(BLOCK_BYTES), '-m', '0', path]);
  }
  await mkdir(mount, { recursive: true, mode: 0o755 });
  await runTool('mount', ['-t', 'ext4', '-o', `${MOUNT_OPTIONS}${volume.kind === 'dax' ? ',dax=always' : ''}`, path, mount]);
  await giveOwn(volume, owner);
}

/** The kernel trusts a file system. A device that was once listed for data still belongs to the user. */
function checkRootsDevice(path: string): void {
  checkOnlyRootCanRedirect(path);
  if (!statSync(path, { throwIfNoEntry: false })?.uid) return;
  throw new DaosError('NO_PERM', `the metadata device ${path} must belong to root: run "chown root ${path}", and remove its udev rule`);
}

/** False if it has our file system. Throws if it is in use, or holds anything else. */
async function isBlank(path: string, { kind, device, mount }: DeviceVolume): Promise<boolean> {
  if (deviceNumberOf(path) === undefined) {
    const remedy = kind === 'dax' ? 'create the namespace with "sudo daos_server scm prepare", or correct scm_list' : 'correct its name';
    throw new DaosError('NONEXIST', `there is no block device ${path}: ${remedy}`);
  }
  if (kind === 'dax' && !supportsDax(path)) {
    throw new DaosError('NOTSUPPORTED', `${path} does not support DAX: class dcpm needs persistent memory in the mode fsdax`);
  }
  const occupant = await withDevice(RawDevice.open(path, { isExclusive: true }), occupantOf);
  if (!occupant || occupant.kind === 'metadata') return !occupant;
  const name = device === path ? path : `${device} (${path})`;
  const own = occupant.kind === 'foreign' ? `mount it at ${mount} if you have made it for this engine, ` : '';
  const remedy = `${own}correct the configuration, or give up its data with "${occupant.eraseCommand}"`;
  throw new DaosError('EXIST', `${name} holds ${occupant.description}: ${remedy}`);
}

/** Unused devices may be missing, or bound to another driver. */
async function checkNotMoved({ device, unusedDevices = [] }: DeviceVolume): Promise<void> {
  for (const other of unusedDevices) {
    const path = await Promise.resolve(other)
      .then(devicePathOf)
      .catch(() => undefined);
    if (path === undefined || !isOwnFileSystem(await contentOf(path).catch(() => undefined))) continue;
    const remedy = `list it first, in place of ${device}, and restart daos_server, or give up its data with "wipefs --all ${path}"`;
    throw new DaosError('EXIST', `${device} is blank, but ${other} holds a metadata tier: ${remedy}`);
  }
}

/** A file system that an administrator has made and mounted keeps its owner. */
async function giveOwn({ mount, device }: DeviceVolume, owner: number | undefined): Promise<void> {
  if (!isOwnFileSystem(await contentOf(devicePathOf(device)))) return;
  await chmod(mount, 0o700);
  if (owner !== undefined) await chown(mount, owner, -1);
}

function ramSize(bytes: bigint): string {
  return `size=${bytes === 0n ? '50%' : bytes}`;
}
