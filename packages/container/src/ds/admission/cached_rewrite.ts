import type { Uuid } from '@daos/common';

import type { Rewrite } from '../snapshot/rewrite.js';
import { LeaderQuery } from './leader_query.js';

/** A rewrite can end without a notification: while this rank is out of the pool, or when its owner dies before the snapshot. */
const REWRITE_VALID_MS = 1000;

/** Whether a container is being rewritten, as one target knows it. */
export class CachedRewrite {
  /** Counts the events that may have begun a generation. */
  changes = 0;
  private rewrite: Rewrite | undefined;
  private validUntilMs = 0;
  private notifications = 0;
  /** The notifications that `rewrite` reflects. */
  private verified = 0;
  private readonly query: LeaderQuery;

  constructor(container: Uuid, fetch: () => Promise<Rewrite | undefined>) {
    this.query = new LeaderQuery(`the rollback state of container ${container}`, async () => {
      const { notifications } = this;
      const rewrite = await fetch();
      if (this.rewrite && this.rewrite.stable !== rewrite?.stable) this.changes++;
      this.rewrite = rewrite;
      this.verified = notifications;
      this.validUntilMs = performance.now() + REWRITE_VALID_MS;
    });
  }

  /** The service is about to change the rewrite. */
  changing(): void {
    this.changes++;
    this.notified();
  }

  notified(): void {
    this.notifications++;
  }

  /** Resolves when `restraining` is current; undefined when it is already. */
  verify(handle: Uuid): Promise<void> | undefined {
    return this.isCurrent(handle) ? undefined : this.query.until(() => this.isCurrent(handle));
  }

  /** The rewrite, unless the handle owns it. */
  restraining(handle: Uuid): Rewrite | undefined {
    return this.rewrite?.owner === handle ? undefined : this.rewrite;
  }

  isCurrent(handle: Uuid): boolean {
    return this.verified === this.notifications && (!this.restraining(handle) || performance.now() < this.validUntilMs);
  }
}
