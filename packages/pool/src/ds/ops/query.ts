import { ComponentStatus, DaosError } from '@daos/common';
import { isExcluded, isServing } from '@daos/common/internal';
import { failPoint } from '@daos/engine';
import { FailId, getLogger } from '@daos/gurt';

import { POOL_REBUILD_NONE, PoolQueryBit, type PoolQueryResult, type PoolTargetInfo, type PoolTargetState } from '../../types.js';
import { deadRanksInUse, toleranceFacts } from '../health/facts.js';
import { isDegraded } from '../health/tolerance.js';
import { isLeftOut } from '../membership/map_plan.js';
import { poolRetiredRanks, withoutRetired } from '../membership/retirement.js';
import { POOL_GLOBAL_VERSION, PoolKey } from '../service/layout.js';
import type { PoolService } from '../service/pool_service.js';
import { poolLabel } from '../service/pool_props.js';
import { aggregateSpace, type TargetSpace } from '../shard/space.js';

const log = getLogger('pool');
const NO_SPACE = { totalBytes: 0, freeBytes: 0 };

/** Answers a query. Space is of the ranks that reply in time; the others count as dead, like those that failure detection has found. */
export async function poolQuery(service: PoolService, bits: number): Promise<PoolQueryResult> {
  const { map } = service;
  const deadRanks = deadRanksInUse(service);
  // judging the containers takes a lookup each, which connections and the queries of a complete pool are spared
  const judgesContainers = (bits & PoolQueryBit.REBUILD_STATUS) !== 0 && map.activeTargetCount() < map.targets.length;
  const facts = await service.read((tx) => ({
    isDegraded: isDegraded({ ...toleranceFacts(service, tx, deadRanks), containers: judgesContainers ? service.containerStates(tx) : [] }),
    label: poolLabel(tx),
    ...withoutRetired(map, poolRetiredRanks(tx)),
    layoutVersion: service.number(tx, PoolKey.GLOBAL_VERSION),
  }));
  const space = bits & PoolQueryBit.SPACE ? await querySpace(service) : { targets: [], deadRanks: [] };
  return {
    uuid: service.uuid,
    label: facts.label,
    targetCount: facts.targets.length,
    nodeCount: facts.ranks.length,
    disabledTargetCount: facts.targets.filter((target) => isExcluded(target) || isLeftOut(map, target)).length,
    isDegraded: facts.isDegraded,
    mapVersion: map.version,
    layoutVersion: facts.layoutVersion,
    upgradeLayoutVersion: POOL_GLOBAL_VERSION,
    leaderRank: service.host.rank,
    serviceRanks: service.serviceRanks(),
    enabledRanks: bits & PoolQueryBit.ENGINES_ENABLED ? map.enabledRanks() : [],
    disabledRanks: bits & PoolQueryBit.ENGINES_DISABLED ? facts.disabledRanks : [],
    deadRanks: map.servingRanks().filter((rank) => !service.host.isMember(rank) || space.deadRanks.includes(rank)),
    tiers: bits & PoolQueryBit.SPACE ? aggregateSpace(space.targets) : [],
    rebuild: service.rebuild?.status ?? POOL_REBUILD_NONE,
  };
}

/**
 * Targets of one rank, all of them when none are listed; without their space while the rank does not answer. DER_NONEXIST for an unknown
 * rank or target.
 */
export async function poolQueryTargets(service: PoolService, rank: number, wanted: readonly number[]): Promise<PoolTargetInfo[]> {
  const targets = service.map.targetsOfRank(rank);
  if (targets.length === 0) throw new DaosError('NONEXIST', `rank ${rank} is not in pool ${service.uuid}`);
  const chosen =
    wanted.length === 0
      ? targets
      : wanted.map((index) => {
          const target = targets.find((other) => other.index === index);
          if (!target) throw new DaosError('NONEXIST', `rank ${rank} has no target ${index} in pool ${service.uuid}`);
          return target;
        });
  const told = chosen.every(isExcluded) ? [] : await spaceOfRank(service, rank);
  const space = new Map(told.map((of) => [of.target, of]));
  return chosen.map((target) => {
    const { scm, nvme } = space.get(target.index) ?? { scm: NO_SPACE, nvme: NO_SPACE };
    return { rank, target: target.index, state: targetState(target.status), scm, nvme };
  });
}

async function spaceOfRank(service: PoolService, rank: number): Promise<TargetSpace[]> {
  try {
    return await service.host.queryRank(service.uuid, rank);
  } catch (error) {
    log.warn(`pool ${service.uuid}: cannot query the space of rank ${rank}: ${String(error)}`);
    return [];
  }
}

async function querySpace(service: PoolService): Promise<{ targets: TargetSpace[]; deadRanks: number[] }> {
  failPoint(FailId.POOL_QUERY_FAIL_CORPC, 'TIMEDOUT', `querying the ranks of pool ${service.uuid}`);
  const ranks = service.map.servingRanks().filter((rank) => service.host.isMember(rank));
  const answers = await Promise.allSettled(ranks.map((rank) => service.host.queryRank(service.uuid, rank)));
  const deadRanks: number[] = [];
  const targets = answers.flatMap((answer, i) => {
    const serves = ({ target }: TargetSpace): boolean => isServing(service.map.targetOf(ranks[i] ?? 0, target));
    if (answer.status === 'fulfilled') return answer.value.filter(serves);
    log.warn(`pool ${service.uuid}: cannot query the space of rank ${ranks[i]}: ${String(answer.reason)}`);
    deadRanks.push(ranks[i] ?? 0);
    return [];
  });
  return { targets, deadRanks };
}

const STATES = new Map<number, PoolTargetState>([
  [ComponentStatus.NEW, 'new'],
  [ComponentStatus.UP, 'up'],
  [ComponentStatus.UPIN, 'up_in'],
  [ComponentStatus.DOWN, 'down'],
  [ComponentStatus.DOWNOUT, 'down_out'],
  [ComponentStatus.DRAIN, 'drain'],
]);

function targetState(status: number): PoolTargetState {
  return STATES.get(status) ?? 'unknown';
}
