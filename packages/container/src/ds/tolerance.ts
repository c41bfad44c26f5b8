import { f, messageCodec } from '@daos/cart';
import { ComponentStatus, ContProp, type PoolMap, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import type { RdbTx } from '@daos/rdb';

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
 * into one domain. Such a report holds until targets enter service, which spreads the shards again.
 */
export function contTolerance(tx: RdbTx, map: PoolMap, container: Uuid): number {
  const factor = Number(contNumber(tx, container, ContProp.REDUN_FAC));
  const bytes = tx.lookup(contPath(container), ContKey.TOLERANCE);
  if (!bytes) return factor;
  const { mapVersion, failures } = codec.decode(bytes);
  const hasGrown = map.targets.some(({ status, inOutVersion }) => status === ComponentStatus.UPIN && inOutVersion > mapVersion);
  return hasGrown ? factor : Math.min(factor, failures);
}

/** Keeps the lowest report for the present map. */
export function contToleranceReport(tx: RdbTx, map: PoolMap, container: Uuid, report: ReportedTolerance): void {
  if (report.mapVersion !== map.version || report.failures >= contTolerance(tx, map, container)) return;
  tx.update(contPath(container), ContKey.TOLERANCE, codec.encode(report));
}

/** Sends a target's report to the container service. DER_NONEXIST when the container is gone, DER_UNREG from an earlier release. */
export function dsContReportTolerance(xs: TargetXstream, report: ContUuids & ReportedTolerance): Promise<void> {
  return xs.onSystem<ContUuids & ReportedTolerance, void>(ContTargetOp.REPORT_TOLERANCE, report);
}
