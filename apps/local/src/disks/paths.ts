// The directories that are given as disks, and their file systems.
import { readFileSync, realpathSync, statSync, statfsSync } from 'node:fs';
import { relative } from 'node:path';

import type { Place } from './record.js';

export interface Space {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** Throws if two of `paths` overlap, or one of them contains the system's directory. */
export function checkDistinct(paths: readonly string[], dir: string): void {
  for (const [index, path] of paths.entries()) {
    if (isWithin(dir, path)) throw new Error(`--dir ${dir} would fail with the disk ${path}: choose a directory outside the disks`);
    for (const other of paths.filter((_, each) => each !== index)) {
      if (isSame(path, other)) throw new Error(`${path} and ${other} are the same directory: name each disk once`);
      if (isWithin(path, other)) throw new Error(`${path} is inside the disk ${other}: give each disk a directory of its own`);
    }
  }
}

export function isSame(path: string, other: string): boolean {
  const identityOf = (each: string): string =>
    orElse(each, () => {
      const { dev, ino } = statSync(each, { bigint: true });
      return `${dev}:${ino}`;
    });
  return identityOf(path) === identityOf(other);
}

/** The groups of `paths` that fail together: on one file system, or on partitions of one device. */
export function sharingDevices(paths: readonly string[]): string[][] {
  const devices = paths.map((path) => orElse(path, () => deviceOf(path)));
  return [...new Set(devices)].map((device) => paths.filter((_, index) => devices[index] === device)).filter(({ length }) => length > 1);
}

export function spaceOf(path: string): Space | undefined {
  return orElse(undefined, () => {
    const { bavail, blocks, bsize } = statfsSync(path);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  });
}

export function placeOf(path: string): Place {
  return { path, mountPoint: innermost('/proc/self/mounts', path) };
}

/** The mount point that should hold `path` and has nothing mounted: the `former` one, or one of `fstab`. */
export function absentMount(path: string, former = '/', fstab = '/etc/fstab'): string | undefined {
  const { mountPoint } = placeOf(path);
  return [former, innermost(fstab, path)].find((expected) => isWithin(path, expected) && !isWithin(mountPoint, expected));
}

function innermost(table: string, path: string): string {
  const real = realPathOf(path);
  return [...orElse('', () => readFileSync(table, 'utf8')).matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)/gm)]
    .map(([, point = '']) => point.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))))
    .reduce((longest, point) => (point.length > longest.length && startsWith(real, point) ? point : longest), '/');
}

function deviceOf(path: string): string {
  const { dev } = statSync(path, { bigint: true });
  const entry = `/sys/dev/block/${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xfff00n)}`;
  return statSync(`${entry}/partition`, { throwIfNoEntry: false }) ? realpathSync.native(`${entry}/..`) : entry;
}

function isWithin(path: string, outer: string): boolean {
  return startsWith(realPathOf(path), realPathOf(outer));
}

function startsWith(path: string, outer: string): boolean {
  return relative(outer, path).split('/')[0] !== '..';
}

function realPathOf(path: string): string {
  return orElse(path, () => realpathSync(path));
}

/** A disk can be missing, or fail any call. */
function orElse<T>(fallback: T, read: () => T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
