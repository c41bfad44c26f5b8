// Serves `POOL_REPLACE`. The management service repeats it until the state is `done`.
import { DaosError, MapOp, PoolProp, isDaosError, uuidGenerate, type PoolMap } from '@daos/common';
import { FeatureLevel, successionRevert } from '@daos/common/internal';
import type { RdbTx } from '@daos/rdb';

import { ReplaceAction } from '../../membership_rpc.js';
import { POOL_REBUILD_NONE } from '../../types.js';
import { neededDevices } from '../health/assessment.js';
import { runningRanks, successionRefusal } from '../level/engines.js';
import { formatRefusal } from '../level/formats.js';
import { mirrorsServices, planReplicas, replicaCountOf } from '../replicas/replica_plan.js';
import { poolLabel, poolPropNumber } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import type { OpId } from '../service/svc_ops.js';
import { absencesLoad } from './absences.js';
import { checkNotRestoring, poolChangeTargets, replaceMap } from './map_change.js';
import { rebuildHoldSet } from './rebuild_hold.js';
import { poolRetire, retirementFacts } from './retirement.js';
import { absentTargets } from './return_plan.js';
import { byRank } from './returning.js';
import { planSuccession, type SuccessionFacts, type SuccessionPlan, type SuccessionRequest } from './succession_plan.js';

export interface SuccessionStatus {
  /**
   * - `absent`: the pool has none of the ranks.
   * - `ready`, `waiting`, `refused`: it has not begun, or was reverted. `refused` also if it cannot go on without an administrator.
   * - `filling`: the successor is being filled and verified.
   * - `placed`: it is in service, and the pool service is leaving the rank.
   * - `done`: the pool does not need the rank.
   */
  readonly state: string;
  /** Why it waits or is refused; why the last rebuild has failed; or what was lost. */
  readonly detail: string;
  readonly objects: bigint;
  readonly totalObjects: bigint;
  readonly bytes: bigint;
}

type Planner = (tx: RdbTx) => SuccessionPlan;

export async function poolReplace(service: PoolService, action: number, request: SuccessionRequest): Promise<SuccessionStatus> {
  const { successor } = request;
  const planIn: Planner = (tx) => {
    const plan = planSuccession(successionFacts(service, tx), request);
    const isAhead = plan.state === 'ready' || plan.state === 'waiting';
    const detail = isAhead ? formatRefusal(service, tx, FeatureLevel.SUCCESSION, 'replace a rank') : undefined;
    return detail === undefined ? plan : { state: 'refused', detail };
  };
  if (action === ReplaceAction.REVERT)
    await changeMap(service, () => (service.map.succession?.successor === successor ? successionRevert(service.map) : service.map));
  const plan = await service.read(planIn);
  const status = statusOf(service, plan);
  const acts = action === ReplaceAction.ADVANCE;
  if (plan.state === 'filling') {
    const detail = await impasse(service);
    return detail === undefined ? status : { ...status, state: 'refused', detail };
  }
  if (plan.state === 'placed' && acts) return release(service, request, status);
  if (plan.state === 'waiting' && acts && request.force) return excludeDead(service, request, status);
  if (plan.state !== 'ready' || action === ReplaceAction.REVERT) return status;
  const refusal = await unfitness(service, plan.rank, successor);
  if (refusal !== undefined) return { ...status, state: 'refused', detail: refusal };
  if (action !== ReplaceAction.BEGIN) return status;
  await begin(service, successor, planIn);
  return statusOf(service, await service.read(planIn));
}

function successionFacts(service: PoolService, tx: RdbTx): SuccessionFacts {
  const absent = poolPropNumber(tx, PoolProp.AUTO_REINTEGRATE) === 0 ? [] : absentTargets(service.map, absencesLoad(tx));
  return {
    ...retirementFacts(service, tx),
    isAlive: (rank) => service.host.isMember(rank),
    returningRanks: absent.map(({ rank }) => rank),
  };
}

async function begin(service: PoolService, successor: number, planIn: Planner): Promise<void> {
  checkNotRestoring(service);
  await service.reintegrationLock.write(async () => {
    // This marks the containers that a failure of the rank has made unclean, of which the map will keep no trace.
    await service.targetsReturning([], () => Promise.resolve([]));
    if ((await service.read(planIn)).state !== 'ready') return;
    await service.rebuild?.discard(byRank(service.map.targetsOfRank(successor)));
    await changeMap(service, (tx) => {
      const plan = planIn(tx);
      if (plan.state !== 'ready') return service.map;
      rebuildHoldSet(tx, 0);
      return plan.map;
    });
  });
}

