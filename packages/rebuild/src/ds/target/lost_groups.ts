import type { PoolMap, PoolTarget, UnitOid, Uuid } from '@daos/common';
import { dsContPlacement } from '@daos/container/ds';
import { dsContHealth } from '@daos/container/internal';
import type { TargetXstream } from '@daos/engine';
import { dsPoolFailureMaps } from '@daos/pool/internal';

import { FailureHistory, type Holder } from './failure_history.js';
import { isUnreplicated } from './placement_plan.js';

/** Makes a request of the pool's leader. Undefined when its container is gone. */
type Ask = <T>(request: () => Promise<T>) => Promise<T | undefined>;

interface Unclean {
  readonly faultLevel: number;
  /** The map version at which it was last healthy. The data of earlier failures was rebuilt or given up. */
  readonly since: number;
  readonly history: FailureHistory;
}

/**
 * The redundancy groups that have lost more shards than they tolerate, and of which some failed targets have one. Their shards in service may be
 * empty spares, so those of the failed targets are kept or handed over, and a copy only adds to its destination. Their container stays
 * unclean until its owner acts: see `auditTarget`.
 */
export class LostGroups {
  private readonly containers = new Map<Uuid, Promise<Unclean | undefined>>();
  private readonly healthyVersions = new Map<Uuid, number>();
  private fetched: FailureHistory | undefined;

  constructor(
    private readonly xs: TargetXstream,
    private readonly pool: Uuid,
    private readonly map: PoolMap,
    private readonly failed: readonly PoolTarget[],
    private readonly ask: Ask,
  ) {}

  async history(): Promise<FailureHistory> {
    this.fetched ??= new FailureHistory(await this.ask(() => dsPoolFailureMaps(this.xs, this.pool)));
    return this.fetched;
  }

  /** Whether a container can have any. */
  async mayBeIn(container: Uuid): Promise<boolean> {
    return this.failed.length > 0 && (await this.uncleanOf(container)) !== undefined;
  }

  async has(container: Uuid, unit: UnitOid): Promise<boolean> {
    return (await this.holders(container, unit)).length > 0;
  }

  /** Whether that target has this very shard of one, and not just a leftover of it. */
  async isHeldBy(own: PoolTarget, container: Uuid, unit: UnitOid): Promise<boolean> {
    return (await this.holders(container, unit)).some(({ targetId, shard }) => targetId === own.id && shard === unit.shard);
  }

  /**
   * As `isHeldBy`, for a group that has too few shards in service. Its container is still healthy if that target's fault domain has several
   * of them, and then only an accepted loss has given them up.
   */
  async dependsOn(own: PoolTarget, container: Uuid, unit: UnitOid): Promise<boolean> {
    if (await this.uncleanOf(container)) return this.isHeldBy(own, container, unit);
    return own.failSeq > (this.healthyVersions.get(container) ?? 0);
  }

  private async holders(container: Uuid, unit: UnitOid): Promise<Holder[]> {
    const unclean = this.failed.length > 0 && !isUnreplicated(unit) && (await this.uncleanOf(container));
    return unclean ? unclean.history.holdersOfLost(this.map, this.failed, unit, unclean, unclean.since) : [];
  }

  private uncleanOf(container: Uuid): Promise<Unclean | undefined> {
    let found = this.containers.get(container);
    if (!found) {
      found = this.ask(() => this.query(container));
      this.containers.set(container, found);
      found.catch(() => this.containers.delete(container));
    }
    return found;
  }

  private async query(container: Uuid): Promise<Unclean | undefined> {
    const { xs, pool } = this;
    const { isUnclean, healthyVersion: since } = await dsContHealth(xs, pool, container);
    this.healthyVersions.set(container, since);
    if (!isUnclean) return undefined;
    return { since, faultLevel: (await dsContPlacement(xs, pool, container)).redundancyLevel, history: await this.history() };
  }
}
