import { ComponentStatus, isDaosError, uuidGenerate, type Epoch, type PoolMap, type Uuid } from '@daos/common';
import { dsContPlacement } from '@daos/container/ds';
import { dsContSnapshots } from '@daos/container/internal';
import type { Xstream } from '@daos/engine';
import { newest } from '@daos/object/internal';
import { poolPlacement } from '@daos/placement';
import type { PoolService, ReconciledContainer } from '@daos/pool/ds';

import type { PlaceRules } from '../target/placement_plan.js';
import { SessionCalls } from './calls.js';
import type { MergeRules } from './merge_group.js';
import { RestoredContainer } from './restored_container.js';
import type { RestoredTarget } from './transactions.js';

const { UP } = ComponentStatus;

/** See `PoolRebuild.reconcile`. After a failure the session stays open, so that nothing is aggregated before the next attempt. */
export async function reconcilePool(
  xs: Xstream,
  service: PoolService,
  moments: ReadonlyMap<number, Epoch>,
  signal: AbortSignal,
  complete?: ReadonlySet<number>,
): Promise<ReconciledContainer[]> {
  const { uuid: pool, map } = service;
  const targets = targetsOf(map, moments, complete);
  const placement = poolPlacement(map);
  const calls = new SessionCalls(xs, { pool, session: uuidGenerate() }, signal);
  const results: ReconciledContainer[] = [];
  await calls.open(targets, true, async () => {
    for (const { uuid } of await service.read((tx) => service.listContainers(tx))) {
      const rules = await rulesOf(xs, pool, uuid);
      if (rules) results.push(await new RestoredContainer(calls, uuid, placement, rules).reconcile(targets));
    }
  });
  await calls.close(targets);
  return results;
}

function targetsOf(map: PoolMap, moments: ReadonlyMap<number, Epoch>, complete: ReadonlySet<number> | undefined): RestoredTarget[] {
  const latest = newest([...moments.values()]);
  const hasMovedData = map.targets.some(({ inOutVersion }) => inOutVersion > 1);
  return map.servingTargets().flatMap(({ rank, index: target, status }) => {
    const moment = moments.get(rank);
    if (moment === undefined) return [];
    return [{ rank, target, moment, isComplete: status !== UP && (complete?.has(rank) ?? (moment === latest || !hasMovedData)) }];
  });
}

/** Undefined for a container that is being destroyed. */
async function rulesOf(xs: Xstream, pool: Uuid, container: Uuid): Promise<(PlaceRules & MergeRules) | undefined> {
  try {
    const { redundancyLevel: faultLevel, cellRecords } = await dsContPlacement(xs, pool, container);
    return { faultLevel, cellRecords, snapshots: await dsContSnapshots(xs, pool, container), repairsUpTo: undefined };
  } catch (error) {
    if (isDaosError(error, 'NONEXIST')) return undefined;
    throw error;
  }
}
