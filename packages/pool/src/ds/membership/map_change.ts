import { ComponentStatus, DaosError, MapOp, PoolProp, type PoolMap, type PoolTarget } from '@daos/common';
import { isExcluded } from '@daos/common/internal';
import { getLogger } from '@daos/gurt';
import type { RdbTx } from '@daos/rdb';

import type { PoolMapChange } from '../../membership_rpc.js';
import { deviceUnder } from '../faults/faulty_devices.js';
import { checkEngines, checkJoining, runningRanks } from '../level/engines.js';
import { formatLevel, levelOfMap } from '../level/formats.js';
import { REINT_DATA_SYNC, REINT_NO_DATA_SYNC, poolPropNumber } from '../service/pool_props.js';
import type { PoolService, Written } from '../service/pool_service.js';
import type { OpId } from '../service/svc_ops.js';
import { absencesLoad, absencesUpdate } from './absences.js';
import {
  namedTargets,
  planExtension,
  planTargetsChange,
  withoutReturning,
  type Extension,
  type MapChangeSource,
  type MapPlan,
  type MapRules,
  type TargetsChange,
} from './map_plan.js';
import { holdMsOf, rebuildHoldMs, rebuildHoldSet } from './rebuild_hold.js';
import { planRebuild, type RebuildRequest, type RebuildRules } from './rebuild_policy.js';
import { refuseRetired } from './retirement.js';
import { absentTargets, withAttempt, withFailures, withoutTargets, type Absence } from './return_plan.js';
import { byRank, prepareReturning } from './returning.js';

const FAILED_NODES_DEFAULT = 2;
const log = getLogger('pool');

/**
 * Changes the states of targets; see `planTargetsChange`. Returning targets are prepared first (`prepareReturning`).
 * DER_NOTLEADER when another replica has to do it.
 */
export async function poolChangeTargets(service: PoolService, op: OpId, change: TargetsChange): Promise<PoolMapChange> {
  checkNotRestoring(service);
  const write = (made: TargetsChange): Promise<PoolMapChange> =>
    service.write(op, async (tx) => changeTargets(service, tx, made), mapChangeDecode, { isUrgent: change.op === MapOp.EXCLUDE });
  if (change.op !== MapOp.REINT) return write(change);
  return service.reintegrationLock.write(async () => {
    const prepared = await prepareReturning(service, change);
    await service.targetsPrepared(namedTargets(service.map, prepared));
    const returning = namedTargets(service.map, prepared).filter(isExcluded);
    const result = await write(prepared);
    // An administrator may have excluded them for damaged storage, and what they have kept is not copied again.
    const isDataSync = await service.read((tx) => BigInt(poolPropNumber(tx, PoolProp.REINT_MODE)) === REINT_DATA_SYNC);
    if (change.source === 'admin' && isDataSync && returning.length > 0)
      await service.scrub?.verifyRanks(byRank(returning).map(({ rank }) => rank));
    return result;
  });
}

/** Adds ranks to the pool; see `planExtension`. What an extension that was taken back has left there is deleted first. */
export async function poolExtend(service: PoolService, op: OpId, extension: Extension): Promise<PoolMapChange> {
  checkNotRestoring(service);
  const faulty = (await service.duties?.failures?.watch.faultyDevices(extension.ranks)) ?? [];
  await checkJoining(service, extension.ranks);
  const isWorking = (target: PoolTarget): boolean => !deviceUnder(faulty, target);
  const left = service.map.targetsByStatus(ComponentStatus.NEW).filter(({ rank }) => extension.ranks.includes(rank));
  await service.rebuild?.discard(byRank(left.filter(isWorking)));
  return service.write(
    op,
    async (tx) => {
      refuseRetired(tx, extension.ranks);
      const plan = planExtension(service.map, extension, mapRulesOf(tx), isWorking);
      // Its revert would raise the level, and older engines would then stop serving the pool.
      const level = levelOfMap(withoutReturning(plan.map));
      const action = `extend pool ${service.uuid} within one of its fault domains`;
      if (level > formatLevel(service, tx)) await checkEngines(service, [...runningRanks(service), ...extension.ranks], level, action);
      return replaceMap(service, tx, { plan, op: MapOp.EXTEND, source: 'admin' });
    },
    mapChangeDecode,
  );
}

export function checkNotRestoring({ host, uuid }: PoolService): void {
  if (host.isRestoring?.(uuid))
    throw new DaosError('BUSY', `pool ${uuid}: a rollback is being accepted; dmg system accept-rollback waits for that`);
}

