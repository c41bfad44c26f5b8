import { spawnSync } from 'node:child_process';
import { statfsSync, type StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';

import { LruMap } from './lru_map.js';

const FUSE = 0x65735546;
const ZFS = 0x2fc12fc1;
const USUAL_BLOCK_BYTES = 4096;
const STAT_TIMEOUT_MS = 5000;
const DIRECTORIES_MAX = 1024;

export interface FileSystemSpace {
  readonly totalBytes: number;
  /** Without the blocks that are reserved for root. */
  readonly freeBytes: number;
}

let units: LruMap<string, number> | undefined;

/** The space of the file system that holds `path`, as df(1) counts it. Fails with the error of statfs(2). */
export async function fileSystemSpace(path: string): Promise<FileSystemSpace> {
  return spaceOf(path, await statfs(path));
}

/** As {@link fileSystemSpace}. */
export function fileSystemSpaceSync(path: string): FileSystemSpace {
  return spaceOf(path, statfsSync(path));
}

function spaceOf(path: string, stats: StatsFs): FileSystemSpace {
  const unitBytes = unitOf(path, stats);
  return { totalBytes: stats.blocks * unitBytes, freeBytes: stats.bavail * unitBytes };
}

/**
 * statfs(2) counts in `f_frsize`, which Node.js 20 does not expose. Its `bsize` is the preferred transfer size: 256 times as much on
 * virtiofs. The two are equal on local file systems. Elsewhere stat(1) is run once, because the lowest layers have no native addon.
 */
function unitOf(path: string, { type, bsize, frsize }: StatsFs & { readonly frsize?: number }): number {
  if (frsize) return frsize;
  if (type === ZFS || (type !== FUSE && bsize <= USUAL_BLOCK_BYTES)) return bsize;
  units ??= new LruMap(DIRECTORIES_MAX);
  const key = `${type}:${bsize}:${path}`;
  const known = units.get(key);
  if (known !== undefined) return known;
  const { stdout, error } = spawnSync('stat', ['-f', '-c', '%S', '--', path], { encoding: 'utf8', timeout: STAT_TIMEOUT_MS });
  const reported = Number(stdout);
  // Other failures may be transient.
  if (reported > 0 || (error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') units.set(key, reported || bsize);
  return reported || bsize;
}
