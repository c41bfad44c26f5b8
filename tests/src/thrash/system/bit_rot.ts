// Finds stored bytes on a disk, and changes them behind the engine's back.
import { closeSync, fsyncSync, openSync, readSync, readdirSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';

import type { Disk } from './disks.js';
import { runTool } from './host.js';

const BLOCK_BYTES = 4 << 20;
const DATA_FILE = /(^|\/)vos-\d+\.data$/;

export interface Location {
  readonly path: string;
  readonly offset: number;
}

/** The files that hold the data tier of a disk. */
export function dataFilesOf(disk: Disk): string[] {
  if (typeof disk !== 'string') return [disk.image];
  const names = readdirSync(disk, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => DATA_FILE.test(name)).map((name) => join(disk, name));
}

/** For each pattern, where the files have it. One that straddles two blocks is missed. */
export async function locate(paths: readonly string[], patterns: readonly Buffer[]): Promise<Location[][]> {
  const found = patterns.map((): Location[] => []);
  const [block, hole] = [Buffer.alloc(BLOCK_BYTES), Buffer.alloc(BLOCK_BYTES)];
  for (const path of paths) {
    await using file = await open(path);
    for (let start = 0; ; start += BLOCK_BYTES) {
      const { bytesRead } = await file.read(block, 0, BLOCK_BYTES, start);
      if (bytesRead === 0) break;
      if (block.equals(hole)) continue;
      const bytes = block.subarray(0, bytesRead);
      for (const [i, pattern] of patterns.entries())
        for (let at = bytes.indexOf(pattern); at >= 0; at = bytes.indexOf(pattern, at + 1)) found[i]?.push({ path, offset: start + at });
    }
  }
  return found;
}

/** Flips a bit of the pattern's first byte. False if the place holds something else by now. Nothing may write to it meanwhile. */
export function flip({ path, offset }: Location, pattern: Buffer, bit: number): boolean {
  const fd = openSync(path, 'r+');
  try {
    const stored = Buffer.alloc(pattern.length);
    readSync(fd, stored, 0, stored.length, offset);
    if (!stored.equals(pattern)) return false;
    writeSync(fd, Buffer.of(stored.readUint8(0) ^ (1 << bit)), 0, 1, offset);
    fsyncSync(fd);
    return true;
  } finally {
    closeSync(fd);
  }
}

/** A loop device has a cache above its image. */
export function dropCache(disk: Disk): void {
  if (typeof disk !== 'string') runTool('blockdev', '--flushbufs', disk.path);
}
