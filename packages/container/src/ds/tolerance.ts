import { f, messageCodec } from '@daos/cart';
import { ComponentStatus, ContProp, STATUS_MOVING, type PoolMap, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import type { RdbQueries, RdbTx } from '@daos/rdb';

import { contNumber } from './cont_props.js';
import { ContKey, contPath } from './layout.js';
import { ContTargetOp, type ContUuids } from './target_op.js';

/** The failures that a container's weakest object tolerates under one pool map. */
export interface ReportedTolerance {
  readonly mapVersion: number;
  readonly failures: number;
}

const codec = messageCodec({ mapVersion: f.u32, failures: f.u32 });

/**
 * The fault domains that a container may lose: its redundancy factor, or fewer if a rebuild had to put several shards of an object
 * into one domain. The end of each rebuild replaces that number; an earlier release left it in place when targets entered service.
 */
export function contTolerance(tx: RdbQueries, map: PoolMap, container: Uuid): number {
  const factor = Number(contNumber(tx, container, ContProp.REDUN_FAC));
  const bytes = tx.lookup(contPath(container), ContKey.TOLERANCE);
  if (!bytes) return factor;
  const { mapVersion, failures } = codec.decode(bytes);
  const hasGrown = map.targets.some(({ status, inOutVersion }) => status === ComponentStatus.UPIN && inOutVersion > mapVersion);
  return hasGrown ? factor : Math.min(factor, failures);
}

/** Whether more fault domains have failed in the map `next` than the container's weakest object tolerates under `map`. */
export function contExceedsTolerance(tx: RdbTx, map: PoolMap, next: PoolMap, container: Uuid): boolean {
  const tolerance = contTolerance(tx, map, container);
  const level = map.faultLevel(Number(contNumber(tx, container, ContProp.REDUN_LVL)));
  return tolerance < contNumber(tx, container, ContProp.REDUN_FAC) && next.failedDomainCount(level) > tolerance;
}

/**
 * The sources of a rebuild report what their objects will tolerate when it has finished. That is stored together with the map that ends
 * the rebuild, so no exclusion is judged without it. Until then it is kept in memory, since a new leader repeats the rebuild.
 */
export class ToleranceReports {
  private mapVersion = 0;
  private readonly lowest = new Map<Uuid, number>();

  /** Engines of earlier releases report after the rebuild. */
  add(tx: RdbTx, map: PoolMap, container: Uuid, { mapVersion, failures }: ReportedTolerance): void {
    if (mapVersion !== map.version) return;
    if (map.targetsByStatus(STATUS_MOVING).length === 0) {
      if (failures < contTolerance(tx, map, container)) store(tx, container, { mapVersion, failures });
      return;
    }
    if (mapVersion !== this.mapVersion) this.lowest.clear();
    this.mapVersion = mapVersion;
    this.lowest.set(container, Math.min(failures, this.lowest.get(container) ?? Infinity));
  }

  /** The rebuild for `map` ends with the map `next`. */
  finish(tx: RdbTx, map: PoolMap, next: PoolMap, containers: readonly Uuid[]): void {
    for (const container of containers) {
      const failures = map.version === this.mapVersion ? this.lowest.get(container) : undefined;
      if (failures !== undefined) store(tx, container, { mapVersion: next.version, failures });
      else if (tx.lookup(contPath(container), ContKey.TOLERANCE)) tx.delete(contPath(container), ContKey.TOLERANCE);
    }
  }
}

function store(tx: RdbTx, container: Uuid, report: ReportedTolerance): void {
  tx.update(contPath(container), ContKey.TOLERANCE, codec.encode(report));
}

/** Sends a target's report to the container service. DER_NONEXIST when the container is gone. */
export function dsContReportTolerance(xs: TargetXstream, report: ContUuids & ReportedTolerance): Promise<void> {
  return xs.onSystem<ContUuids & ReportedTolerance, void>(ContTargetOp.REPORT_TOLERANCE, report);
}
