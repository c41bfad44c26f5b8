import { MapOp, isDaosError, uuidGenerate } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import { changeTargets, mapRulesOf } from '../membership/map_change.js';
import { planTargetsChange, withoutReturning, type TargetsChange } from '../membership/map_plan.js';
import { exclusionObjection } from '../membership/self_heal.js';
import type { PoolService } from '../service/pool_service.js';
import type { Exclusion } from './exclusion_plan.js';

/**
 * Lets writes go on without a rank, before failure detection has declared it dead. Its data is rebuilt only if it stays away. Returns why
 * it was not excluded, if so. `isStillDue` is asked last.
 */
export async function excludeEarly(service: PoolService, exclusion: Exclusion, isStillDue: () => boolean): Promise<string | undefined> {
  const { rank, sacrifices } = exclusion;
  const change: TargetsChange = { op: MapOp.EXCLUDE, targets: [{ rank }], source: 'detection', absence: 'unplanned' };
  return excludeUnless(service, change, (tx) => (isStillDue() ? costOf(service, tx, change, sacrifices) : 'it has recovered'));
}

/** Returns the objection of a policy, of `objection` or of the pool map; undefined when the change was made. */
export async function excludeUnless(
  service: PoolService,
  change: TargetsChange,
  objection: (tx: RdbTx) => string | undefined,
): Promise<string | undefined> {
  try {
    let refusal = (await service.readCommitted(objection)) ?? (await exclusionObjection(service));
    if (refusal !== undefined) return refusal;
    const op = { clientId: uuidGenerate(), clientTime: service.host.hlc.get() };
    const write = async (tx: RdbTx) =>
      (refusal = objection(tx)) === undefined ? changeTargets(service, tx, change) : { result: undefined };
    await service.write<unknown>(op, write, () => undefined, { isUrgent: true });
    return refusal;
  } catch (error) {
    if (isDaosError(error, 'RF', 'INVAL', 'BUSY')) return error.detail;
    throw error;
  }
}

/** Why an exclusion costs more than it gains, if so. */
export function costOf(service: PoolService, tx: RdbTx, change: TargetsChange, sacrifices: Exclusion['sacrifices']): string | undefined {
  if (sacrifices !== 'outdated' && !service.containerStates(tx).some(({ redundancyFactor }) => redundancyFactor > 0)) {
    return 'no container has redundancy';
  }
  const { map } = planTargetsChange(service.map, change, mapRulesOf(tx));
  const [container] = service.containersAtRisk(tx, withoutReturning(map), sacrifices === 'none' ? 0 : 1);
  return container && `container ${container} would become unclean`;
}
