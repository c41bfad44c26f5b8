import type { QuotaState } from './reports.js';

const RESERVE_BYTES = 1024 * 1024;
/** More than the slices, grants and amendments of all targets can add to a container that has reached its limit. */
const OVERSHOOT_SHARE = 1 / 8;
const OVERSHOOT_BYTES_PER_TARGET = 16 * 1024 * 1024;

/**
 * What transactions that free space may write on a target beyond the quota, such as a shortened list, or the entry of a version that becomes
 * current. Nothing else uses it. They free more on other targets, so it is refilled for as long as the container as a whole does not grow
 * further than other writes could have made it. Only a client that misstates its intent gets beyond that.
 */
export class FreeingReserve {
  /** The last figures did not allow a refill. */
  isExceeded = false;
  private leftBytes = RESERVE_BYTES;
  private ceilingBytes = Infinity;
  private usedBytes = 0;

  get isSpent(): boolean {
    return this.leftBytes <= 0;
  }

  spend(bytes: number): void {
    this.leftBytes -= bytes;
  }

  observe({ usedBytes, targetCount }: QuotaState, isFull: boolean): void {
    const ceilingBytes = usedBytes * (1 + OVERSHOOT_SHARE) + targetCount * OVERSHOOT_BYTES_PER_TARGET;
    this.ceilingBytes = isFull ? Math.min(this.ceilingBytes, ceilingBytes) : Infinity;
    // A rollback can take it beyond the ceiling. What was freed since may then be spent.
    const earnedBytes = Math.min(usedBytes, this.usedBytes) <= this.ceilingBytes ? Infinity : Math.max(0, this.usedBytes - usedBytes);
    this.leftBytes = Math.min(RESERVE_BYTES, this.leftBytes + earnedBytes);
    [this.usedBytes, this.isExceeded] = [usedBytes, this.isSpent];
  }
}
