import { syncFolder } from '@daos/gurt';

import { lockShard } from './shard_lock.js';
import { superblockRead, superblockWrite, type Superblock } from './superblock.js';

/** What the folder of a shard tells about it, besides the files that others read and write. */
export interface ShardFolder {
  /** Errors as of `superblockRead`. */
  superblock(): Promise<Superblock>;
  rewrite(superblock: Superblock): Promise<void>;
  /** Keeps other processes out until the result is called. DER_BUSY. */
  lock(): Promise<() => Promise<void>>;
}

/** A folder of the operating system. */
export function folderOnDisk(dir: string, paths: { readonly superblock: string; readonly owner: string }): ShardFolder {
  return {
    superblock: async () => {
      const superblock = await superblockRead(paths.superblock);
      // a killed process may have renamed it into place without syncing the directory
      await syncFolder(dir);
      return superblock;
    },
    rewrite: (superblock) => superblockWrite(paths.superblock, superblock),
    lock: () => lockShard(dir, paths.owner),
  };
}
