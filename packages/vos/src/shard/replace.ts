import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

import type { Uuid } from '@daos/common';

import { unreplicatedCopy } from '../migrate/unreplicated.js';
import { checkClosed, vosPoolDestroy, vosPoolOpen } from './open_shards.js';
import { pathsOf, vosPoolCreate } from './pool_files.js';
import { superblockRead, superblockWrite, syncPath } from './superblock.js';

const NEW = '.new';

/** Where a shard is. Without `dataPath` its data file is in the directory. */
export interface ShardFilesPlace {
  readonly dir: string;
  readonly dataPath: string | undefined;
}

/**
 * Puts a new shard of the same size in the place of a closed one, and returns the paths to which the old one was moved. The new shard holds
 * only the objects without redundancy of the `spared` containers. It is built beside the old one, whose rename commits the change. DER_BUSY,
 * DER_NOSPACE, and as `vosUnreplicatedVerify`.
 */
export async function vosPoolReplace(place: ShardFilesPlace, spared: readonly Uuid[] = []): Promise<string[]> {
  const { dir, dataPath } = place;
  checkClosed(dir);
  const suffix = asideSuffix();
  const superblock = await superblockRead(superblockIn(dir));
  const { uuid, scmBytes, nvmeBytes, formatVersion: version, flags } = superblock;
  await rm(dir + NEW, { recursive: true, force: true });
  await vosPoolCreate({ dir: dir + NEW, uuid, scmBytes, nvmeBytes, version, flags, ...(dataPath && { dataPath: dataPath + NEW }) });
  if (dataPath) await syncPath(dirname(dataPath));
  if (spared.length > 0) {
    await carryOver(place, uuid, spared).catch(async (error: unknown) => {
      await vosPoolDestroy(dir + NEW);
      throw error;
    });
  }
  const { layoutVersion } = await superblockRead(superblockIn(dir + NEW));
  await superblockWrite(superblockIn(dir + NEW), { ...superblock, layoutVersion, dataPath: dataPath ?? '' });
  // a tool that opens the old shard must not write to the new data file
  if (dataPath) await superblockWrite(superblockIn(dir), { ...superblock, dataPath: dataPath + suffix });
  await move(dir, dir + suffix);
  await vosPoolFinishReplace(place, suffix);
  return dataPath ? [dir + suffix, dataPath + suffix] : [dir + suffix];
}

/** Completes a replacement that a crash has interrupted after its commit. Does nothing otherwise. */
export async function vosPoolFinishReplace({ dir, dataPath }: ShardFilesPlace, suffix = asideSuffix()): Promise<void> {
  if (existsSync(dir) || !existsSync(dir + NEW)) return;
  if (dataPath && existsSync(dataPath + NEW)) {
    if (existsSync(dataPath)) await move(dataPath, dataPath + suffix);
    await move(dataPath + NEW, dataPath);
  }
  await move(dir + NEW, dir);
}

async function carryOver({ dir, dataPath }: ShardFilesPlace, uuid: Uuid, containers: readonly Uuid[]): Promise<void> {
  const from = await vosPoolOpen({ dir, uuid, readOnly: true, ...(dataPath && { dataPath }) });
  try {
    const to = await vosPoolOpen({ dir: dir + NEW, uuid });
    await unreplicatedCopy(from, to, containers)
      .then(() => to.flush())
      .finally(() => to.close());
  } finally {
    await from.close();
  }
}

function asideSuffix(): string {
  return `.corrupt-${Date.now()}`;
}

function superblockIn(dir: string): string {
  return pathsOf(dir, undefined).superblock;
}

async function move(from: string, to: string): Promise<void> {
  await rename(from, to);
  await syncPath(dirname(to));
}
