import { MapOp, STATUS_MOVING, objectIdClass, poolMapUpdate, type UnitOid, type Uuid } from '@daos/common';
import { dsContReportLoss, dsContReportTolerance } from '@daos/container/ds';
import { poolPlacement, type Placement } from '@daos/placement';

import { groupTolerance, isBeyondRepair, isUnreplicated, type PlaceRules } from './placement_plan.js';
import type { RunContext } from './run_context.js';

/**
 * What a source's scan finds out about the state after the rebuild. The container service has to know it before the run finishes: from then
 * on the empty shards of a lost object are in service, and further ranks can be excluded.
 */
export class Findings {
  private readonly damaged = new Set<Uuid>();
  /** The failures that the weakest object tolerates, where that is less than its class promises. */
  private readonly weakened = new Map<Uuid, number>();
  /** Undefined unless the pool will lack targets. */
  private readonly shrunk: Placement | undefined;

  constructor(private readonly context: RunContext) {
    const { map } = context.settings;
    const moving = map.targetsByStatus(STATUS_MOVING).map(({ id }) => id);
    const finished = poolMapUpdate(map, MapOp.FINISH_REBUILD, moving, { excludeRank: true }).map;
    this.shrunk = finished.activeTargetCount() < finished.targets.length ? poolPlacement(finished) : undefined;
  }

  checkRepairable(container: Uuid, unit: UnitOid, rules: Pick<PlaceRules, 'faultLevel'>): void {
    if (isBeyondRepair(this.context.placement, unit, this.context.self, rules)) this.damaged.add(container);
  }

  checkSpread(container: Uuid, unit: UnitOid, rules: Pick<PlaceRules, 'faultLevel'>): void {
    if (!this.shrunk || isUnreplicated(unit)) return;
    const failures = groupTolerance(this.shrunk, unit, rules);
    if (failures < Math.min(objectIdClass(unit.oid).allowedFailures, this.weakened.get(container) ?? Infinity))
      this.weakened.set(container, failures);
  }

  async report(): Promise<void> {
    const { xs, settings } = this.context;
    const { pool, map } = settings;
    for (const container of this.damaged) await this.context.askService(() => dsContReportLoss(xs, pool, container));
    for (const [container, failures] of this.weakened) {
      await this.context.askService(() => dsContReportTolerance(xs, { pool, container, mapVersion: map.version, failures }));
    }
  }
}
