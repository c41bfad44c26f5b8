// Chooses the one state of a pool whose ranks were restored from different moments. No I/O and no clock.
import {
  ComponentStatus,
  DaosError,
  EPOCH_MAX,
  HLC_EPSILON_DEFAULT,
  MapOp,
  PoolMap,
  hlcToMs,
  poolMapUpdate,
  type Epoch,
  type PoolTarget,
  type Uuid,
} from '@daos/common';

import type { RankImage, RestorePlan } from '../../restore_rpc.js';
import { containerTolerance } from '../health/tolerance.js';
import { RENEW_MS } from '../lease/terms.js';
import { planTargetsChange } from '../membership/map_plan.js';
import type { ContainerState } from '../service/container_state.js';
import type { ReconciledContainer } from '../service/pool_rebuild.js';
import { placementOf } from './image_record.js';

/** The newest pool map that any rank has, and the ranks that have the pool. */
export interface Survey {
  readonly map: PoolMap;
  readonly images: ReadonlyMap<number, RankImage>;
  /** Ranks whose storage lacks the pool, as in an image from before they were added. */
  readonly emptyRanks?: readonly number[];
  /** The administrator states that the engines were last started from images, whatever they have detected. */
  readonly force?: boolean;
}

/** Clients and absent ranks ignore maps and leaders below those of the lost history, so this many versions and terms are skipped. */
const HISTORY_GAP = 100_000;
/** Ranks that stop together record times that are this close. */
const TOGETHER_MS = 2 * RENEW_MS;
const { DOWN } = ComponentStatus;

/** In a forced survey, the ranks that may lack modifications from an epoch on, although no mark shows it: all but the newest. */
export function suspectedRanks({ map, images, force }: Survey): Map<number, Epoch> {
  const ranks = [...images]
    .filter(([rank]) => force && map.hasServingTarget(rank))
    .sort(([, a], [, b]) => Number(b.startedFrom - a.startedFrom));
  // A rank that has detected its rollback may already have been emptied, which makes it look new.
  const newest = ranks.find(([rank, { isRolledBack }]) => map.hasTargetInService(rank) && !isRolledBack) ?? ranks[0];
  const older = ranks.filter((one) => one !== newest).map(([rank, { startedFrom }]) => [rank, startedFrom] as const);
  return new Map(older.filter(([, startedFrom]) => startedFrom < EPOCH_MAX));
}

/** False if the pool heals by itself: only excluded ranks are rolled back, and they leave the service its quorum. */
export function needsAcceptance(survey: Survey): boolean {
  const { map, images, emptyRanks = [] } = survey;
  if (suspectedRanks(survey).size > 0 || emptyRanks.some((rank) => map.hasServingTarget(rank))) return true;
  const replicas = [...images.values()].filter(({ log }) => log);
  const rolledBack = replicas.filter(({ isRolledBack }) => isRolledBack).length;
  if (rolledBack > 0 && 2 * rolledBack >= replicas.length) return true;
  return [...images].some(([rank, { isRolledBack, isFenced }]) => isFenced || (isRolledBack && map.hasServingTarget(rank)));
}

/** The rank with the most recent service replica, by Raft's rule. DER_NOTREPLICA if none is left. */
export function keptReplica({ images }: Survey): number {
  const logs = [...images].flatMap(([rank, { log, servedUntil }]) => (log ? [{ rank, servedUntil, ...log }] : []));
  const [kept] = logs.sort((a, b) => b.term - a.term || b.index - a.index || Number(b.servedUntil - a.servedUntil));
  if (!kept) throw new DaosError('NOTREPLICA', 'no running rank has a replica of the pool service; restore and start one that had');
  return kept.rank;
}

export function planRestore(survey: Survey): RestorePlan {
  const { images } = survey;
  const map = withoutUnseenExclusions(survey);
  const term = Math.max(...[...images.values()].map((image) => image.term)) + HISTORY_GAP;
  const absent = map.ranks().filter((rank) => !images.has(rank));
  return withoutRanks({ term, mapVersion: map.version + HISTORY_GAP, map: map.encode(), ranks: momentsOf(survey, map) }, absent);
}

