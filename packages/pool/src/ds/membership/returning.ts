import { ComponentStatus, DaosError, PoolProp, retrying, type PoolTarget, type Uuid } from '@daos/common';
import { isExcluded, isServing } from '@daos/common/internal';

import type { RankTargets } from '../../membership_rpc.js';
import { deviceUnder, type FaultyDevice } from '../faults/faulty_devices.js';
import { checkJoining } from '../level/engines.js';
import { poolPropNumber } from '../service/pool_props.js';
import type { ContainerAudit } from '../service/pool_rebuild.js';
import type { PoolService } from '../service/pool_service.js';
import { absencesLoad } from './absences.js';
import { isLeftOut, namedTargets, type TargetsChange } from './map_plan.js';
import { absentTargets } from './return_plan.js';

const { DOWN } = ComponentStatus;
const NO_SPACE = new DaosError('NOSPACE').status;
const VERIFY_RETRY = { pauses: { nextMs: () => 100 }, timeoutMs: 5000 };

/** Returns the change without the targets of faulty devices, and prepares the others. DER_NVME_IO if it asks for nothing else. */
export async function prepareReturning(service: PoolService, change: TargetsChange): Promise<TargetsChange> {
  const { map, host } = service;
  const named = namedTargets(map, change);
  const members = map.ranks().filter((rank) => host.isMember(rank));
  const faulty = (await service.duties?.failures?.watch.faultyDevices(members, { skipsSilent: true })) ?? [];
  const [device] = named.flatMap((target) => (isServing(target) ? [] : (deviceUnder(faulty, target) ?? [])));
  const working = named.filter((target) => !deviceUnder(faulty, target));
  if (device && working.every(isServing)) {
    throw new DaosError(
      'NVME_IO',
      `device ${device.uuid} of rank ${device.rank} is faulty: "dmg storage replace nvme" reintegrates its targets`,
    );
  }
  const narrowed = device ? { ...change, targets: byRank(working) } : change;
  const [faultySource] = map.targetsInService().flatMap((target) => deviceUnder(faulty, target) ?? []);
  await prepareTargets(service, narrowed, faultySource);
  const late = working.filter((target) => isLeftOut(map, target));
  if (late.length > 0) await service.rebuild?.discard(byRank(late));
  return narrowed;
}

/**
 * Prepares excluded targets for their reintegration:
 * 1. Their ranks receive the pool map. One that was away still has the map in which it served.
 * 2. Unclean containers learn whether the targets bring their data back. This needs what step 3 deletes.
 * 3. The targets delete what will be copied again. They keep their replicas, which may be the only intact ones.
 *
 * DER_RF while a rank is away that may have the only other replicas, DER_NONEXIST for a rank without the pool's storage.
 */
async function prepareTargets(service: PoolService, change: TargetsChange, faultySource: FaultyDevice | undefined): Promise<void> {
  const { map, rebuild } = service;
  const returning = namedTargets(map, change).filter(isExcluded);
  if (!rebuild || returning.length === 0) return;
  const { isAutomatic, absences } = await service.read((tx) => ({
    isAutomatic: poolPropNumber(tx, PoolProp.AUTO_REINTEGRATE) !== 0,
    absences: absencesLoad(tx),
  }));
  checkSourcesPresent(service, returning);
  const ranks = byRank(returning);
  await Promise.all(ranks.map(async ({ rank }) => service.duties?.sendMap(rank)));
  await checkJoining(
    service,
    ranks.map(({ rank }) => rank),
  );
  const outdated = await rolledBackRanks(service, ranks);
  if (change.source === 'detection') for (const rank of outdated) await checkNotDiverged(service, rank);
  if (faultySource && outdated.length > 0) {
    const why = `rank ${outdated} has gone back in time, but may hold the only other copies of the data on faulty device ${faultySource.uuid}`;
    throw new DaosError('RF', `pool ${service.uuid}: ${why}; return that device to service first`);
  }

  // an administrator's exclusion may have been for damaged storage, which an audit of object IDs would not notice
  const absent = absentTargets(map, absences);
  const isTrusted = isAutomatic && outdated.length === 0 && returning.every((target) => absent.includes(target));
  const audit = (containers: readonly ContainerAudit[]): Promise<Uuid[]> =>
    isTrusted ? rebuild.audit(ranks, containers) : Promise.resolve([]);
  await service.targetsReturning(returning, audit);

  // Stale replicas are deleted only as they are replaced, so a target that left the pool full may have no room for the first copy.
  const hadNoRoom = rebuild.status.errorStatus === NO_SPACE;
  await rebuild.discard(ranks, { keepsReplicas: faultySource !== undefined || (outdated.length === 0 && !hadNoRoom) });
  // A target that stays out is refilled, or compared with its sources, whenever it returns.
  const emptied = outdated.filter((rank) => !map.hasServingTarget(rank));
  await Promise.all(emptied.map(async (rank) => service.duties?.failures?.watch.discarded(rank)));
}

/** DER_AGAIN while the fault lasts for which a rank may have been excluded: its links are tried in both directions. */
export async function checkFit(service: PoolService, rank: number): Promise<void> {
  const watch = service.duties?.failures?.watch;
  if (!watch) return;
  const peers = [...new Set(service.map.targetsInService().map((target) => target.rank))].filter((peer) => peer !== rank);
  const [failure, probe] = await Promise.all([watch.ping(rank), watch.probe(rank, peers)]);
  const [peer] = probe?.unreachable ?? [];
  if (failure) throw new DaosError('AGAIN', 'one of its ports does not respond');
  if (peer) throw new DaosError('AGAIN', `it cannot reach rank ${peer.rank}`);
  if (probe?.stalled !== undefined) throw new DaosError('AGAIN', `${probe.stalled} does not respond`);
  if (probe?.isLeaving) throw new DaosError('AGAIN', 'it is stopping');
}

/** DER_AGAIN while a rank that has just started does not know yet. */
async function rolledBackRanks(service: PoolService, ranks: readonly RankTargets[]): Promise<number[]> {
  const watch = service.duties?.failures?.watch;
  const isRolledBack = async (rank: number): Promise<boolean> => {
    const probe = await watch?.probe(rank, []);
    if (probe && !probe.isVerified) throw new DaosError('AGAIN', `rank ${rank} has not verified the age of its storage yet`);
    return probe?.isRolledBack === true;
  };
  const verdicts = await Promise.all(ranks.map(({ rank }) => retrying(VERIFY_RETRY, () => isRolledBack(rank))));
  return ranks.filter((_, i) => verdicts[i]).map(({ rank }) => rank);
}

async function checkNotDiverged(service: PoolService, rank: number): Promise<void> {
  if (!(await service.duties?.failures?.watch.isDiverged(rank))) return;
  throw new DaosError(
    'NO_PERM',
    'it may have writes that the pool has lost in a restore from older images; reintegrating it discards them',
  );
}

export function byRank(targets: readonly PoolTarget[]): Required<RankTargets>[] {
  const ranks = new Set(targets.map(({ rank }) => rank));
  return [...ranks].map((rank) => ({ rank, targets: targets.filter((target) => target.rank === rank).map(({ index }) => index) }));
}

function checkSourcesPresent({ map, host, uuid }: PoolService, returning: readonly PoolTarget[]): void {
  const away = map.targetsInService().find(({ rank }) => !host.isMember(rank));
  if (!away || !returning.some(({ status }) => status === DOWN)) return;
  const why = `rank ${away.rank} is down and may hold the only other replicas of the data on the reintegrating targets`;
  throw new DaosError('RF', `pool ${uuid}: ${why}; try again when it is back`);
}
