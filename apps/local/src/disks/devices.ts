// The file systems and physical devices that hold directories, from the mount table and sysfs.
import { existsSync, readFileSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { mountTable, type MountEntry } from '@daos/native';

import { orElse, startsWith } from './paths.js';

export interface Host {
  /** The directory that has `proc`, `sys` and `dev`. */
  readonly root: string;
  /** The canonical path and the `st_dev` of a directory. Throws if it is missing. */
  resolve(path: string): { readonly path: string; readonly device: string };
}

const THIS_HOST: Host = {
  root: '/',
  resolve: (path) => ({ path: realpathSync(path), device: String(statSync(path, { bigint: true }).dev) }),
};

/** The groups of `paths` that fail together: on one file system or ZFS pool, or on volumes that have a physical device in common. */
export function sharingDevices(paths: readonly string[], host = THIS_HOST): string[][] {
  return sharing(paths, host, (mount) => [spaceIdOf(mount), ...volumesOf(mount, host.root).flatMap(physicalDevicesOf)]);
}

/** The groups of `paths` that draw on the same free space. Partitions and logical volumes each have their own. */
export function sharingSpace(paths: readonly string[], host = THIS_HOST): string[][] {
  return sharing(paths, host, (mount) => [spaceIdOf(mount)]);
}

/** Groups paths that have an ID in common, also through a third one. A missing path is in no group. */
function sharing(paths: readonly string[], host: Host, idsOf: (mount: MountEntry) => string[]): string[][] {
  const mounts = orElse([], () => mountTable(join(host.root, 'proc/self/mountinfo')));
  const ids = paths.map((given) =>
    orElse([], () => {
      const { path, device } = host.resolve(given);
      // Of mounts at one directory, the last is visible.
      const mount = mounts
        .filter(({ directory }) => directory !== '' && startsWith(path, directory))
        .sort((a, b) => a.directory.length - b.directory.length)
        .at(-1);
      // A chroot's table may lack the mount.
      return [`st_dev ${device}`, ...(mount ? idsOf(mount) : [])];
    }),
  );
  let groups = paths.map((_, index) => [index]);
  for (const id of new Set(ids.flat())) {
    const having = groups.filter((group) => group.some((index) => ids[index]?.includes(id)));
    groups = groups.flatMap((group) => (group === having[0] ? [having.flat()] : having.includes(group) ? [] : [group]));
  }
  return groups.filter(({ length }) => length > 1).map((group) => paths.filter((_, index) => group.includes(index)));
}

/** Unlike `st_dev`, the device of the mount table is the same for all subvolumes of btrfs. */
function spaceIdOf({ type, source, device }: MountEntry): string {
  return type === 'zfs' ? `zpool ${source.split('/')[0]}` : `file system ${device}`;
}

/** The sysfs directories of the block devices that a file system is made on. */
function volumesOf({ type, source, device }: MountEntry, root: string): string[] {
  if (type !== 'btrfs') return orElse([], () => [realpathSync(join(root, 'sys/dev/block', device))]);
  // btrfs has an anonymous device number, and its source names only one of its devices.
  const name = basename(orElse(source, () => realpathSync(join(root, source))));
  // A container lacks the links of /dev/mapper.
  const isSource = (volume: string): boolean =>
    basename(volume) === name || orElse('', () => readFileSync(join(volume, 'dm/name'), 'utf8').trim()) === name;
  const fileSystems = entriesOf(join(root, 'sys/fs/btrfs')).map((fileSystem) => entriesOf(join(fileSystem, 'devices')));
  return fileSystems.find((volumes) => volumes.some(isSource)) ?? [];
}

/** A loop device counts as a physical one, whatever holds its file. */
function physicalDevicesOf(volume: string): string[] {
  if (existsSync(join(volume, 'partition'))) return physicalDevicesOf(dirname(volume));
  const lower = entriesOf(join(volume, 'slaves'));
  // The namespaces of an NVMe drive link to one `device`.
  return lower.length > 0 ? lower.flatMap(physicalDevicesOf) : [orElse(volume, () => realpathSync(join(volume, 'device')))];
}

/** With symbolic links resolved. */
function entriesOf(dir: string): string[] {
  return orElse([], () => readdirSync(dir).map((name) => realpathSync(join(dir, name))));
}
