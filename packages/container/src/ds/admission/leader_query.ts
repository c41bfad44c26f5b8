import { DaosError, isDaosError } from '@daos/common';

/** A reply is outdated only when the state changed while it was in flight, which rarely happens twice in a row. */
const ATTEMPTS_MAX = 3;

/** A query to the container service that refreshes cached state. Concurrent requests share one RPC. */
export class LeaderQuery {
  private running: Promise<void> | undefined;

  constructor(
    /** What is queried, for error messages. */
    private readonly subject: string,
    private readonly refresh: () => Promise<void>,
  ) {}

  /** Refreshes until `isCurrent`. DER_AGAIN when that takes too many attempts, DER_NO_HDL when the container is gone. */
  async until(isCurrent: () => boolean): Promise<void> {
    for (let attempts = 0; !isCurrent(); attempts++) {
      if (attempts === ATTEMPTS_MAX) throw new DaosError('AGAIN', `${this.subject} changed while it was queried`);
      try {
        await (this.running ??= this.refresh().finally(() => (this.running = undefined)));
      } catch (error) {
        // clients take DER_NONEXIST for a missing key
        throw isDaosError(error, 'NONEXIST') ? new DaosError('NO_HDL', error.detail, { cause: error }) : error;
      }
    }
  }
}