function momentsOf(survey: Survey, map: PoolMap): RestorePlan['ranks'] {
  const images = [...survey.images];
  const placement = placementOf(map);
  // A later map may count on shards that its image has only in part.
  const isPartial = ({ isFilling, servedVersion }: RankImage): boolean => isFilling && servedVersion < survey.map.version;
  const serving = images.flatMap(([rank, image]) => (map.hasTargetInService(rank) && !isPartial(image) ? [image] : []));
  const newest = serving.reduce((most, { servedUntil }) => (servedUntil > most ? servedUntil : most), 0n);
  const isLatest = ({ isRolledBack, servedUntil }: RankImage): boolean => !isRolledBack && hlcToMs(newest - servedUntil) <= TOGETHER_MS;
  // A replica has witnessed all ranks, so one that it does not contradict has lost nothing, however early it stopped.
  const isWitnessed = serving.some((image) => image.log && isLatest(image));
  const suspected = suspectedRanks(survey);
  return images.map(([rank, image]) => {
    const lacksNothing = image.servedUntil === newest || isLatest(image) || (isWitnessed && !image.isRolledBack);
    const moment = isPartial(image) ? 0n : lacksNothing ? EPOCH_MAX : image.servedUntil;
    // Such close images have no certain order, so they keep one moment and are merged.
    const certain = isPartial(image) ? 0n : (suspected.get(rank) ?? moment);
    // The epochs of modifications come from the clocks of other ranks.
    const completeUntil = image.placement === placement && certain > HLC_EPSILON_DEFAULT ? certain - HLC_EPSILON_DEFAULT : 0n;
    return { rank, moment, completeUntil };
  });
}

/** Excludes ranks, whatever is lost by that. DER_INVAL if none would be left. */
export function withoutRanks(plan: RestorePlan, absent: readonly number[]): RestorePlan {
  const before = mapOf(plan);
  const targets = absent.filter((rank) => before.hasServingTarget(rank)).map((rank) => ({ rank }));
  const change = { op: MapOp.EXCLUDE, targets, source: 'detection', force: true } as const;
  const map = targets.length > 0 ? planTargetsChange(before, change, { failedNodesMax: Infinity }).map : before;
  return { ...plan, mapVersion: map.version, map: map.encode(), ranks: plan.ranks.filter(({ rank }) => !absent.includes(rank)) };
}

export function mapOf({ map, mapVersion }: RestorePlan): PoolMap {
  return PoolMap.decode(map, mapVersion);
}

/**
 * The containers whose redundancy groups may have ended up with the states of different moments. A container is whole if it tolerates
 * the failure of all ranks that may lack its last modification: then every group has had a complete source.
 *
 * A group that lies on such ranks alone has no trace of what it has lost, so a container counts as modified for as long as it had a
 * writer. `states` are from after the eviction of all handles.
 */
export function tornContainers(plan: RestorePlan, states: readonly ContainerState[], results: readonly ReconciledContainer[]): Uuid[] {
  const map = mapOf(plan);
  const byUuid = new Map(results.map((result) => [result.uuid, result]));
  // What was written after the most complete image is given up with the rollback, in all groups alike.
  const restoredTo = plan.ranks.reduce((most, { completeUntil }) => (completeUntil > most ? completeUntil : most), 0n);
  const isTorn = (container: ContainerState): boolean => {
    const { lastModified = 0n, lostObjects = 0 } = byUuid.get(container.uuid) ?? {};
    const { writerClosedAt = 0n } = container;
    const mayLack = (until: Epoch): boolean => until <= lastModified || (until <= writerClosedAt && until < restoredTo);
    const deadRanks = plan.ranks.filter(({ completeUntil }) => mayLack(completeUntil)).map(({ rank }) => rank);
    return lostObjects > 0 || containerTolerance({ map, deadRanks }, container) < 0;
  };
  return states.filter(isTorn).map(({ uuid }) => uuid);
}

/**
 * A server that is stopped for its image leaves the pool first. If the images of all serving ranks are older than that, it has missed
 * none of their writes, and has the newest data.
 */
function withoutUnseenExclusions({ map, images }: Survey): PoolMap {
  const serving = [...images].flatMap(([rank, image]) => (map.hasTargetInService(rank) ? [image] : []));
  const hasServedLast = (image: RankImage | undefined): boolean =>
    image !== undefined && serving.every(({ servedUntil }) => hlcToMs(image.servedUntil - servedUntil) > TOGETHER_MS);
  // A target with flags was emptied for a return.
  const wasInService = ({ rank, failSeq, flags }: PoolTarget): boolean =>
    flags === 0 && serving.every(({ servedVersion }) => servedVersion < failSeq) && hasServedLast(images.get(rank));
  const left = map.targetsByStatus(DOWN).filter(wasInService);
  const ids = left.map(({ id }) => id);
  return poolMapUpdate(poolMapUpdate(map, MapOp.REINT, ids).map, MapOp.FINISH_REBUILD, ids).map;
}
