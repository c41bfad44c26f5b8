import { DaosError } from '@daos/common';

import { VosFlag } from './ops/flags.js';
import { shardSize, type ShardCapacity } from './shard/sizes.js';
import { scmReserve } from './space_reserve.js';
import { TierFullError, type VosTier } from './tier.js';
import type { Umem } from './umem/umem.js';
import type { DataStore } from './value/data_store.js';

/** What was accepted but is not durable yet is bounded: the caller must slow down. */
const PENDING_BYTES_MAX = 256 * 1024 * 1024;
/** Estimates of what a modification adds to the index, beyond keys and values. */
export const SPACE_PER_UPDATE_BYTES = 512;
export const SPACE_PER_VALUE_BYTES = 256;
const REBUILD_PERCENT_MAX = 99;
/** These may use what is set aside. */
const SYSTEM_FLAGS = VosFlag.CRIT | VosFlag.REMOVE;

export interface IndexSpaceOptions {
  readonly isReadOnly?: boolean;
  readonly isSmall?: boolean;
}

/**
 * Room in a shard: `totalBytes` of pages of the index, and the data file. Of both, clients may use all but the system's
 * share, and all but a rebuild's share unless they are one. Rebuilds and the system may also use the overdraft.
 */
export class IndexSpace {
  private reserveBytes: number;
  private overdraftBytes = 0;
  private readonly isSmall: boolean;
  private readonly isReadOnly: boolean;
  private extraIndexBytes = 0;
  private extraFileBytes = 0;
  private rebuildPercent = 0;
  /** The pages of removed rows count as used until a checkpoint. */
  private hasRemovedRows = false;
  private checkpoints = 0;

  constructor(
    private readonly umem: Umem,
    private readonly data: DataStore,
    private sizeBytes: number,
    { isReadOnly = false, isSmall = false }: IndexSpaceOptions = {},
  ) {
    this.isReadOnly = isReadOnly;
    this.isSmall = isSmall;
    this.reserveBytes = scmReserve(sizeBytes, isSmall);
  }

  get totalBytes(): number {
    return this.sizeBytes;
  }

  /** Applies the sizes of the superblock to both tiers. */
  resize(capacity: ShardCapacity): void {
    const { scm, nvme } = shardSize(capacity);
    this.sizeBytes = scm;
    this.overdraftBytes = capacity.scmBytes - scm;
    this.reserveBytes = scmReserve(scm, this.isSmall);
    this.data.setSize(nvme);
  }

  get freeBytes(): number {
    return Math.max(0, this.totalBytes - this.umem.usedBytes());
  }

  /** What only the system may use, of the index and of the data file. */
  get systemBytes(): { readonly index: number; readonly file: number } {
    return { index: this.reserveBytes + this.extraIndexBytes, file: this.data.reserveBytes + this.extraFileBytes };
  }

  /** What only rebuilds may use. */
  get rebuildBytes(): { readonly index: number; readonly file: number } {
    return { index: this.rebuildShare(this.totalBytes), file: this.rebuildShare(this.data.totalBytes) };
  }

  /** Sets the share of the space that only rebuilds may use. DER_INVAL above 99 percent. */
  setRebuildPercent(percent: number): void {
    if (!Number.isInteger(percent) || percent < 0 || percent > REBUILD_PERCENT_MAX) {
      throw new DaosError('INVAL', `invalid rebuild space reservation of ${percent}%: must be 0 to ${REBUILD_PERCENT_MAX}`);
    }
    this.rebuildPercent = percent;
  }

  /** Sets more aside for the system, beyond its share. DER_INVAL when there is not so much. */
  setSystemExtra(indexBytes: number, fileBytes: number): void {
    const indexMax = this.totalBytes - this.reserveBytes;
    const fileMax = this.data.totalBytes - this.data.reserveBytes;
    if (!(indexBytes >= 0 && indexBytes <= indexMax && fileBytes >= 0 && fileBytes <= fileMax)) {
      throw new DaosError(
        'INVAL',
        `cannot reserve ${indexBytes} index bytes and ${fileBytes} data bytes for the system: the limits are ${indexMax} and ${fileMax}`,
      );
    }
    this.extraIndexBytes = indexBytes;
    this.extraFileBytes = fileBytes;
  }

  /**
   * Throws DER_NOSPACE when an update of about so many bytes would not leave the shares of others alone,
   * DER_OVERLOAD_RETRY when too much is on its way to the disk.
   */
  checkUpdate(indexBytes: number, fileBytes: number, flags: number): void {
    this.checkPending(indexBytes, fileBytes);
    if (flags & SYSTEM_FLAGS) return this.checkIndex(indexBytes);
    if (this.umem.shortage) throw this.umem.shortage;
    const isRebuild = (flags & VosFlag.REBUILD) !== 0;
    const index = this.systemBytes.index + (isRebuild ? 0 : this.rebuildShare(this.totalBytes));
    if (this.umem.usedBytes() + indexBytes > this.totalBytes - index + (isRebuild ? this.overdraftBytes : 0)) {
      throw new TierFullError('scm', `${this.freeBytes} of ${this.totalBytes} bytes of the index are free, ${index} are reserved`);
    }
    if (fileBytes === 0) return;
    const { usedBytes, totalBytes } = this.data;
    const file = this.systemBytes.file + (isRebuild ? 0 : this.rebuildShare(totalBytes));
    if (usedBytes + fileBytes > totalBytes - file + (isRebuild ? this.data.overdraftBytes : 0)) {
      throw new TierFullError('nvme', `${this.data.freeBytes} of ${totalBytes} bytes of the data file are free, ${file} are reserved`);
    }
  }

  /** A punch may use the reserve. Throws DER_NOSPACE when that is used up, too; DER_NO_PERM when nothing may change. */
  checkPunch(bytes: number): void {
    this.checkPending(bytes, 0);
    this.checkIndex(bytes);
  }

  /** Aggregation or garbage collection may have removed rows. */
  rowsRemoved(): void {
    this.hasRemovedRows = true;
  }

  /** True when removed data still counts as used in the tier. For the index, starts the checkpoint that releases its pages. */
  hastenRelease(tier: VosTier): boolean {
    if (tier === 'nvme') return this.data.hasUnsettledFrees;
    if (this.hasRemovedRows) {
      this.hasRemovedRows = false;
      this.checkpoints++;
      // the index reports a failed checkpoint itself
      const ended = (): void => void this.checkpoints--;
      this.umem.absorb().then(ended, ended);
    }
    return this.checkpoints > 0;
  }

  /** Throws DER_NO_PERM when nothing may change. */
  checkWritable(): void {
    if (this.isReadOnly) throw new DaosError('NO_PERM', 'the shard is open read-only');
  }

  private checkIndex(bytes: number): void {
    if (this.umem.usedBytes() + bytes > this.totalBytes + this.overdraftBytes)
      throw new DaosError('NOSPACE', 'the index and its reserve are full');
  }

  private rebuildShare(bytes: number): number {
    return Math.floor((bytes * this.rebuildPercent) / 100);
  }

  /** One update alone may be larger than what may wait, or it could never be made. */
  private checkPending(indexBytes: number, fileBytes: number): void {
    this.checkWritable();
    const pending = this.umem.pendingBytes() + this.data.pendingBytes;
    if (pending + indexBytes + (pending > 0 ? fileBytes : 0) > PENDING_BYTES_MAX) {
      throw new DaosError('OVERLOAD_RETRY', `${pending} bytes are waiting to become durable`);
    }
  }
}
