import { GROUP_SIZE_MAX, objectClassById, objectIdClassId, type ObjectId } from '@daos/common';

/** What a dkey or akey is charged beyond its own bytes: about its row in the index. */
export const USAGE_PER_KEY_BYTES = 128;

/** What is known of the bytes that a container shard uses; see `Usage`. */
export interface VosUsage {
  /** False after the shard was opened, until the first count. The bounds then cover only what was written since. */
  readonly isCounted: boolean;
  readonly lowBytes: number;
  readonly highBytes: number;
  /** All that was written since the shard was opened. */
  readonly writtenBytes: number;
}

/**
 * Bounds of the bytes of a container shard's current keys and values. Versions that are overwritten or punched do not count, whether a
 * snapshot keeps them or not. Nothing is stored.
 *
 * An update raises both bounds. What an overwrite or a punch hides is not looked up, so it only lowers the low bound. A count of all
 * visible values (`countUsage`) brings them together again.
 */
export class Usage implements VosUsage {
  highBytes = 0;
  writtenBytes = 0;
  /** At most this much of `highBytes` is no longer visible. */
  private hiddenBytes = 0;
  /** The same for each count that is under way. */
  private readonly counts = new Set<{ hiddenBytes: number }>();

  constructor(public isCounted: boolean) {}

  get lowBytes(): number {
    return Math.max(0, this.highBytes - this.hiddenBytes);
  }

  wrote(bytes: number): void {
    this.highBytes += bytes;
    this.writtenBytes += bytes;
  }

  /** Without `bytesMax`: any amount. */
  hid(bytesMax = Infinity): void {
    this.hiddenBytes += bytesMax;
    if (this.counts.size > 0) for (const count of this.counts) count.hiddenBytes += bytesMax;
  }

  /** A rebuild has copied data here, or a transaction was rolled back. The next count tells what that has made visible. */
  invalidate(): void {
    // a high bound of 0 would look exact
    this.highBytes++;
    this.hid();
  }

  /** Adopts the result of a scan. It may or may not have seen what was modified while it ran. */
  async count(scan: () => Promise<number>): Promise<number> {
    const [meanwhile, writtenBefore] = [{ hiddenBytes: 0 }, this.writtenBytes];
    this.counts.add(meanwhile);
    try {
      const bytes = await scan();
      const written = this.writtenBytes - writtenBefore;
      this.highBytes = bytes + written;
      this.hiddenBytes = meanwhile.hiddenBytes + written;
      this.isCounted = true;
      return bytes;
    } finally {
      this.counts.delete(meanwhile);
    }
  }
}

/** The part of an object's bytes that one shard is charged, so that replicas and parity add nothing to the sum over all shards. */
export function usageShareOf(oid: ObjectId): number {
  const found = objectClassById(objectIdClassId(oid));
  if (!found || found.groupSize === GROUP_SIZE_MAX) return 1;
  return (found.kind === 'ec' ? found.dataCells : 1) / found.groupSize;
}
