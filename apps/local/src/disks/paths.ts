// The directories that are given as disks, and their file systems.
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { relative } from 'node:path';

import { fileSystemSpaceSync, type FileSystemSpace } from '@daos/gurt';

import type { Place } from './record.js';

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

export function spaceOf(path: string): FileSystemSpace | undefined {
  return orElse(undefined, () => fileSystemSpaceSync(path));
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

function isWithin(path: string, outer: string): boolean {
  return startsWith(realPathOf(path), realPathOf(outer));
}

export function startsWith(path: string, outer: string): boolean {
  return relative(outer, path).split('/')[0] !== '..';
}

function realPathOf(path: string): string {
  return orElse(path, () => realpathSync(path));
}

/** A disk can be missing, or fail any call. */
export function orElse<T>(fallback: T, read: () => T): T {
  try {
    return read();
  } catch {
    return fallback;
  }
}
