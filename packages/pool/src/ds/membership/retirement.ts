import { f, messageCodec } from '@daos/cart';
import { ComponentFlag, ComponentStatus, DaosError, type PoolMap } from '@daos/common';
import type { RdbTx } from '@daos/rdb';

import type { ContainerState } from '../service/container_state.js';
import { PATH_ROOT, PoolKey } from '../service/layout.js';
import { poolLabel } from '../service/pool_props.js';
import type { PoolService } from '../service/pool_service.js';
import { absencesUpdate } from './absences.js';
import { isOutAfterFailure } from './return_plan.js';

const { UP, UPIN, DRAIN, DOWN } = ComponentStatus;
const codec = messageCodec({ ranks: f.array(f.u32) });

export interface RetirementFacts {
  /** The pool's label or UUID, for commands. */
  readonly name: string;
  readonly map: PoolMap;
  readonly serviceRanks: readonly number[];
  /** Ranks that stay in the pool, and do not run. */
  readonly deadRanks: readonly number[];
  readonly containers: readonly ContainerState[];
}

/** The ranks that have left for good. They stay in the pool map, because placement depends on its history. */
export function poolRetiredRanks(tx: Pick<RdbTx, 'lookup'>): readonly number[] {
  const bytes = tx.lookup(PATH_ROOT, PoolKey.RETIRED_RANKS);
  return bytes ? codec.decode(bytes).ranks : [];
}

/** What queries and metrics count of a map. A rank that a replacement has left without a place is not counted either. */
export function withoutRetired(map: PoolMap, retired: readonly number[]) {
  const counts = (rank: number): boolean => !retired.includes(rank) && map.rankDomain(rank)?.flags !== ComponentFlag.SURPLUS;
  return {
    ranks: map.ranks().filter(counts),
    disabledRanks: map.disabledRanks().filter(counts),
    targets: map.targets.filter(({ rank }) => counts(rank)),
  };
}

/** DER_NO_PERM for a rank that this pool has retired. The system refuses it earlier, unless its retirement was interrupted. */
export function refuseRetired(tx: RdbTx, ranks: readonly number[]): void {
  const rank = poolRetiredRanks(tx).find((one) => ranks.includes(one));
  if (rank !== undefined)
    throw new DaosError('NO_PERM', `rank ${rank} is being retired: finish that with dmg system retire --ranks=${rank}`);
}

/** Serves `POOL_RETIRE`. */
export async function poolRetire(service: PoolService, ranks: readonly number[], isDryRun: boolean): Promise<string> {
  const obstacle = await record(service, ranks, isDryRun);
  const holder = service.serviceRanks().find((rank) => ranks.includes(rank));
  if (obstacle !== '' || isDryRun || holder === undefined) return obstacle;
  service.duties?.upkeep.request();
  return `pool ${service.uuid} is still moving its service replica off rank ${holder}: run the command again`;
}

function record(service: PoolService, ranks: readonly number[], isDryRun: boolean): Promise<string> {
  return service.change(async (tx) => {
    const { map } = service;
    const retired = poolRetiredRanks(tx);
    const leaving = ranks.filter((rank) => map.rankDomain(rank) && !retired.includes(rank));
    if (leaving.length === 0) return '';
    const facts = retirementFacts(service, tx);
    const [obstacle = ''] = leaving.flatMap((rank) => retirementObstacle(facts, rank) ?? []);
    if (obstacle !== '' || isDryRun) return obstacle;
    tx.update(PATH_ROOT, PoolKey.RETIRED_RANKS, codec.encode({ ranks: [...retired, ...leaving] }));
    absencesUpdate(tx, (absences) => absences.filter(({ rank }) => !leaving.includes(rank)));
    return '';
  });
}

export function retirementFacts(service: PoolService, tx: RdbTx): RetirementFacts {
  const { map } = service;
  return {
    name: poolLabel(tx) ?? service.uuid,
    map,
    serviceRanks: service.serviceRanks(),
    deadRanks: map.servingRanks().filter((rank) => !service.host.isMember(rank)),
    containers: service.containerStates(tx),
  };
}

/** Why a pool still needs a rank, with the remedy. */
export function retirementObstacle({ name, map, serviceRanks, deadRanks, containers }: RetirementFacts, rank: number): string | undefined {
  const targets = map.targetsOfRank(rank);
  const hasStatus = (mask: number): boolean => targets.some(({ status }) => (status & mask) !== 0);
  if (hasStatus(UP | UPIN)) {
    return `pool ${name} has data on rank ${rank}: run \`dmg system drain --ranks=${rank}\`, or if the rank is lost, \`dmg pool exclude --ranks=${rank} ${name}\`, which gives up its objects without redundancy`;
  }
  if (hasStatus(DRAIN | DOWN)) {
    return `pool ${name} has yet to rebuild the data of rank ${rank}: retry when \`dmg pool query ${name}\` shows "Rebuild done"`;
  }
  const needy = containers.find(({ unclean, healthyVersion }) => unclean && targets.some((one) => isOutAfterFailure(one, healthyVersion)));
  if (needy) {
    const container = needy.label ?? needy.uuid;
    return (
      `container ${container} of pool ${name} may have data only on rank ${rank}: reintegrate the rank and drain it, or give that data up with ` +
      `\`daos container set-prop --force ${name} ${container} status:healthy\``
    );
  }
  if (!serviceRanks.includes(rank) || deadRanks.length === 0) return undefined;
  return `pool ${name} needs its service replica on rank ${rank} while rank ${deadRanks} is down: start or exclude that first`;
}
