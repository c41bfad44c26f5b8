import type { UnitOid, Uuid } from '@daos/common';
import { isReturning } from '@daos/common/internal';
import { dsContHealth } from '@daos/container/internal';
import { isOutAfterFailure } from '@daos/pool/ds';

import { isGroupLost } from './audit.js';
import type { RunContext } from './run_context.js';

/**
 * The redundancy groups of a returning target that have had more failures than they tolerate. Their shards in service may be empty spares, so
 * what the target has is never deleted or replaced, only added to. Their container stays unclean until its owner acts: see `auditTarget`.
 */
export class LostGroups {
  /** The map version at which each container was last healthy. Undefined if it is, or has given up the data of this target. */
  private readonly since = new Map<Uuid, Promise<number | undefined>>();

  constructor(private readonly context: RunContext) {}

  async has(container: Uuid, unit: UnitOid): Promise<boolean> {
    const { context } = this;
    const since = await this.sinceOf(container);
    const rules = since === undefined ? undefined : await context.placeRules(container);
    return since !== undefined && rules !== undefined && isGroupLost(context.placement, unit, { since, faultLevel: rules.faultLevel });
  }

  private sinceOf(container: Uuid): Promise<number | undefined> {
    let found = this.since.get(container);
    if (!found) {
      found = this.ask(container);
      this.since.set(container, found);
      found.catch(() => this.since.delete(container));
    }
    return found;
  }

  private async ask(container: Uuid): Promise<number | undefined> {
    const { context } = this;
    const { xs, self, settings } = context;
    const target = settings.map.targetOf(self.rank, self.target);
    if (!target || !isReturning(target)) return undefined;
    const health = await context.askService(() => dsContHealth(xs, settings.pool, container));
    return health?.isUnclean && isOutAfterFailure(target, health.healthyVersion) ? health.healthyVersion : undefined;
  }
}
