import type { RpcHandler } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';

/**
 * A target closes a pool's shard to repair it, upgrade it or replace its device, without waiting for the requests that it has admitted.
 * Storage fails those with DER_NO_HDL or DER_SHUTDOWN, which are final for a client although its handle is still valid.
 */
export class ShardClosings {
  private count = 0;

  /** Call it in the turn in which the target drops its handles of a shard: requests that begin later cannot obtain them. */
  began(): void {
    this.count++;
  }

  /**
   * Has interrupted requests fail with DER_INPROGRESS, which tells clients to resend, and that a modification may have been applied.
   * If the handle is really gone, the next attempt reports that.
   */
  retryable<Req, Rep>(handler: RpcHandler<Req, Rep>): RpcHandler<Req, Rep> {
    return (request) => {
      const { count } = this;
      const reply = handler(request);
      if (!(reply instanceof Promise)) return reply;
      return reply.catch((cause: unknown) => {
        if (count === this.count || !isDaosError(cause, 'NO_HDL', 'SHUTDOWN')) throw cause;
        throw new DaosError('INPROGRESS', `a shard was closed during the request: ${cause.detail}`, { cause });
      });
    };
  }
}
