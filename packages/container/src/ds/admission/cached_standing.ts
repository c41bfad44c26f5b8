import type { Uuid } from '@daos/common';

import { GRANT_IS_READ_ONLY, GRANT_IS_REPLACEABLE } from '../../types.js';
import type { ContGrant } from '../cont_service.js';
import type { Standing } from '../snapshot/generation.js';
import type { CachedRewrite } from './cached_rewrite.js';
import { LeaderQuery } from './leader_query.js';

/** Whether a handle is of its container's generation, as one target knows it. It fetches the grant again after each change of a rewrite. */
export class CachedStanding {
  standing: Standing;
  private readonly handle: Uuid;
  /** The changes of the rewrite that `standing` reflects. */
  private verified: number | undefined;
  private readonly query: LeaderQuery;

  /** `mayBeStale`: a notification may have overtaken the grant. */
  constructor(
    private readonly rewrite: CachedRewrite,
    grant: Pick<ContGrant, 'handle' | 'capas'>,
    mayBeStale: boolean,
    fetch: () => Promise<Pick<ContGrant, 'capas'>>,
  ) {
    this.handle = grant.handle;
    this.standing = standingIn(grant);
    this.verified = mayBeStale ? undefined : rewrite.changes;
    this.query = new LeaderQuery(`the generation of container handle ${grant.handle}`, async () => {
      // Only the query of the rewrite waits for the outcome of a change that was announced.
      while (!rewrite.isCurrent(grant.handle)) await rewrite.verify(grant.handle);
      const { changes } = rewrite;
      if (changes !== this.verified) this.standing = standingIn(await fetch());
      this.verified = changes;
    });
  }

  /** Resolves when `standing` and the rewrite are current; undefined when they are already. */
  verify(): Promise<void> | undefined {
    return this.isCurrent() ? undefined : this.query.until(() => this.isCurrent());
  }

  private isCurrent(): boolean {
    return this.verified === this.rewrite.changes && this.rewrite.isCurrent(this.handle);
  }
}

function standingIn({ capas }: Pick<ContGrant, 'capas'>): Standing {
  if (capas & GRANT_IS_REPLACEABLE) return 'replaceable';
  return capas & GRANT_IS_READ_ONLY ? 'readOnly' : 'current';
}
