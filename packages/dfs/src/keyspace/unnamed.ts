import type { Transaction } from '@daos/client';
import { DaosError } from '@daos/common';

import type { FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import type { ContentVersion } from './annotation.js';
import { writeBlocks, type Chunks } from './blocks.js';

/** Data that is completely stored, and has no name yet. */
export interface Staged extends ContentVersion, Pick<Inode, 'chunkSize'> {
  /** Adds to the commit that takes the data over whatever ends its present ownership. Throws if it has been freed. */
  handOver(tx: Transaction): Promise<void>;
}

/** Stores a stream in a new orphan and passes it to `use`. The file is freed unless a commit in `use` has taken it over. */
export async function stage<T>(fs: FileSystem, parent: Inode, source: Chunks, use: (staged: Staged) => Promise<T>): Promise<T> {
  const { orphans } = fs;
  const file = { oid: await fs.newOid(parent, { isFile: true }), chunkSize: parent.chunkSize };
  const { oid } = file;
  const checkGeneration = fs.generationCheck();
  let isOffered = false;
  const handOver = async (tx: Transaction): Promise<void> => {
    if (!(await orphans.isRecorded(tx, oid))) throw new DaosError('STALE', 'the data was freed while this client was not responding');
    checkGeneration();
    isOffered = true;
    await orphans.record(tx, oid, false);
  };
  try {
    await orphans.join();
    await fs.container.runTx((tx) => orphans.record(tx, oid, true));
    const array = fs.openFileArray(file, 'rw');
    const size = await writeBlocks(array, 0, source);
    const { maxEpoch } = await array.stat();
    const result = await use({ ...file, size, epoch: maxEpoch, handOver });
    orphans.forget(oid);
    return result;
  } catch (error) {
    await orphans.free(oid, !isOffered);
    throw error;
  }
}
