import { TAG_SYSTEM } from '@daos/cart';
import { ComponentStatus, DaosError, MapOp, isDaosError, poolMapUpdate, type PoolMap, type Uuid } from '@daos/common';
import { isUnknownRpc } from '@daos/common/internal';
import type { Xstream } from '@daos/engine';
import { getLogger } from '@daos/gurt';
import { POOL_SYSTEM, dsPoolSvcHealth, dsPoolSvcListContainers, svcCall, type PoolSvcTarget } from '@daos/pool/ds';
import { checkHasPlaces, dsPoolSvcMap } from '@daos/pool/internal';

import { CONT_PLACEMENT_FETCH, CONT_TGT_CLASSES } from '../../rpc.js';
import { domainsName, shrinkages, unmetDemand } from './plan.js';
import { mergeClasses, type StoredClasses } from './stored_classes.js';

export interface DrainRequest {
  /** The rank that is about to be drained. */
  readonly rank: number;
  /** Further ranks that the same command drains. */
  readonly allRanks: readonly number[];
  /** By index on each rank; empty: all. */
  readonly targets: readonly number[];
}

interface Survey {
  readonly classes: ReadonlyMap<Uuid, readonly number[]>;
  readonly silentRanks: readonly number[];
}

/** Containers that a refusal names. */
const NAMED_MAX = 3;
const SURVEY_TIMEOUT_MS = 10_000;
const log = getLogger('cont');

/**
 * DER_RF if a drain would lower the redundancy of a container, DER_INVAL if it would leave no target. Changes nothing, and leaves unknown
 * targets and those in other states to the pool service. Runs in the system xstream of any engine, so the pool's leader may be of 0.7.0;
 * the management service admits one change of a pool at a time.
 */
export async function dsContCheckDrain(xs: Xstream, pool: PoolSvcTarget, { rank, allRanks, targets }: DrainRequest): Promise<void> {
  const map = await dsPoolSvcMap(xs, pool);
  const isNamed = (index: number): boolean => targets.length === 0 || targets.includes(index);
  const named = [...new Set([rank, ...allRanks])].flatMap((one) => map.targetsOfRank(one));
  const leaving = named.filter(({ status, index }) => status === ComponentStatus.UPIN && isNamed(index));
  if (leaving.length === 0) return;
  const ids = leaving.map(({ id }) => id);
  checkHasPlaces(poolMapUpdate(map, MapOp.DRAIN, ids).map);

  const { classes, silentRanks } = await survey(xs, pool.poolUuid, map);
  const shrunk = shrinkages({ map, leaving: new Set(ids), silentRanks });
  if (shrunk.length === 0) return;
  const [containers, health] = await Promise.all([dsPoolSvcListContainers(xs, pool), dsPoolSvcHealth(xs, pool)]);
  const factors = new Map(health.containers.map(({ name, redundancyFactor }) => [name, redundancyFactor]));
  const weakened: string[] = [];
  for (const { uuid, label } of containers) {
    if (weakened.length > NAMED_MAX) break;
    const name = label ?? uuid;
    for (const shrinkage of shrunk) {
      const demand = unmetDemand(factors.get(name) ?? 0, classes.get(uuid) ?? [], shrinkage);
      if (!demand || (await faultLevelOf(xs, pool, map, uuid)) !== shrinkage.level) continue;
      const need = `${demand.domains} ${domainsName(shrinkage.level)}`;
      weakened.push(`container ${name}: ${demand.subject} needs ${need}, and ${shrinkage.after} would remain`);
    }
  }
  if (weakened.length > 0) throw refusal(weakened, silentRanks);
}

function refusal(weakened: readonly string[], silentRanks: readonly number[]): DaosError {
  const parts = [
    ...weakened.slice(0, NAMED_MAX),
    ...(weakened.length > NAMED_MAX ? ['and of further containers'] : []),
    ...(silentRanks.length > 0 ? [`rank ${silentRanks} does not respond`] : []),
    'extend the pool or reintegrate a rank first, or use --force',
  ];
  return new DaosError('RF', `the drain would lower the redundancy of ${parts.join('; ')}`);
}

/** Asks all ranks, because a shard of an erasure-coded group may hold nothing of an object. */
async function survey(xs: Xstream, pool: Uuid, map: PoolMap): Promise<Survey> {
  const { caller } = xs.tls(POOL_SYSTEM);
  const silentRanks: number[] = [];
  const classesOn = async (rank: number): Promise<readonly StoredClasses[]> => {
    try {
      return (await caller.call({ rank, tag: TAG_SYSTEM }, CONT_TGT_CLASSES, { pool }, { timeoutMs: SURVEY_TIMEOUT_MS })).output.containers;
    } catch (error) {
      if (!isDaosError(error)) throw error;
      log.warn(`pool ${pool}: a drain is checked without the object classes on rank ${rank}: ${error.message}`);
      // An engine of 0.7.0 works, and the other shards of its groups show their classes.
      if (!isUnknownRpc(error)) silentRanks.push(rank);
      return [];
    }
  };
  const lists = await Promise.all(map.servingRanks().map(classesOn));
  const classes = new Map(mergeClasses(lists.flat()).map(({ uuid, classIds }) => [uuid, classIds]));
  return { classes, silentRanks: silentRanks.sort((a, b) => a - b) };
}

/** Undefined for a container that is gone. */
async function faultLevelOf(xs: Xstream, pool: PoolSvcTarget, map: PoolMap, container: Uuid): Promise<number | undefined> {
  try {
    return map.faultLevel((await svcCall(xs, pool, CONT_PLACEMENT_FETCH, { container })).redundancyLevel);
  } catch (error) {
    if (!isDaosError(error, 'NONEXIST')) throw error;
    return undefined;
  }
}
