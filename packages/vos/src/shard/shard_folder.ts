import { syncFolder } from '@daos/gurt';

import { finishIndexRewrite, type IndexPaths } from './rewrite_index.js';
import { lockShard } from './shard_lock.js';
import { superblockRead, superblockWrite, type Superblock } from './superblock.js';

/** What the folder of a shard tells about it, besides the files that others read and write. */
export interface ShardFolder {
  /** Errors as of `superblockRead`. */
  superblock(): Promise<Superblock>;
  rewrite(superblock: Superblock): Promise<void>;
  /** Keeps other processes out until the result is called, and completes an interrupted rewrite of the index. DER_BUSY. */
  lock(): Promise<() => Promise<void>>;
}

/** A folder of the operating system. */
export function folderOnDisk(dir: string, paths: IndexPaths): ShardFolder {
  return {
    superblock: async () => {
      const superblock = await superblockRead(paths.superblock);
      // a killed process may have renamed it into place without syncing the directory
      await syncFolder(dir);
      return superblock;
    },
    rewrite: (superblock) => superblockWrite(paths.superblock, superblock),
    lock: async () => {
      const unlock = await lockShard(dir, paths.owner);
      try {
        await finishIndexRewrite(paths, await superblockRead(paths.superblock));
      } catch (error) {
        await unlock();
        throw error;
      }
      return unlock;
    },
  };
}
