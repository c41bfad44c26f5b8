import { DaosError, GRANT_PER_INDEX_BYTE, GRANT_SMALL_BYTES } from '@daos/common';
import { AvailableShare, availableBytes, capacityBytes } from '@daos/common/internal';
import { assert } from '@daos/gurt';

import { VosFlag } from './ops/flags.js';
import { shardSize, type ShardCapacity, type TierBytes } from './shard/sizes.js';
import { SpaceGrants } from './space_grants.js';
import { scmReserve } from './space_reserve.js';
import { FULL_REMEDY, TierFullError, type VosTier } from './tier.js';
import type { VosTierSpace } from './types.js';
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
/** Of the system's reserve, what no update that adds to the use can take. */
const PUNCH_SHARE = 1 / 3;
const NO_ROOM = { index: 0, file: 0 };

/** Bytes that clients may still use of each tier. */
interface TierRoom {
  readonly index: number;
  readonly file: number;
}

/** What clients may use of each tier, while the data file has `totalBytes`. */
interface ClientLimits {
  readonly totalBytes: number;
  readonly index: number;
  readonly file: number;
}

export interface IndexSpaceOptions {
  readonly isReadOnly?: boolean;
  readonly isSmall?: boolean;
}

/**
 * Room in a shard: `totalBytes` of pages of the index, and the data file. Of both, clients may use all but the system's
 * share, and all but a rebuild's share unless they are one. Rebuilds and the system may also use the overdraft.
 *
 * With `isShared` the index may outgrow its size, and borrows the excess from the data file. Nothing is stored about the loan: it is what
 * the index uses beyond its size, so it shrinks again with the index.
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
  private isSharing = false;
  /** Undefined after a change of sizes or shares. */
  private limits: ClientLimits | undefined;
  private readonly grants = new SpaceGrants();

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

  /** Includes `lentBytes`. */
  get totalBytes(): number {
    return this.sizeBytes + this.lentBytes;
  }

  get isShared(): boolean {
    return this.isSharing;
  }

  /**
   * What is reported as moved from the data file to the index: the loan, and the index's part of the free space, so that both tiers
   * approach full together. A half-empty index gets none.
   */
  get lentBytes(): number {
    if (!this.isSharing) return 0;
    const used = this.umem.usedBytes();
    const { index, file } = this.room;
    const headroom = Math.min(used, (Math.max(0, index + file) * used) / (used + this.data.usedBytes + 1));
    return Math.floor(Math.max(0, Math.min(headroom - index, file)));
  }

  /** What clients can still put into each tier of a shared shard. The two overlap. */
  get sharedRoom(): TierBytes {
    const { index, file } = this.room;
    return { scm: Math.max(0, index + Math.max(0, file)), nvme: Math.max(0, file + Math.min(0, index)) };
  }

  /** An index that has a loan keeps sharing: without it, not even a punch would fit. */
  setShared(isShared: boolean): void {
    this.isSharing = (isShared && this.data.totalBytes > 0) || (this.isSharing && this.room.index < 0);
  }

  /** Decides where small values go, before an update is measured: to the data file, while only the index is short. Returns the room. */
  steerValues(): TierRoom {
    const { data, room } = this;
    const { index, file } = this.capacity;
    const isSpilling = room.index < AvailableShare.SPILLING * index && room.file > AvailableShare.SPILLING * file;
    data.takesSmallValues = file > 0 && !this.isSharing && isSpilling;
    return room;
  }

  /** Applies the sizes of the superblock to both tiers. */
  resize(capacity: ShardCapacity): void {
    const { scm, nvme } = shardSize(capacity);
    this.sizeBytes = scm;
    this.overdraftBytes = capacity.scmBytes - scm;
    this.reserveBytes = scmReserve(scm, this.isSmall);
    this.data.setSize(nvme);
    this.limits = undefined;
  }

  get freeBytes(): number {
    return Math.max(0, this.totalBytes - this.umem.usedBytes());
  }

  /** Both tiers as they are reported. Without a loan, what that makes available is exactly what `checkUpdate` admits. */
  get tiers(): Record<VosTier, VosTierSpace> {
    const { data, systemBytes: system, rebuildBytes: rebuild, lentBytes: lent, capacity } = this;
    const scm = { totalBytes: this.totalBytes, freeBytes: this.freeBytes, systemBytes: system.index, rebuildBytes: rebuild.index };
    const nvme = {
      totalBytes: data.totalBytes - lent,
      freeBytes: data.freeBytes - lent,
      systemBytes: system.file,
      rebuildBytes: rebuild.file,
    };
    const holds = (tier: VosTierSpace, limit: number, usedBytes: number): boolean =>
      capacityBytes(tier) === Math.max(0, limit) && availableBytes(tier) === Math.max(0, limit - usedBytes);
    assert(
      lent > 0 || (holds(scm, capacity.index, this.umem.usedBytes()) && holds(nvme, capacity.file, data.usedBytes)),
      'the capacity of a tier is what is used plus what is available',
    );
    return { scm, nvme };
  }

  /** What only the system may use, of the index and of the data file. */
  get systemBytes(): { readonly index: number; readonly file: number } {
    return { index: this.reserveBytes + this.extraIndexBytes, file: this.data.reserveBytes + this.extraFileBytes };
  }

  /** What only rebuilds may use. */
  get rebuildBytes(): { readonly index: number; readonly file: number } {
    return { index: this.rebuildShare(this.sizeBytes), file: this.rebuildShare(this.data.totalBytes) };
  }

  /** Sets the share of the space that only rebuilds may use. DER_INVAL above 99 percent. */
  setRebuildPercent(percent: number): void {
    if (!Number.isInteger(percent) || percent < 0 || percent > REBUILD_PERCENT_MAX) {
      throw new DaosError('INVAL', `invalid rebuild space reservation of ${percent}%: must be 0 to ${REBUILD_PERCENT_MAX}`);
    }
    this.rebuildPercent = percent;
    this.limits = undefined;
  }

  /** Sets more aside for the system, beyond its share. DER_INVAL when there is not so much. */
  setSystemExtra(indexBytes: number, fileBytes: number): void {
    const indexMax = this.sizeBytes - this.reserveBytes;
    const fileMax = this.data.totalBytes - this.data.reserveBytes;
    if (!(indexBytes >= 0 && indexBytes <= indexMax && fileBytes >= 0 && fileBytes <= fileMax)) {
      throw new DaosError(
        'INVAL',
        `cannot reserve ${indexBytes} index bytes and ${fileBytes} data bytes for the system: the limits are ${indexMax} and ${fileMax}`,
      );
    }
    this.extraIndexBytes = indexBytes;
    this.extraFileBytes = fileBytes;
    this.limits = undefined;
  }

  /**
   * Throws DER_NOSPACE when an update of about so many bytes would not leave the shares of others alone,
   * DER_OVERLOAD_RETRY when too much is on its way to the disk.
   */
  checkUpdate(indexBytes: number, fileBytes: number, flags: number, room = this.room): void {
    this.checkPending(indexBytes, fileBytes);
    if (flags & SYSTEM_FLAGS) return this.checkIndex(indexBytes);
    if (flags & VosFlag.FREEING) return this.checkIndex(indexBytes + this.reserveBytes * PUNCH_SHARE);
    if (this.umem.shortage) throw this.umem.shortage;
    const extra = this.extraRoom(flags);
    const index = room.index - indexBytes + extra.index;
    const file = room.file - fileBytes + extra.file;
    if (index < 0 && !(this.isSharing && index + file >= 0)) throw this.full('scm');
    if (fileBytes > 0 && file < 0) throw this.full('nvme');
  }

  /** See `VosObjects.grantSpace`. */
  grant(holder: string, wantedBytes: number, owedBytes: number): number {
    const { room, grantShares: share } = this;
    const byIndex = this.isSharing ? (room.index + room.file) / (share.index + share.file) : room.index / share.index;
    const freeBytes = this.umem.shortage || this.isReadOnly ? 0 : Math.min(byIndex, share.file > 0 ? room.file : Infinity);
    return this.grants.renew(holder, wantedBytes, owedBytes, freeBytes, performance.now());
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

  /** What clients may still use of the size of each tier; negative when it is exceeded. */
  private get room(): TierRoom {
    const { index, file } = this.capacity;
    return { index: index - this.umem.usedBytes(), file: file - this.data.usedBytes };
  }

  private get capacity(): ClientLimits {
    return this.limits?.totalBytes === this.data.totalBytes ? this.limits : this.renewLimits();
  }

  private renewLimits(): ClientLimits {
    const { systemBytes: system, rebuildBytes: rebuild } = this;
    const { totalBytes } = this.data;
    return (this.limits = {
      totalBytes,
      index: this.sizeBytes - system.index - rebuild.index,
      file: totalBytes - system.file - rebuild.file,
    });
  }

  /** What a kind of update may use beyond `room`. A granted one gets half of the system's share, for the error of its estimate. */
  private extraRoom(flags: number): { readonly index: number; readonly file: number } {
    const { grants } = this;
    if (flags & VosFlag.REBUILD) {
      return { index: this.rebuildBytes.index + this.overdraftBytes, file: this.rebuildBytes.file + this.data.overdraftBytes };
    }
    if (flags & VosFlag.GRANTED) return { index: this.reserveBytes / 2, file: this.data.reserveBytes / 2 };
    if (grants.bytes === 0) return NO_ROOM;
    grants.expire(performance.now());
    const share = this.grantShares;
    return { index: -grants.bytes * share.index, file: -grants.bytes * share.file };
  }

  /** The bytes of each tier that one granted byte reserves. */
  private get grantShares(): { readonly index: number; readonly file: number } {
    const { data } = this;
    return { index: 1 / GRANT_PER_INDEX_BYTE + (data.takes(GRANT_SMALL_BYTES) ? 0 : 1), file: data.totalBytes > 0 ? 1 : 0 };
  }

  private full(tier: VosTier): TierFullError {
    const { systemBytes: system, rebuildBytes: rebuild, data } = this;
    const [name, what, free, total, reserved] =
      tier === 'scm'
        ? ['metadata tier (SCM)', 'index', this.freeBytes, this.totalBytes, system.index + rebuild.index]
        : ['data tier (NVMe)', 'data file', data.freeBytes, data.totalBytes, system.file + rebuild.file];
    return new TierFullError(
      tier,
      `the ${name} is full: ${free} of ${total} bytes of the ${what} are free, ${reserved} are reserved; ${FULL_REMEDY}`,
    );
  }

  private checkIndex(bytes: number): void {
    const borrowable = this.isSharing ? this.data.totalBytes + this.data.overdraftBytes - this.data.usedBytes : 0;
    if (this.umem.usedBytes() + bytes > this.sizeBytes + this.overdraftBytes + borrowable)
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
