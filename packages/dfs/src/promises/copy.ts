import { constants } from 'node:fs';
import { join } from 'node:path/posix';

import { objectIdEquals } from '@daos/common';

import type { Dfs } from '../dfs.js';
import { DfsError, isDfsError } from '../error.js';
import { pathText, type PathLike } from '../name.js';

const CHUNK_BYTES = 1_048_576;

export interface CpOptions {
  readonly recursive?: boolean;
  /** Default true: what is there is replaced. */
  readonly force?: boolean;
  readonly errorOnExist?: boolean;
  readonly dereference?: boolean;
  readonly preserveTimestamps?: boolean;
  readonly filter?: (source: string, destination: string) => boolean | Promise<boolean>;
}

/** Copies the content and mode of a file within the container. Onto itself, under any name, that changes nothing. */
export async function copyFile(dfs: Dfs, from: PathLike, to: PathLike, mode = 0): Promise<void> {
  const source = await dfs.open(from);
  try {
    const { mode: permissions } = await source.stat();
    const exclusive = (mode & constants.COPYFILE_EXCL) !== 0;
    const target = await dfs.open(to, { access: 'w', create: true, exclusive, mode: permissions & 0o7777 });
    try {
      if (objectIdEquals(target.oid, source.oid)) return;
      await target.truncate(0);
      const chunk = Buffer.alloc(CHUNK_BYTES);
      for (let at = 0, count; (count = await source.readOn(chunk, at)) > 0; at += count) await target.write(chunk.subarray(0, count), at);
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/** Copies a file, link or folder within the container. */
export async function copyTree(dfs: Dfs, from: string, to: string, options: CpOptions): Promise<void> {
  if (options.filter && !(await options.filter(from, to))) return;
  const stat = await (options.dereference ? dfs.stat(from) : dfs.lstat(from));
  if (stat.isDirectory()) {
    if (!options.recursive) throw new DfsError('EISDIR', 'cp', from, 'a folder needs "recursive"');
    if (`${to}/`.startsWith(`${from}/`)) throw new DfsError('EINVAL', 'cp', pathText(to), 'it is in the folder that is copied');
    await dfs.mkdir(to, { recursive: true, mode: stat.mode & 0o7777 });
    for await (const { name } of dfs.readdir(from)) await copyTree(dfs, join(from, name), join(to, name), options);
  } else if (await isThere(dfs, to)) {
    if (options.force === false && options.errorOnExist) throw new DfsError('EEXIST', 'cp', to);
    if (options.force === false) return;
    if (stat.isSymbolicLink()) await dfs.remove(to);
  }
  if (stat.isSymbolicLink()) return dfs.symlink(await dfs.readlink(from), to);
  if (stat.isFile()) await copyFile(dfs, from, to);
  if (options.preserveTimestamps) await dfs.utimes(to, stat.mtimeNs);
}

async function isThere(dfs: Dfs, path: string): Promise<boolean> {
  try {
    await dfs.lstat(path);
    return true;
  } catch (error) {
    if (isDfsError(error, 'ENOENT')) return false;
    throw error;
  }
}