/** `make` decides by the current map, so a resent request needs no record of its outcome. */
async function changeMap(service: PoolService, make: (tx: RdbTx) => PoolMap): Promise<void> {
  const change = async (tx: RdbTx): Promise<ReturnType<typeof replaceMap>> => {
    const map = make(tx);
    return replaceMap(service, tx, { plan: { map, rebuildVersion: map.version }, op: MapOp.EXTEND, source: 'admin' });
  };
  await service.write(newOp(service), change, () => ({ mapVersion: 0, rebuildVersion: 0 }));
}

/** Whatever `self_heal` says, but not if data with redundancy would be lost. */
async function excludeDead(service: PoolService, { ranks }: SuccessionRequest, status: SuccessionStatus): Promise<SuccessionStatus> {
  const targets = ranks.flatMap((rank) => (service.map.hasServingTarget(rank) && !service.host.isMember(rank) ? { rank } : []));
  try {
    if (targets.length > 0) await poolChangeTargets(service, newOp(service), { op: MapOp.EXCLUDE, targets, source: 'admin' });
    return status;
  } catch (error) {
    if (!isDaosError(error, 'RF', 'INVAL')) throw error;
    return { ...status, state: 'refused' };
  }
}

/** A rebuild waits for a faulty device whose data may have no other copy, until an administrator decides about that. */
async function impasse(service: PoolService): Promise<string | undefined> {
  const { faults = [], watch } = service.duties?.failures ?? {};
  if (!watch || !faults.some(({ kind }) => kind === 'rebuild_stalled')) return undefined;
  const members = service.map.ranks().filter((rank) => service.host.isMember(rank));
  const faultyDevices = await watch.faultyDevices(members, { skipsSilent: true });
  const name = (await service.read(poolLabel)) ?? service.uuid;
  const rebuild = service.rebuild?.status ?? POOL_REBUILD_NONE;
  const [problem] = neededDevices({ map: service.map, name, rebuild, faults, faultyDevices, returns: [] });
  return problem && `pool ${name}: ${problem.text}`;
}

async function unfitness(service: PoolService, rank: number, successor: number): Promise<string | undefined> {
  const { map, duties } = service;
  if (!service.movesData) return `pool ${service.uuid} cannot move data, because rebuilds are disabled`;
  const refusal = await successionRefusal(service, [...runningRanks(service), successor], map.targetsOfRank(rank).length, successor);
  if (refusal !== undefined) return refusal;
  const [device] = (await duties?.failures?.watch.faultyDevices([successor])) ?? [];
  return device && `device ${device.uuid} of rank ${successor} is faulty: replace it with "dmg storage replace nvme"`;
}

async function release(service: PoolService, { ranks, successor }: SuccessionRequest, status: SuccessionStatus): Promise<SuccessionStatus> {
  const obstacle = await poolRetire(service, ranks, false);
  const { add } = planReplicas({
    map: service.map,
    replicas: service.serviceRanks(),
    self: service.host.rank,
    count: replicaCountOf(await service.read((tx) => poolPropNumber(tx, PoolProp.SVC_REDUN_FAC))),
    mirrors: mirrorsServices(),
    isAlive: (rank) => service.host.isMember(rank),
    seed: 0,
  });
  if (obstacle === '' && !add.includes(successor)) return { ...status, state: 'done' };
  service.duties?.upkeep.request();
  return { ...status, detail: obstacle };
}

function newOp({ host }: PoolService): OpId {
  return { clientId: uuidGenerate(), clientTime: host.hlc.get() };
}

function statusOf({ rebuild }: PoolService, plan: SuccessionPlan): SuccessionStatus {
  const { objects = 0, found = 0, bytes = 0, errorStatus = 0 } = rebuild?.status ?? {};
  const failure = errorStatus === 0 ? '' : (rebuild?.failureDetail ?? DaosError.fromStatus(errorStatus).message);
  const detail = 'detail' in plan ? plan.detail : failure;
  return { state: plan.state, detail, objects: BigInt(objects), totalObjects: BigInt(found), bytes: BigInt(bytes) };
}