/** Queues the change of targets in a transaction. */
export function changeTargets(service: PoolService, tx: RdbTx, change: TargetsChange): Written<PoolMapChange> {
  if (change.op === MapOp.REINT)
    refuseRetired(
      tx,
      change.targets.map(({ rank }) => rank),
    );
  const isOverruled = change.op === MapOp.REINT && change.source === 'detection' && !isAbsent(service.map, tx, change);
  const plan = isOverruled ? { map: service.map, rebuildVersion: 0 } : planTargetsChange(service.map, change, mapRulesOf(tx));
  if (change.op === MapOp.EXCLUDE && !change.force && plan.map !== service.map) checkContainers(service, tx, plan.map);
  if (!isOverruled) absencesUpdate(tx, (absences) => absencesAfter(absences, change, service.map, plan.map));
  const isChanged = plan.map !== service.map;
  const holdMs = change.absence ? holdMsOf(change.absence) : 0;
  const endsHold = !isChanged && change.source === 'admin' && change.op === MapOp.EXCLUDE && rebuildHoldMs(tx) > 0;
  if (isChanged || endsHold) rebuildHoldSet(tx, holdMs);
  const written = replaceMap(service, tx, { plan, op: change.op, source: change.source, holdMs });
  return endsHold ? { ...written, committed: () => service.policyChanged() } : written;
}

/** False when a command has named one of the targets while their automatic reintegration was being prepared. */
function isAbsent(map: PoolMap, tx: RdbTx, change: TargetsChange): boolean {
  const absent = absentTargets(map, absencesLoad(tx));
  return namedTargets(map, change).every((target) => absent.includes(target));
}

function absencesAfter(absences: readonly Absence[], change: TargetsChange, before: PoolMap, after: PoolMap): Absence[] {
  const ids = namedTargets(before, change).map(({ id }) => id);
  const ranks = change.targets.map(({ rank }) => rank);
  if (change.source === 'admin') return withoutTargets(absences, ids);
  if (change.op === MapOp.REINT) return withAttempt(absences, ranks, Date.now());
  // An orderly stop is no failure, so it costs no back-off.
  const isForgiven = ({ rank }: Absence): boolean => change.absence === 'planned' && ranks.includes(rank);
  return withFailures(absences, before, after).map((absence) => (isForgiven(absence) ? { ...absence, attempts: 0 } : absence));
}

/** DER_RF when containers would lose data that only the excluded targets hold. */
function checkContainers(service: PoolService, tx: RdbTx, map: PoolMap): void {
  const [first, ...others] = service.containersAtRisk(tx, withoutReturning(map));
  if (first === undefined) return;
  const what = `container ${first}${others.length > 0 ? ` and ${others.length} more` : ''}`;
  throw new DaosError(
    'RF',
    `pool ${service.uuid}: ${what} would lose data without these targets; --force excludes them anyway, and loses the data that has no other copy in service`,
  );
}

interface Replacement {
  readonly plan: MapPlan;
  readonly op: MapOp;
  readonly source: MapChangeSource;
  readonly holdMs?: number;
}

export function replaceMap(service: PoolService, tx: RdbTx, { plan, op, source, holdMs = 0 }: Replacement): Written<PoolMapChange> {
  const { map, rebuildVersion } = plan;
  const result = { mapVersion: map.version, rebuildVersion };
  if (map === service.map) return { result, data: mapChangeEncode(result) };
  if (map.rankDomain(service.host.rank)?.status !== ComponentStatus.UPIN) service.handOver(`rank ${service.host.rank} is leaving the pool`);
  const rebuild = planRebuild(op, rebuildVersion, source, { ...rebuildRulesOf(service, tx), holdMs });
  const adopt = service.replaceMap(tx, map, op, rebuild);
  const committed = () => {
    report(service, map, op, rebuild);
    adopt();
  };
  return { result, data: mapChangeEncode(result), committed };
}

/** What lets, or does not let, the pool's data move. */
export function rebuildRulesOf(service: PoolService, tx: RdbTx): RebuildRules & { readonly isReadOnly: boolean } {
  return {
    selfHeal: poolPropNumber(tx, PoolProp.SELF_HEAL),
    systemRebuilds: service.systemPolicy.rebuilds,
    holdMs: rebuildHoldMs(tx),
    isDisabled: process.env['DAOS_REBUILD'] === 'no',
    isReadOnly: mapRulesOf(tx).isReadOnly === true,
  };
}

function report(service: PoolService, map: PoolMap, op: MapOp, rebuild: RebuildRequest | undefined): void {
  const name = Object.entries(MapOp).find(([, number]) => number === op)?.[0];
  const pending = rebuild ? `; data movement is pending (rebuild ${rebuild.version})` : '';
  log.info(`pool ${service.uuid}: ${name} produced map version ${map.version}${pending}`);
}

export function mapRulesOf(tx: RdbTx): MapRules {
  return {
    failedNodesMax: failedNodesMax(process.env['DAOS_POOL_RF']),
    isReadOnly: poolPropNumber(tx, PoolProp.REINT_MODE) === Number(REINT_NO_DATA_SYNC),
  };
}

function failedNodesMax(text: string | undefined): number {
  return text !== undefined && /^[0-4]$/.test(text) ? Number(text) : FAILED_NODES_DEFAULT;
}

function mapChangeEncode({ mapVersion, rebuildVersion }: PoolMapChange): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeUInt32LE(mapVersion, 0);
  bytes.writeUInt32LE(rebuildVersion, 4);
  return bytes;
}

function mapChangeDecode(_tx: RdbTx, data: Uint8Array): PoolMapChange {
  const bytes = Buffer.from(data);
  return { mapVersion: bytes.readUInt32LE(0), rebuildVersion: bytes.readUInt32LE(4) };
}
