import type { VerbContext, VerbResult } from '@daos/control/cli';
import type { DfsDirectory } from '@daos/dfs';
import { encodeByteText } from '@daos/gurt';

import { containerPlace, errnoFailure } from '../container_path.js';
import { entriesOf, openFolder } from '../entries.js';
import { withMounts } from '../mounts.js';

/** `daos filesystem scan`: what a container holds, in figures. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const place = containerPlace(context);
  const { dirName } = context.options;
  const path = typeof dirName === 'string' ? dirName : place.path;
  const tell = (text: string): void => context.io.print(`DFS scanner: ${text}\n`);
  tell(`Start (${stampText(new Date())})`);
  const startedMs = performance.now();
  const figures = new Figures();
  await withMounts(context, 'ro', async (mounts) => {
    const files = await mounts.at(place);
    await figures.addFolder(await files.directory(encodeByteText(path)), 1, context.signal);
  }).catch((error: unknown) => {
    throw errnoFailure('failed to scan', error);
  });
  const { fileCount, symlinks, directories, depth, bytes, largest, widest } = figures;
  tell(`Done! (runtime: ${Math.floor((performance.now() - startedMs) / 1000)} sec)`);
  tell(`${fileCount + symlinks + directories} scanned objects`);
  tell(`${fileCount} files`);
  tell(`${symlinks} symlinks`);
  tell(`${directories} directories`);
  tell(`${depth} max tree depth`);
  tell(`${bytes} bytes of total data`);
  tell(`${fileCount === 0 ? 0 : bytes / BigInt(fileCount)} bytes per file on average`);
  tell(`${largest} bytes is largest file size`);
  tell(`${widest} entries in the largest directory`);
  return {
    json: {
      files: fileCount,
      symlinks,
      directories,
      max_depth: depth,
      total_bytes: bytes,
      largest_file: largest,
      largest_directory: widest,
    },
  };
}

/** `2026-11-23-04:02:56`. */
export function stampText(at: Date): string {
  const two = (value: number): string => String(value).padStart(2, '0');
  const time = [at.getHours(), at.getMinutes(), at.getSeconds()].map(two).join(':');
  return `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())}-${time}`;
}

class Figures {
  fileCount = 0;
  symlinks = 0;
  directories = 0;
  depth = 0;
  bytes = 0n;
  largest = 0n;
  widest = 0;

  async addFolder(folder: DfsDirectory, depth: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    this.directories++;
    this.depth = Math.max(this.depth, depth);
    const entries = await entriesOf(folder);
    this.widest = Math.max(this.widest, entries.length);
    for (const entry of entries) {
      if (entry.stat.isSymbolicLink()) this.symlinks++;
      else if (entry.stat.isDirectory()) {
        const child = openFolder(entry);
        await this.addFolder(child, depth + 1, signal).finally(() => child.close());
      } else {
        this.fileCount++;
        this.bytes += entry.stat.size;
        if (entry.stat.size > this.largest) this.largest = entry.stat.size;
      }
    }
  }
}
