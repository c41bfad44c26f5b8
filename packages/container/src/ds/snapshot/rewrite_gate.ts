import { DaosError, type Uuid } from '@daos/common';
import type { RdbTx } from '@daos/rdb';
import { RwLock } from '@daos/rsvc';

import type { ContService } from '../cont_service.js';

/**
 * Makes a change of a container's `Rewrite` take effect on all targets at once. They are notified before the commit, and their next
 * request makes a query that waits for the outcome. The pool service is not locked meanwhile: a silent rank must not keep clients out.
 */
export class RewriteGate {
  private readonly lock = new RwLock();
  private notified: { readonly container: Uuid; readonly term: unknown } | undefined;

  constructor(private readonly service: ContService) {}

  /** `commit` calls `check` in its transaction. */
  change<T>(container: Uuid, commit: () => Promise<T>): Promise<T> {
    const { pool, host } = this.service;
    return this.lock.write(async () => {
      this.notified = { container, term: pool.leaderTerm };
      try {
        await host.rewriteChanging(this.service.ranks(), pool.uuid, container);
        return await commit();
      } finally {
        this.notified = undefined;
      }
    });
  }

  /** Another leader would have answered the queries with the old state. */
  check(): void {
    if (this.notified?.term !== this.service.pool.leaderTerm) throw new DaosError('NOTLEADER', 'the leader changed during a rollback');
  }

  isChanging(container: Uuid): boolean {
    return this.notified?.container === container;
  }

  query<T>(read: (tx: RdbTx) => T): Promise<T> {
    return this.lock.read(() => this.service.pool.read(read));
  }
}
