// Whether a pool can give the place of a rank to a successor. No I/O.
import { ComponentStatus, isDaosError, type PoolMap } from '@daos/common';
import { ancestorsOf, isInService, isReplaced, successionBegin } from '@daos/common/internal';

import { isOutAfterFailure } from './return_plan.js';
import type { RetirementFacts } from './retirement.js';

export interface SuccessionRequest {
  /** The rank, and the successors that have failed: each of these may have its place in some pools. */
  readonly ranks: readonly number[];
  readonly successor: number;
  /** The ranks that share a fault domain with the successor, for each level from its host upwards. */
  readonly neighbors: readonly (readonly number[])[];
  /** Gives up the data that only an excluded rank has. */
  readonly force: boolean;
}

export interface SuccessionFacts extends RetirementFacts {
  readonly isAlive: (rank: number) => boolean;
  /** The excluded ranks that the pool reintegrates automatically. */
  readonly returningRanks: readonly number[];
}

/** `waiting` ends without a command, and `refused` does not. */
export type SuccessionPlan =
  | { readonly state: 'absent' | 'filling' | 'placed' }
  | { readonly state: 'ready'; readonly rank: number; readonly map: PoolMap }
  | { readonly state: 'waiting' | 'refused'; readonly detail: string };

const { NEW, UP, DRAIN } = ComponentStatus;

export function planSuccession(facts: SuccessionFacts, request: SuccessionRequest): SuccessionPlan {
  const { map, name } = facts;
  const { ranks, successor } = request;
  if (map.succession?.successor === successor) return { state: 'filling' };
  const rank = ranks.find((one) => (map.rankDomain(one)?.status ?? NEW) !== NEW && one !== map.succession?.successor);
  if (rank === undefined) return { state: ranks.some((one) => isReplaced(map.rankDomain(one))) ? 'placed' : 'absent' };
  const refusal = crowding(map, rank, request);
  if (refusal !== undefined) return { state: 'refused', detail: `pool ${name}: ${refusal}` };
  const needy = request.force ? undefined : needyOf(facts, rank);
  if (needy) {
    const subject = `container ${needy.label ?? needy.uuid} of pool ${name} may have data only on rank ${rank}`;
    if (needy.unclean === 'recovering' && facts.isAlive(rank) && facts.returningRanks.includes(rank))
      return { state: 'waiting', detail: `${subject}, which has to be reintegrated first` };
    const remedy = `reintegrate it (dmg pool reintegrate --ranks=${rank} ${name}), or give the data up with --force`;
    return { state: 'refused', detail: `${subject}: ${remedy}` };
  }
  const delay = delayOf(facts, rank);
  if (delay !== undefined) return { state: 'waiting', detail: delay };
  try {
    return { state: 'ready', rank, map: successionBegin(map, rank, successor) };
  } catch (error) {
    if (!isDaosError(error, 'BUSY', 'INVAL')) throw error;
    return error.der === 'BUSY'
      ? { state: 'waiting', detail: error.detail }
      : { state: 'refused', detail: `pool ${name}: ${error.detail}` };
  }
}

/** Placement takes the successor to be in the fault domains of the rank. */
function crowding(map: PoolMap, rank: number, { neighbors, successor }: SuccessionRequest): string | undefined {
  const domainsOf = (one: number): number[] => {
    const domain = map.rankDomain(one);
    return domain && domain.status !== NEW && one !== map.succession?.successor
      ? ancestorsOf(map, domain).map(({ position }) => position)
      : [];
  };
  const own = domainsOf(rank);
  const [other] = neighbors.flatMap((ranks, level) => ranks.filter((one) => (domainsOf(one)[level] ?? own[level]) !== own[level]));
  if (other === undefined) return undefined;
  return `rank ${successor} shares a fault domain with rank ${other}, which rank ${rank} does not, so copies would fail together: choose another host`;
}

function needyOf({ map, containers }: RetirementFacts, rank: number): RetirementFacts['containers'][number] | undefined {
  const out = map.targetsOfRank(rank).filter(({ status }) => status !== UP);
  return containers.find(({ unclean, healthyVersion }) => unclean && out.some((one) => isOutAfterFailure(one, healthyVersion)));
}

function delayOf({ map, name, deadRanks }: RetirementFacts, rank: number): string | undefined {
  const dead = deadRanks.find((one) => map.targetsOfRank(one).some(isInService));
  if (dead !== undefined)
    return `rank ${dead} does not respond, and is not excluded yet; if it is lost with its data: dmg pool exclude --force --ranks=${dead} ${name}`;
  return map.targetsOfRank(rank).some(({ status }) => status === UP || status === DRAIN)
    ? `data is being moved to or from rank ${rank}`
    : undefined;
}
