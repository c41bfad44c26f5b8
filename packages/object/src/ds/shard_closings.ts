import { DaosError, isDaosError } from '@daos/common';

/**
 * A target closes a pool's shard to repair it, upgrade it or replace its device, without waiting for the requests that it has admitted.
 * Storage fails those with DER_NO_HDL or DER_SHUTDOWN, which are final for a client although its handle is still valid.
 */
export class ShardClosings {
  private closings = 0;

  get count(): number {
    return this.closings;
  }

  /** Call it in the turn in which the target drops its handles of a shard: requests that begin later cannot obtain them. */
  began(): void {
    this.closings++;
  }

  /**
   * The error of a request that began when `count` was `countBefore`. An interrupted one gets DER_INPROGRESS, which tells clients to
   * resend, and that a modification may have been applied. If the handle is really gone, the next attempt reports that.
   */
  errorFor(cause: unknown, countBefore: number): unknown {
    if (countBefore === this.count || !isDaosError(cause, 'NO_HDL', 'SHUTDOWN')) return cause;
    return new DaosError('INPROGRESS', `a shard was closed during the request: ${cause.detail}`, { cause });
  }
}
