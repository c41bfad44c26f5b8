import { existsSync, statSync } from 'node:fs';
import { rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

import { BioFile } from '@daos/bio';
import { StaleDataError } from '@daos/bio/internal';
import { diskError, isDaosError, type DaosError } from '@daos/common';
import { syncFolder } from '@daos/gurt';

import { umemFilesCheckData } from '../umem/umem_files.js';
import { DataGeneration } from '../value/data_generation.js';
import { checkClosed } from './open_shards.js';
import { checkDataCapacity, pathsOf, vosPoolCreate } from './pool_files.js';
import type { ShardFilesPlace } from './replace.js';
import { folderOnDisk } from './shard_folder.js';
import { shardSize } from './sizes.js';
import { LayoutVersion, superblockRead, type Superblock } from './superblock.js';

/** The superblock of a shard while it is reset: an interrupted reset can be repeated, with the same sizes. */
const FORMER_SUPERBLOCK = 'superblock.lost';

/** What it takes to create an empty shard like another. */
export interface ShardShape {
  readonly scmBytes: number;
  readonly nvmeBytes: number;
  readonly version: number;
  readonly flags: number;
}

/** Whether a directory holds a shard whose creation has completed. Throws when that cannot be determined. */
export function vosPoolExists(dir: string): boolean {
  return statSync(pathsOf(dir, undefined).superblock, { throwIfNoEntry: false }) !== undefined;
}

/** Undefined when the shard's superblock is missing or damaged. */
export async function vosPoolShape(dir: string): Promise<ShardShape | undefined> {
  try {
    const superblock = await superblockRead(vosPoolExists(dir) ? pathsOf(dir, undefined).superblock : join(dir, FORMER_SUPERBLOCK));
    const { scm, nvme } = shardSize(superblock);
    return { scmBytes: scm, nvmeBytes: nvme, version: superblock.formatVersion, flags: superblock.flags };
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST', 'DF_INVAL')) throw error;
    return undefined;
  }
}

/** Why the data file of a closed shard cannot serve, if so. Changes nothing. Faults of the index are left to `vosPoolOpen`. */
export async function vosPoolDataFault({ dir, dataPath }: ShardFilesPlace): Promise<DaosError | undefined> {
  const paths = pathsOf(dir, dataPath);
  const superblock = await superblockRead(paths.superblock).catch(() => undefined);
  if (!superblock || superblock.nvmeBytes === 0) return undefined;
  try {
    const file = await BioFile.open(paths.data);
    return await stalenessOf(file, { dir, dataPath }, superblock).finally(() => file.close());
  } catch (error) {
    return diskError(error, `open ${paths.data}`);
  }
}

async function stalenessOf(file: BioFile, { dir, dataPath }: ShardFilesPlace, superblock: Superblock): Promise<DaosError | undefined> {
  const paths = pathsOf(dir, dataPath);
  const hasChecksums = superblock.layoutVersion >= LayoutVersion.CHECKSUMS;
  try {
    checkDataCapacity(file, paths.data, superblock.nvmeBytes);
    checkClosed(dir);
    const unlock = await folderOnDisk(dir, paths).lock();
    await umemFilesCheckData(paths, superblock.scmBytes, { hasChecksums, dataFile: new DataGeneration(file, paths.data, false) }).finally(
      unlock,
    );
    return undefined;
  } catch (error) {
    return error instanceof StaleDataError ? error : undefined;
  }
}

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

/**
 * Replaces a closed shard, index included, with an empty one of the same sizes. It is durable when the promise resolves.
 * @deprecated It erases the index before the new shard exists. Use `vosPoolReplace`.
 */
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
