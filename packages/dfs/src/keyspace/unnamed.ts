import type { Transaction } from '@daos/client';
import { DaosError, objectIdToKey, type ObjectId } from '@daos/common';
import { errorMessage, getLogger } from '@daos/gurt';

import type { FileSystem } from '../file_system.js';
import type { Inode } from '../layout.js';
import type { Change } from '../names/change.js';
import { dropNamed } from '../names/hard_link.js';
import { isReference } from '../names/shared_inodes.js';
import type { Orphans } from '../vfs/store/orphans.js';
import type { ContentVersion } from './annotation.js';
import { writeBlocks } from './blocks.js';
import type { Entry } from './entries.js';

const log = getLogger('dfs');

/** Where the data of a file is. */
export type FileData = Pick<Inode, 'oid' | 'chunkSize'>;

/** Data that is completely stored, and has no name yet. */
export interface Staged extends ContentVersion, FileData {
  /** Adds to the commit that takes the data over whatever ends its present ownership. Throws if it has been freed. */
  handOver(tx: Transaction): Promise<void>;
}

/**
 * Files without a name: new ones that are being written, and replaced ones that this client is still reading. Both are recorded as
 * orphans of its session, so any other client frees them if this one dies.
 */
export class UnnamedFiles {
  private readonly pins = new Map<bigint, { count: number; mayBeOrphan: boolean }>();

  constructor(
    private readonly fs: FileSystem,
    private readonly orphans: Orphans,
  ) {}

  /** Stores a stream in a new file and passes it to `use`. The file is freed unless a commit in `use` has taken it over. */
  async stage<T>(parent: Inode, source: AsyncIterable<Uint8Array>, use: (staged: Staged) => Promise<T>): Promise<T> {
    const { fs, orphans } = this;
    const file = { oid: await fs.newFileOid(parent), chunkSize: parent.chunkSize };
    const { oid } = file;
    let isOffered = false;
    const handOver = async (tx: Transaction): Promise<void> => {
      if (!(await orphans.isRecorded(tx, oid))) throw new DaosError('STALE', 'the data was freed while this client sent no heartbeat');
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
      await this.free(oid, !isOffered);
      throw error;
    }
  }

  /** Keeps the data of a file when this client removes or replaces it, until the result is called. */
  pin(oid: ObjectId): () => Promise<void> {
    const key = objectIdToKey(oid);
    const pin = this.pins.get(key) ?? { count: 0, mayBeOrphan: false };
    this.pins.set(key, pin);
    pin.count++;
    return async () => {
      if (--pin.count > 0) return;
      this.pins.delete(key);
      if (pin.mayBeOrphan) await this.free(oid, false);
    };
  }

  /** Frees a file in the commit that removes its entry, unless it has other names or is pinned. */
  async drop(change: Change, { named }: Entry): Promise<void> {
    const pin = isReference(named) ? undefined : this.pins.get(objectIdToKey(named.oid));
    if (!pin) return dropNamed(change, this.fs, [named]);
    pin.mayBeOrphan = true;
    // The last reader may finish before the commit.
    change.defer(this.pin(named.oid));
    await this.orphans.join();
    await this.orphans.record(change.tx, named.oid, true);
  }

  /** Unless the file is known to have no other owner, the record decides: the outcome of a commit can be unknown. Never rejects. */
  private async free(oid: ObjectId, isUnowned: boolean): Promise<void> {
    const { fs, orphans } = this;
    try {
      await fs.container.runTx(async (tx) => {
        if (!isUnowned && !(await orphans.isRecorded(tx, oid))) return tx.abort();
        await fs.openDirectoryObject(oid).punch(tx);
        await orphans.record(tx, oid, false);
      });
    } catch (error) {
      log.warn(`an unnamed file will be freed only after this session has ended: ${errorMessage(error)}`);
    }
    orphans.forget(oid);
  }
}
