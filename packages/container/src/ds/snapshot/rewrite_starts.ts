import { isDaosError, type Uuid } from '@daos/common';
import { getLogger } from '@daos/gurt';
import type { RdbTx } from '@daos/rdb';

import type { ContService } from '../cont_service.js';
import { ContKey, contPath } from '../layout.js';
import { rewriteOf } from './rewrite.js';

/**
 * A rewrite without a snapshot stops the other writers only while this leader serves a request to begin it. It has modified nothing, and
 * its client may be cut off with its handle open. Targets need no notification: they keep asking while a rewrite restrains them.
 */
export class RewriteStarts {
  /** The container of each request that is being served. */
  private readonly requests: Uuid[] = [];

  constructor(private readonly service: ContService) {}

  async serve<T>(container: Uuid, begin: () => Promise<T>): Promise<T> {
    const { requests } = this;
    requests.push(container);
    try {
      return await begin().finally(() => requests.splice(requests.indexOf(container), 1));
    } catch (error) {
      await this.endAbandoned(container);
      throw error;
    }
  }

  /** By default in all containers. A leader that cannot commit leaves this to the next one. */
  async endAbandoned(only?: Uuid): Promise<void> {
    const { service, requests } = this;
    const abandoned = (tx: RdbTx): Uuid[] =>
      service.living(tx).filter((uuid) => uuid === (only ?? uuid) && !requests.includes(uuid) && rewriteOf(tx, uuid)?.stable === 0n);
    try {
      if ((await service.pool.read(abandoned)).length === 0) return;
      await service.pool.change(async (tx) => abandoned(tx).forEach((uuid) => tx.delete(contPath(uuid), ContKey.REWRITE)));
    } catch (error) {
      if (!isDaosError(error)) throw error;
      getLogger('cont').debug(`pool ${service.pool.uuid}: cannot end the rollbacks that failed to begin: ${error.message}`);
    }
  }
}
