import { objectIdToKey, type ObjectId } from '@daos/common';

import type { SessionLink } from './link.js';

/** A shared lease that one target has granted on a small array, before it read that array for a linked fetch. */
export interface LinkedGrant {
  readonly oid: ObjectId;
  readonly target: number;
  readonly shard: number;
}

/**
 * The grants of one linked fetch. The client learns an array's ID only from the reply, which a recall of its lease may overtake, so the
 * session reports every lease that ends meanwhile.
 */
export class LinkedGrants {
  private readonly ended = new Set<bigint | string>();

  constructor(
    private readonly links: ReadonlyMap<number, SessionLink>,
    /** The session has lost leases since the fetch began, or has stopped reporting. */
    private readonly isVoid: () => boolean,
  ) {}

  /** 0 without a working session there. One that fails or is replaced later counts as a loss. */
  instanceAt(target: number): bigint {
    const link = this.links.get(target);
    return link && !link.isFailing ? link.instance : 0n;
  }

  /** @internal */
  end(name: bigint | string): void {
    this.ended.add(name);
  }

  /** Whether it has lasted since it was granted. */
  stands({ oid }: LinkedGrant): boolean {
    return !this.isVoid() && !this.ended.has(objectIdToKey(oid));
  }
}
