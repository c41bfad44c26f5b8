import type { VosUsage } from '@daos/vos';

/** Of a large limit, the slices of all targets together are at most this part, and so are half of the grants to clients. */
const SLICES_SHARE = 1 / 40;
const SLICE_BYTES_MIN = 512 * 1024;
/** Half of it lasts a stream of writes for a request to the service. Any limit gives that much while enough of it is free. */
const STREAM_BYTES = 8 * 1024 * 1024;
/** However small a target's part of the limit is, this lets several mounts buffer their writes while the container has twice as much free. */
const GRANTABLE_BYTES_MIN = 8 * 1024 * 1024;

/** Both counters end a slice: admitted bytes lack the keys, and written ones lack what is on its way. */
export interface Spent extends Pick<VosUsage, 'writtenBytes'> {
  readonly admittedBytes: number;
}

/** What a target may write under one limit until it has asked the service again. */
export class Slice {
  bytes: number;
  /** To clients, on top of the slice. */
  readonly grantableBytes: number;

  /** `limitBytes`: 0 for none. `from`: the counters when the target asked. */
  constructor(
    limitBytes: number,
    freeBytes: number,
    private readonly targetCount: number,
    private readonly from: Spent = { admittedBytes: 0, writtenBytes: 0 },
  ) {
    const share = Math.min(SLICES_SHARE * (limitBytes || Infinity), freeBytes / 4) / targetCount;
    this.bytes = freeBytes > 0 ? Math.max(STREAM_BYTES, share) : 0;
    this.shrink(freeBytes);
    this.grantableBytes = Math.max(0, 2 * share, Math.min(GRANTABLE_BYTES_MIN, freeBytes / 2));
  }

  /** The slices of all targets together stay within a quarter of what is free. */
  shrink(freeBytes: number): void {
    this.bytes = Math.min(this.bytes, Math.max(SLICE_BYTES_MIN, freeBytes / 4 / this.targetCount));
  }

  leftBytes({ admittedBytes, writtenBytes }: Spent): number {
    return this.bytes - Math.max(admittedBytes - this.from.admittedBytes, writtenBytes - this.from.writtenBytes);
  }

  isHalfSpent(spent: Spent): boolean {
    return this.bytes > 0 && this.leftBytes(spent) < this.bytes / 2;
  }
}
