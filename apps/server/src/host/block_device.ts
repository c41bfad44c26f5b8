import { readFileSync, statSync } from 'node:fs';

import { Sysfs } from '@daos/control';
import { mountTable } from '@daos/native';

/** `major:minor`; undefined for anything but a block device. */
export function deviceNumberOf(path: string): string | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (!found?.isBlockDevice()) return undefined;
  const { rdev } = found;
  return `${(rdev >> 8n) & 0xfffn}:${(rdev & 0xffn) | ((rdev >> 12n) & 0xfff00n)}`;
}

/** Such as `nvme0n1p2`. */
export function kernelNameOf(path: string, sys = new Sysfs()): string | undefined {
  const number = deviceNumberOf(path);
  return number && /^DEVNAME=(.*)/m.exec(sys.read(`dev/block/${number}/uevent`) ?? '')?.[1];
}

/** Whether a file system on it can be mounted with `dax`. */
export function supportsDax(path: string, sys = new Sysfs()): boolean {
  const directory = `dev/block/${deviceNumberOf(path)}`;
  const name = kernelNameOf(path, sys) ?? '';
  const disk = sys.read(`${directory}/partition`) === undefined ? directory : `block/${name.replace(/p?\d+$/, '')}`;
  return sys.read(`${disk}/queue/dax`) === '1';
}

/** Why a device is not free, as far as a user without access to it can see; undefined if it seems to be. */
export function usageOf(path: string, sys = new Sysfs()): string | undefined {
  const number = deviceNumberOf(path);
  if (number === undefined) return undefined;
  const directory = `dev/block/${number}`;
  const mount = mountTable().find(({ device, source }) => device === number || source === path);
  if (mount) return `it is mounted at ${mount.directory}`;
  if (sys.list(directory).some((entry) => sys.read(`${directory}/${entry}/partition`) !== undefined)) return 'it has partitions';
  const [holder] = sys.list(`${directory}/holders`);
  if (holder !== undefined) return `it is part of ${holder}`;
  return readFileSync('/proc/swaps', 'utf8').includes(`\n${path} `) ? 'it is swap space' : undefined;
}
