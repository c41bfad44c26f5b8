import { objectIdToKey, type ObjectId } from '@daos/common';
import { LruMap } from '@daos/gurt';

/** A directory keeps at most this many files on its own targets, and this much of their data. Further files spread over the pool. */
export const NEAR_FILES_MAX = 2048;
const NEAR_BYTES_MAX = 128 * 1024 * 1024;
/** A client that creates fewer files in a directory gains less than counting its entries costs. */
const FILES_BEFORE_COUNT = 4;
/** Any number of clients may write to an existing directory at once, so each takes only this part of the headroom. */
const GUEST_PART = 1 / 8;
const DIRECTORIES_MAX = 16_384;

interface Share {
  /** The part of its targets' headroom that this client lets the directory take. */
  readonly part: number;
  /** Files that this client has created in the directory. Removed ones count too, because they may only have been moved. */
  created: number;
  /** Other entries, when they were last counted. */
  others: number;
  /** The value of `created` at which they are counted again. */
  countAt: number;
}

/**
 * Bounds the files that a directory puts on its redundancy group: their load, and the data that they may yet receive, which no
 * measurement of free space shows.
 *
 * No count is stored, so each client keeps an estimate. The creator of a
 * directory starts at zero. Any other client counts the entries in the background, each time that its own files have doubled, and leaves
 * placement to chance until it knows. Many clients together therefore exceed the share by a small factor, whatever their number.
 */
export class DirectoryShares {
  private readonly shares = new LruMap<bigint, Share>(DIRECTORIES_MAX);

  /** `countEntries` may stop at `NEAR_FILES_MAX`. */
  constructor(private readonly countEntries: (directory: ObjectId) => Promise<number>) {}

  addNew(directory: ObjectId): void {
    this.shares.set(objectIdToKey(directory), { part: 1, created: 0, others: 0, countAt: Infinity });
  }

  /** Counts a new file that may store `bytes` in its first chunk; the headroom fits `capacity` of them. True within the share. */
  take(directory: ObjectId, bytes: number, capacity: number): boolean {
    const key = objectIdToKey(directory);
    let share = this.shares.get(key);
    if (!share) this.shares.set(key, (share = { part: GUEST_PART, created: 0, others: Infinity, countAt: FILES_BEFORE_COUNT }));
    const filesMax = Math.min(NEAR_FILES_MAX, NEAR_BYTES_MAX / bytes, capacity * share.part);
    if (++share.created >= share.countAt && share.created < filesMax) void this.count(directory, share);
    return share.created + share.others <= filesMax;
  }

  private async count(directory: ObjectId, share: Share): Promise<void> {
    const { created } = share;
    share.countAt = Infinity;
    // Placement is only an optimization: the create itself reports a failure of the directory's targets.
    const entries = await this.countEntries(directory).catch(() => undefined);
    share.others = entries === undefined || entries >= NEAR_FILES_MAX ? Infinity : Math.max(0, entries - created);
    if ((entries ?? 0) < NEAR_FILES_MAX) share.countAt = 2 * created;
  }
}
