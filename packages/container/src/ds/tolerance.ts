import { f, messageCodec } from '@daos/cart';
import { ComponentStatus, ContProp, DaosError, STATUS_MOVING, type PoolMap, type Uuid } from '@daos/common';
import { isInService } from '@daos/common/internal';
import type { TargetXstream } from '@daos/engine';
import { domainsMissingSince } from '@daos/pool/ds';
import { isMissing } from '@daos/pool/internal';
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
 * The fault domains that a container may lose: its redundancy factor, or fewer if several shards of an object are in one domain. The end
 * of each rebuild reports that for the objects that exist, and the map bounds it for later ones.
 */
export function contTolerance(tx: RdbQueries, map: PoolMap, container: Uuid): number {
  const factor = Number(contNumber(tx, container, ContProp.REDUN_FAC));
  const reported = Math.min(factor, reportOf(tx, map, container)?.failures ?? factor);
  const level = map.faultLevel(Number(contNumber(tx, container, ContProp.REDUN_LVL)));
  // In a pool that is too small for its redundancy, a container cannot have objects.
  if (reported === 0 || map.placeCount(level) <= factor) return reported;
  const remaining = map.domainsOf(level).filter((domain) => map.targetsOf(domain).some((one) => isInService(one) || isMissing(one)));
  return Math.max(0, Math.min(reported, remaining.length - 1));
}

/** DER_RF when more fault domains await a rebuild than the container tolerates, and one has failed since `healthyVersion`. */
export function contCheckTolerance(tx: RdbQueries, map: PoolMap, container: Uuid, healthyVersion: number): void {
  if (!map.targets.some(isMissing)) return;
  const level = Number(contNumber(tx, container, ContProp.REDUN_LVL));
  // A report already accounts for the failures before it.
  const missing = domainsMissingSince(map, level, Math.max(healthyVersion, reportOf(tx, map, container)?.mapVersion ?? 0));
  const tolerance = contTolerance(tx, map, container);
  if (missing > tolerance) throw new DaosError('RF', `${missing} fault domains await a rebuild, and the container tolerates ${tolerance}`);
}

/** An earlier release left the report in place when targets entered service. */
function reportOf(tx: RdbQueries, map: PoolMap, container: Uuid): ReportedTolerance | undefined {
  const bytes = tx.lookup(contPath(container), ContKey.TOLERANCE);
  const report = bytes && codec.decode(bytes);
  if (!report) return undefined;
  const hasGrown = map.targets.some(({ status, inOutVersion }) => status === ComponentStatus.UPIN && inOutVersion > report.mapVersion);
  return hasGrown ? undefined : report;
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
