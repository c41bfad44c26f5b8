import { isDaosError, type Epoch } from '@daos/common';

import type { DcLease } from './lease.js';

/** The leases that one modification relies on, from before it is sent until it is decided. */
export class Reliance {
  /** The last epoch that it may get; undefined: any. */
  until: Epoch | undefined;
  private readonly leases: DcLease[] = [];
  private isOver = false;

  /** False when the lease does not hold now. */
  add(lease: DcLease): boolean {
    const until = lease.take();
    if (until === undefined) return false;
    this.leases.push(lease);
    if (this.until === undefined || until < this.until) this.until = until;
    return true;
  }

  /** Nobody waits for the modification any more. Unless it `isDecided`, it may still be made. */
  end(isDecided = true): void {
    if (this.isOver) return;
    this.isOver = true;
    for (const lease of this.leases) lease.release(isDecided);
  }

  /** As `end`, after an error. True when the modification was refused for its leases: they were over. */
  failed(error: unknown, isDecided: boolean): boolean {
    this.end(isDecided);
    if (this.leases.length === 0 || !isDecided || !isDaosError(error, 'EP_RO')) return false;
    for (const lease of this.leases) lease.forget();
    return true;
  }
}
