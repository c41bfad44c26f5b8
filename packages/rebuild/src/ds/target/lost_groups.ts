import { ComponentStatus, objectIdClass, type PoolTarget, type UnitOid, type Uuid } from '@daos/common';
import { isReturning } from '@daos/common/internal';
import { dsContHealth } from '@daos/container/internal';
import { poolPlacement, type Placement } from '@daos/placement';
import { isOutAfterFailure } from '@daos/pool/ds';

import { mapAtFailure, outageAround } from './outage.js';
import { hasFailed, isUnreplicated, readableGroup } from './placement_plan.js';
import type { RunContext } from './run_context.js';

/** The failures that a returning target was a part of, with no rebuild between them. */
interface Outage {
  readonly own: PoolTarget;
  readonly before: Placement;
  readonly targetIds: ReadonlySet<number>;
}

/**
 * The redundancy groups that lost more shards in a returning target's outage than they tolerate. Their shards in service may be empty spares, so
 * what the target has is never deleted or replaced, only added to. Their container stays unclean until its owner acts: see `auditTarget`.
 * An overestimate would bring deleted data back, so there are none if the pool map no longer shows that outage.
 */
export class LostGroups {
  private readonly outage: Outage | undefined;
  /** Whether a container is unclean, and has not given up the data of this target. */
  private readonly isWaiting = new Map<Uuid, Promise<boolean>>();

  constructor(private readonly context: RunContext) {
    this.outage = outageOf(context);
  }

  async has(container: Uuid, unit: UnitOid): Promise<boolean> {
    const { context, outage } = this;
    const rules = outage && !isUnreplicated(unit) && (await context.placeRules(container));
    if (!rules) return false;
    const failed = readableGroup(outage.before, unit, rules).filter(({ targetId }) => outage.targetIds.has(targetId));
    const isOwn = failed.some(({ targetId, shard }) => targetId === outage.own.id && shard === unit.shard);
    return isOwn && failed.length > objectIdClass(unit.oid).allowedFailures && this.waitsFor(container, outage.own);
  }

  private waitsFor(container: Uuid, own: PoolTarget): Promise<boolean> {
    const { context } = this;
    let found = this.isWaiting.get(container);
    if (!found) {
      found = context
        .askService(() => dsContHealth(context.xs, context.settings.pool, container))
        .then((health) => health?.isUnclean === true && isOutAfterFailure(own, health.healthyVersion));
      this.isWaiting.set(container, found);
      found.catch(() => this.isWaiting.delete(container));
    }
    return found;
  }
}

function outageOf({ self, settings: { map } }: RunContext): Outage | undefined {
  const own = map.targetOf(self.rank, self.target);
  const before = own && isReturning(own) && mapAtFailure(map, own);
  if (!before) return undefined;
  const { first, last } = outageAround(map, own.failSeq);
  // A drained target has stayed a source.
  const wasDrained = (one: PoolTarget): boolean => !hasFailed(one) && !isReturning(one) && one.status !== ComponentStatus.UPIN;
  const failed = map.targets.filter((one) => first <= one.failSeq && one.failSeq <= last && !wasDrained(one));
  return { own, before: poolPlacement(before), targetIds: new Set(failed.map(({ id }) => id)) };
}
