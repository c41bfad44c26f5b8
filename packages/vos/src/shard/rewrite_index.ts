import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

import { DaosError, isDaosError, lmdbError } from '@daos/common';

import { copyCorrected, copyWithChecksums } from '../umem/integrity/index_copy.js';
import { openLmdb, type LmdbStore } from '../umem/lmdb_store.js';
import { umemFilesCheckLog, type LmdbUmemPaths } from '../umem/umem_files.js';
import { lockShard } from './shard_lock.js';
import { LAYOUT_VERSION, LayoutVersion, superblockRead, superblockWrite, syncPath, type Superblock } from './superblock.js';

/*
 * An index gets its checksums, or is repaired, as a copy that then replaces it. The original is not modified, so an interrupted rewrite
 * loses nothing. The log needs no change: its records hold keys and values without row checksums.
 */

/** The files of a shard that a rewrite touches. */
export interface IndexPaths {
  readonly superblock: string;
  readonly owner: string;
  readonly index: string;
}

/**
 * Brings a closed shard from layout 2 or later to the current one. The new superblock commits the change; `finishIndexRewrite` puts the copy in place, now
 * or after a crash. DER_BUSY, DER_NOSPACE, DER_CANCELED.
 */
export function upgradeLayout(paths: IndexPaths, signal?: AbortSignal): Promise<void> {
  return exclusively(paths, async (superblock) => {
    if (superblock.layoutVersion === LAYOUT_VERSION) return;
    if (superblock.layoutVersion < LayoutVersion.LIVE_ROWS) {
      throw new DaosError('DF_INCOMPT', `${paths.superblock} has layout version ${superblock.layoutVersion}: open the shard once first`);
    }
    if (superblock.layoutVersion < LayoutVersion.CHECKSUMS) {
      await writeCopy(paths.index, upgradedPath(paths), superblock, (from, to) => copyWithChecksums(from, to, signal));
    }
    const upgraded = { ...superblock, layoutVersion: LAYOUT_VERSION };
    await superblockWrite(paths.superblock, upgraded);
    await finishIndexRewrite(paths, upgraded);
  });
}

/** Corrects the index of a closed shard; see `copyCorrected`. DER_BUSY, DER_NOSPACE, DER_CANCELED, DER_NOTSUPPORTED without checksums. */
export function repairIndex(paths: IndexPaths & LmdbUmemPaths, signal?: AbortSignal): Promise<number> {
  return exclusively(paths, async (superblock) => {
    if (superblock.layoutVersion < LayoutVersion.CHECKSUMS) throw new DaosError('NOTSUPPORTED', `${paths.index} has no checksums`);
    const corrected = await writeCopy(paths.index, repairedPath(paths), superblock, (from, to) => copyCorrected(from, to, signal));
    await replaceIndex(repairedPath(paths), paths.index);
    // The log cannot be corrected, and only the corrected index says where it begins.
    await umemFilesCheckLog(paths, superblock.scmBytes, { hasChecksums: true });
    return corrected;
  });
}

/** Completes a rewrite that was committed, and removes the copy of one that was not. The shard must be locked. */
export async function finishIndexRewrite(paths: IndexPaths, { layoutVersion }: Superblock): Promise<void> {
  if (layoutVersion >= LayoutVersion.CHECKSUMS) {
    await replaceIndex(upgradedPath(paths), paths.index).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
  }
  await Promise.all([upgradedPath(paths), repairedPath(paths)].map(removeCopy));
}

/** Runs `work` while the shard is locked. */
export async function exclusively<T>(paths: IndexPaths, work: (superblock: Superblock) => Promise<T>): Promise<T> {
  const unlock = await lockShard(dirname(paths.index), paths.owner);
  try {
    const superblock = await superblockRead(paths.superblock);
    await finishIndexRewrite(paths, superblock);
    return await work(superblock);
  } finally {
    await unlock();
  }
}

/** The copy and its name are durable when this resolves, and gone when it rejects. */
export async function writeCopy<T>(
  index: string,
  path: string,
  { scmBytes }: Superblock,
  copy: (from: LmdbStore, to: LmdbStore) => Promise<T>,
): Promise<T> {
  const from = openLmdb(index, scmBytes);
  try {
    const to = openLmdb(path, scmBytes, { isUnsynced: true });
    const result = await copy(from, to).finally(() => to.close());
    await Promise.all([path, dirname(path)].map(syncPath));
    return result;
  } catch (error) {
    await removeCopy(path);
    throw isDaosError(error) ? error : lmdbError(error, `the copy of the index ${index}`, path);
  } finally {
    await from.close();
  }
}

async function replaceIndex(copy: string, index: string): Promise<void> {
  await rename(copy, index);
  await syncPath(dirname(index));
  await removeCopy(copy);
}

async function removeCopy(path: string): Promise<void> {
  await Promise.all([path, `${path}-lock`].map((file) => rm(file, { force: true })));
}

function upgradedPath({ index }: IndexPaths): string {
  return `${index}.upgraded`;
}

function repairedPath({ index }: IndexPaths): string {
  return `${index}.repaired`;
}
