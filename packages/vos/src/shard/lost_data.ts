import { existsSync } from 'node:fs';
import { rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

import { syncFolder } from '@daos/gurt';

import { pathsOf, vosPoolCreate } from './pool_files.js';
import { superblockRead } from './superblock.js';

/** The superblock of a shard while it is reset: an interrupted reset can be repeated, with the same sizes. */
const FORMER_SUPERBLOCK = 'superblock.lost';

/** Whether a shard needs `vosPoolReset`: its data file does not exist, or a reset was interrupted. Throws when that cannot be determined. */
export async function vosPoolHasLostData(dir: string, dataPath: string | undefined): Promise<boolean> {
  if (existsSync(join(dir, FORMER_SUPERBLOCK))) return true;
  const { superblock, data } = pathsOf(dir, dataPath);
  if ((await superblockRead(superblock)).nvmeBytes === 0) return false;
  try {
    await stat(data);
    return false;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return true;
    throw error;
  }
}

/** Replaces a closed shard, index included, with an empty one of the same sizes. It is durable when the promise resolves. */
export async function vosPoolReset(dir: string, dataPath: string | undefined): Promise<void> {
  const { superblock } = pathsOf(dir, dataPath);
  const former = join(dir, FORMER_SUPERBLOCK);
  if (existsSync(superblock)) await rename(superblock, former);
  await syncFolder(dir);
  const { uuid, scmBytes, nvmeBytes, formatVersion: version, flags } = await superblockRead(former);
  await vosPoolCreate({ dir, uuid, scmBytes, nvmeBytes, version, flags, ...(dataPath !== undefined && { dataPath }) });
  await rm(former);
  await syncFolder(dir);
}
