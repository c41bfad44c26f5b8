import type { PoolMap, PoolTarget, UnitOid, Uuid } from '@daos/common';
import { dsContPlacement } from '@daos/container/ds';
import { dsContHealth, dsContRedundancyFactor } from '@daos/container/internal';
import type { TargetXstream } from '@daos/engine';
import { isOutAfterFailure } from '@daos/pool/ds';

import { Outage, widestOutage } from './outage.js';
import { isUnreplicated } from './placement_plan.js';

/** Makes a request about a container. Undefined when that is gone. */
type Ask = <T>(request: () => Promise<T>) => Promise<T | undefined>;

/** An unclean container, and the failed targets whose data it has not given up. */
interface Waiting {
  readonly faultLevel: number;
  readonly targetIds: ReadonlySet<number>;
  /** Set if the map no longer shows what has made it unclean, as after a rank has failed again: all failures after this version count. */
  readonly since: number | undefined;
}

/**
 * The redundancy groups that lost more shards than they tolerate in the outage of some failed targets. Their shards in service may be empty
 * spares, so those of the failed targets are kept or handed over, and a copy only adds to its destination. Their container stays unclean
 * until its owner acts: see `auditTarget`. Where this overestimates, deleted data comes back.
 */
export class LostGroups {
  private readonly outages = new Map<Outage, PoolTarget[]>();
  private readonly containers = new Map<Uuid, Promise<Waiting | undefined>>();

  constructor(
    private readonly xs: TargetXstream,
    private readonly pool: Uuid,
    private readonly map: PoolMap,
    private readonly failed: readonly PoolTarget[],
    private readonly ask: Ask,
  ) {}

  /** Whether a container can have any. */
  async mayBeIn(container: Uuid): Promise<boolean> {
    return this.failed.length > 0 && (await this.waitingOf(container)) !== undefined;
  }

  /** Whether one of the failed targets had a shard of such a group. */
  async has(container: Uuid, unit: UnitOid): Promise<boolean> {
    return (await this.holders(container, unit)).length > 0;
  }

  /** Whether that target had this very shard, and not just a leftover of it. */
  async isHeldBy(own: PoolTarget, container: Uuid, unit: UnitOid): Promise<boolean> {
    return (await this.holders(container, unit)).some(({ targetId, shard }) => targetId === own.id && shard === unit.shard);
  }

  private async holders(container: Uuid, unit: UnitOid): Promise<{ readonly targetId: number; readonly shard: number }[]> {
    const waiting = this.failed.length > 0 && !isUnreplicated(unit) && (await this.waitingOf(container));
    if (!waiting) return [];
    return [...this.byOutage()].flatMap(([outage, targets]) => {
      if (!outage.hasExceeded(unit, waiting, waiting.since)) return [];
      return outage
        .groupOf(unit, waiting)
        .filter(({ targetId }) => waiting.targetIds.has(targetId) && targets.some(({ id }) => id === targetId));
    });
  }

  private byOutage(): ReadonlyMap<Outage, readonly PoolTarget[]> {
    for (const target of this.outages.size === 0 ? this.failed : []) {
      const outage = [...this.outages.keys()].find((one) => one.includes(target)) ?? new Outage(this.map, target.failSeq);
      this.outages.set(outage, [...(this.outages.get(outage) ?? []), target]);
    }
    return this.outages;
  }

  private waitingOf(container: Uuid): Promise<Waiting | undefined> {
    let found = this.containers.get(container);
    if (!found) {
      found = this.ask(() => this.query(container));
      this.containers.set(container, found);
      found.catch(() => this.containers.delete(container));
    }
    return found;
  }

  private async query(container: Uuid): Promise<Waiting | undefined> {
    const { xs, pool, map } = this;
    const { isUnclean, healthyVersion } = await dsContHealth(xs, pool, container);
    const awaited = this.failed.filter((target) => isOutAfterFailure(target, healthyVersion));
    if (!isUnclean || awaited.length === 0) return undefined;
    const { redundancyLevel: faultLevel } = await dsContPlacement(xs, pool, container);
    const isExplained = widestOutage(map, { faultLevel }, healthyVersion) > (await dsContRedundancyFactor(xs, pool, container));
    return { faultLevel, targetIds: new Set(awaited.map(({ id }) => id)), since: isExplained ? undefined : healthyVersion };
  }
}
