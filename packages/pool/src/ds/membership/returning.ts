import { ComponentStatus, DaosError, PoolProp, type PoolTarget, type Uuid } from '@daos/common';

import type { RankTargets } from '../../membership_rpc.js';
import { REINT_INCREMENTAL, REINT_NO_DATA_SYNC, poolPropNumber } from '../service/pool_props.js';
import type { ContainerAudit } from '../service/pool_rebuild.js';
import type { PoolService } from '../service/pool_service.js';
import { absencesLoad } from './absences.js';
import { namedTargets, type TargetsChange } from './map_plan.js';
import { absentTargets } from './return_plan.js';

const { UPIN, DRAIN, DOWN, DOWNOUT } = ComponentStatus;

/**
 * Prepares excluded targets for their reintegration:
 * 1. Their ranks receive the pool map. One that was away still has the map in which it served.
 * 2. Unclean containers learn whether the targets bring their data back. This needs what step 3 deletes.
 * 3. The targets delete what will be copied again.
 *
 * DER_RF while a rank is away that may have the only other replicas, DER_NONEXIST for a rank without the pool's storage.
 */
export async function prepareReturning(service: PoolService, change: TargetsChange): Promise<void> {
  const { map, rebuild } = service;
  const returning = namedTargets(map, change).filter(({ status }) => (status & (DOWN | DOWNOUT)) !== 0);
  if (!rebuild || returning.length === 0) return;
  const { mode, isAutomatic, absences } = await service.read((tx) => ({
    mode: BigInt(poolPropNumber(tx, PoolProp.REINT_MODE)),
    isAutomatic: poolPropNumber(tx, PoolProp.AUTO_REINTEGRATE) !== 0,
    absences: absencesLoad(tx),
  }));
  if (mode !== REINT_NO_DATA_SYNC) checkSourcesPresent(service, returning);
  const ranks = byRank(returning);
  await Promise.all(ranks.map(async ({ rank }) => service.duties?.sendMap(rank)));

  // an administrator's exclusion may have been for damaged storage, which an audit of object IDs would not notice
  const absent = absentTargets(map, absences);
  const isTrusted = isAutomatic && returning.every((target) => absent.includes(target));
  const audit = (containers: readonly ContainerAudit[]): Promise<Uuid[]> =>
    isTrusted ? rebuild.audit(ranks, containers) : Promise.resolve([]);
  await service.targetsReturning(returning, audit);

  if (mode === REINT_NO_DATA_SYNC) return;
  await rebuild.discard(ranks, { keepsReplicas: change.source === 'detection' || mode === REINT_INCREMENTAL });
}

export function byRank(targets: readonly PoolTarget[]): Required<RankTargets>[] {
  const ranks = new Set(targets.map(({ rank }) => rank));
  return [...ranks].map((rank) => ({ rank, targets: targets.filter((target) => target.rank === rank).map(({ index }) => index) }));
}

function checkSourcesPresent({ map, host, uuid }: PoolService, returning: readonly PoolTarget[]): void {
  const away = map.targets.find(({ rank, status }) => (status & (UPIN | DRAIN)) !== 0 && !host.isMember(rank));
  if (!away || !returning.some(({ status }) => status === DOWN)) return;
  const why = `rank ${away.rank} is down and may hold the only other replicas of the data on the reintegrating targets`;
  throw new DaosError('RF', `pool ${uuid}: ${why}; try again when it is back`);
}
