import { mkdir, open, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { copyUnchanged } from '../umem/integrity/index_copy.js';
import type { UmemDataFile } from '../umem/umem.js';
import { checkClosed, poolOpen } from './open_shards.js';
import { pathsOf } from './pool_files.js';
import { exclusively, writeCopy } from './rewrite_index.js';
import { SCM_BYTES_MAX } from './sizes.js';
import { superblockWrite } from './superblock.js';

const DIRECTORY = 'detached';
const CHUNK_BYTES = 1024 * 1024;
/** The replay of the log drops what it has for the data file. */
const LOST_FILE: UmemDataFile = {
  isLost: true,
  read: () => Promise.resolve(new Uint8Array(0)),
  write: () => Promise.resolve(),
  flush: () => Promise.resolve(),
};

/**
 * Copies the index of a closed shard whose data file cannot be read, and returns the directory of the copy. That opens as a shard in
 * which the values of the data file fail with DER_NVME_IO. The original stays as it is, because its disk may return. DER_BUSY,
 * DER_NOSPACE, DER_CANCELED.
 */
export async function vosIndexDetach(dir: string, signal: AbortSignal): Promise<string> {
  const copy = join(dir, DIRECTORY);
  const [from, to] = [pathsOf(dir, undefined), pathsOf(copy, undefined)];
  checkClosed(dir);
  await vosDetachedRemove(dir);
  try {
    await exclusively(from, async (superblock) => {
      await mkdir(copy);
      // with shared tiers, the index may have outgrown its own
      const scmBytes = Math.min(superblock.scmBytes + superblock.nvmeBytes, SCM_BYTES_MAX);
      const detached = { ...superblock, scmBytes, nvmeBytes: 0, dataPath: '' };
      await writeCopy(from.index, to.index, detached, (source, destination) => copyUnchanged(source, destination, signal));
      for (const log of [0, 1] as const) await copyLog(from.logs[log], to.logs[log]);
      await superblockWrite(to.superblock, detached);
      await (await poolOpen({ dir: copy, uuid: superblock.uuid }, { dataFile: LOST_FILE })).close();
    });
    return copy;
  } catch (error) {
    await vosDetachedRemove(dir);
    throw error;
  }
}

/** Removes the detached index of a shard, if it has one. DER_BUSY while that is open. */
export async function vosDetachedRemove(dir: string): Promise<void> {
  checkClosed(join(dir, DIRECTORY));
  await rm(join(dir, DIRECTORY), { recursive: true, force: true });
}

async function copyLog(from: string, to: string): Promise<void> {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  const source = await open(from, 'r');
  try {
    const copy = await open(to, 'w');
    try {
      for (let at = 0; ;) {
        const { bytesRead } = await source.read(chunk, 0, CHUNK_BYTES, at);
        // the log is then written past the page cache
        if (bytesRead === 0) return await copy.sync();
        at += (await copy.write(chunk, 0, bytesRead, at)).bytesWritten;
      }
    } finally {
      await copy.close();
    }
  } finally {
    await source.close();
  }
}
