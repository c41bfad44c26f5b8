import type { VosPoolInfo } from '@daos/vos';

/** A shard has grown when it uses this share and these bytes more than after its last aggregation. */
const GROWTH_SHARE = 1 / 8;
export const GROWTH_BYTES_MIN = 16 * 1024 * 1024;

/**
 * Paces aggregation on a target that is never idle, as heap growth paces a garbage collector. Without it, overwrites would fill the pool,
 * and so the host's file system, up to the space pressure threshold, however little live data there is.
 */
export class GrowthWatch {
  private baseBytes = Infinity;

  hasGrown(info: VosPoolInfo): boolean {
    const bytes = usedBytes(info);
    this.baseBytes = Math.min(this.baseBytes, bytes);
    return bytes > this.baseBytes * (1 + GROWTH_SHARE) + GROWTH_BYTES_MIN;
  }

  aggregated(info: VosPoolInfo): void {
    this.baseBytes = usedBytes(info);
  }
}

function usedBytes({ scm, nvme }: VosPoolInfo): number {
  return scm.totalBytes - scm.freeBytes + nvme.totalBytes - nvme.freeBytes;
}
