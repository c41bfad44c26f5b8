import { DaosError, PoolMap } from '@daos/common';
import { orEarlier } from '@daos/common/internal';
import type { Xstream } from '@daos/engine';

import { POOL_LIST_DOUBTS } from '../../lease_rpc.js';
import type { DoubtList } from '../faults/doubts.js';
import {
  POOL_DRAIN,
  POOL_EVAL_SELF_HEAL,
  POOL_EXCLUDE,
  POOL_EXCLUDE_OUT,
  POOL_EXTEND,
  POOL_EXTEND_DOMAINS,
  POOL_QUERY_HEALTH,
  POOL_RANKS_GET,
  POOL_REBUILD_FAILURE,
  POOL_REBUILD_START,
  POOL_REBUILD_STOP,
  POOL_REINT,
  POOL_REPLACE,
  POOL_RETIRE,
  POOL_UPGRADE,
  type PoolMapChange,
  type RankTargets,
} from '../../membership_rpc.js';
import { POOL_QUERY } from '../../rpc.js';
import { POOL_SCRUB, ScrubAction, type PoolScrubStatus } from '../../scrub_rpc.js';
import type { PoolHealth } from '../../types.js';
import type { PoolSvcTarget } from '../api.js';
import { svcAnswer, svcCall } from '../svc_call.js';
import type { SuccessionStatus } from './succession.js';
import type { SuccessionRequest } from './succession_plan.js';

/*
 * The administrator's changes of a pool's members; they run in the system xstream of any engine. Where `rebuildVersion` is not 0, data
 * move now: until that has ended, targets stay in the state that the change gave them (DOWN, DRAIN, UP).
 */

/**
 * Takes targets out of service. DER_NONEXIST for an unknown rank or target; DER_RF when that costs too much redundancy,
 * unless forced.
 */
export function dsPoolSvcExclude(
  xs: Xstream,
  pool: PoolSvcTarget,
  targets: readonly RankTargets[],
  { force = false }: { readonly force?: boolean } = {},
): Promise<PoolMapChange> {
  return svcCall(xs, pool, POOL_EXCLUDE, { targets: wire(targets), force });
}

/** Has the data of targets copied away; they serve until that is done. DER_BUSY for targets that are being filled. */
export function dsPoolSvcDrain(xs: Xstream, pool: PoolSvcTarget, targets: readonly RankTargets[]): Promise<PoolMapChange> {
  return svcCall(xs, pool, POOL_DRAIN, { targets: wire(targets) });
}

/**
 * Takes excluded targets back. Their storage must be there, and is filled anew. DER_BUSY for targets that are being drained, DER_RF while
 * another rank is away that may have the only other replicas.
 */
export function dsPoolSvcReint(xs: Xstream, pool: PoolSvcTarget, targets: readonly RankTargets[]): Promise<PoolMapChange> {
  return svcCall(xs, pool, POOL_REINT, { targets: wire(targets) });
}

/** The leader's pool map. */
export async function dsPoolSvcMap(xs: Xstream, pool: PoolSvcTarget): Promise<PoolMap> {
  const { data, mapVersion } = await svcAnswer(xs, pool, POOL_QUERY, { bits: 0, mapVersion: 0 });
  return PoolMap.decode(data, mapVersion);
}

/** See `POOL_RETIRE`. */
export function dsPoolSvcRetire(
  xs: Xstream,
  pool: PoolSvcTarget,
  ranks: readonly number[],
  isDryRun: boolean,
): Promise<{ obstacle: string }> {
  return svcCall(xs, pool, POOL_RETIRE, { ranks, isDryRun });
}

/** See `POOL_REPLACE`. */
export function dsPoolSvcReplace(xs: Xstream, pool: PoolSvcTarget, action: number, request: SuccessionRequest): Promise<SuccessionStatus> {
  return orEarlier(svcCall(xs, pool, POOL_REPLACE, { action, ...request }), () => {
    const detail = `the leader of pool ${pool.poolUuid} runs a release before 0.8.0, which cannot replace a rank: upgrade all servers`;
    return { state: 'refused', detail, objects: 0n, totalObjects: 0n, bytes: 0n };
  });
}

/** Takes targets out of a pool that has no data yet, without a rebuild. */
export async function dsPoolSvcOmit(xs: Xstream, pool: PoolSvcTarget, targets: readonly RankTargets[]): Promise<void> {
  await dsPoolSvcExclude(xs, pool, targets, { force: true });
  await svcCall(xs, pool, POOL_EXCLUDE_OUT, { targets: wire(targets) });
}

export interface PoolExtendParams {
  readonly ranks: readonly number[];
  readonly targetsPerRank: number;
  /** As of PoolSvcCreateParams, with the complete path to each new rank; absent: they join the pool's only node. */
  readonly faultDomains?: readonly number[] | undefined;
  /** All members of each of those domains. */
  readonly domainRanks?: readonly { readonly id: number; readonly ranks: readonly number[] }[] | undefined;
}

/** Adds ranks, on which the pool's storage is already. DER_ALREADY when all are members. */
export function dsPoolSvcExtend(
  xs: Xstream,
  pool: PoolSvcTarget,
  { ranks, targetsPerRank, faultDomains = [], domainRanks = [] }: PoolExtendParams,
): Promise<PoolMapChange> {
  const request = { ranks, targetsPerRank, faultDomains };
  return orEarlier(svcCall(xs, pool, POOL_EXTEND_DOMAINS, { ...request, domainRanks }), () => svcCall(xs, pool, POOL_EXTEND, request));
}

/**
 * Ranks of the pool, whatever their state.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export async function dsPoolSvcRanks(xs: Xstream, pool: PoolSvcTarget): Promise<number[]> {
  return [...(await svcCall(xs, pool, POOL_RANKS_GET, {})).ranks];
}

/** Brings the pool's metadata to the present layout; one that has it is left as it is. DER_NOTSUPPORTED when it is too old. */
export async function dsPoolSvcUpgrade(xs: Xstream, pool: PoolSvcTarget): Promise<void> {
  await svcCall(xs, pool, POOL_UPGRADE, {});
}

/** Tells the pool the system's `self_heal` property: exclusions that it held back are tried again. */
export async function dsPoolSvcEvalSelfHeal(xs: Xstream, pool: PoolSvcTarget, systemPolicy: string): Promise<void> {
  await svcCall(xs, pool, POOL_EVAL_SELF_HEAL, { systemPolicy });
}

/** Has data move that were stopped, or that policies held back. DER_NOSYS without the module that moves them. */
export async function dsPoolSvcRebuildStart(xs: Xstream, pool: PoolSvcTarget): Promise<void> {
  await svcCall(xs, pool, POOL_REBUILD_START, {});
}

/** Stops the movement of data; see `PoolRebuild`. */
export async function dsPoolSvcRebuildStop(
  xs: Xstream,
  pool: PoolSvcTarget,
  { force = false }: { readonly force?: boolean } = {},
): Promise<void> {
  await svcCall(xs, pool, POOL_REBUILD_STOP, { force });
}

export function dsPoolSvcHealth(xs: Xstream, pool: PoolSvcTarget): Promise<PoolHealth> {
  return svcCall(xs, pool, POOL_QUERY_HEALTH, {});
}

/** The transactions in doubt; see `POOL_LIST_DOUBTS`. */
export function dsPoolSvcDoubts(xs: Xstream, pool: PoolSvcTarget): Promise<DoubtList> {
  return svcCall(xs, pool, POOL_LIST_DOUBTS, {});
}

function wire(targets: readonly RankTargets[]): { rank: number; targets: readonly number[] }[] {
  return targets.map(({ rank, targets: indexes = [] }) => ({ rank, targets: indexes }));
}

/** Where and why the pool's rebuild failed; empty when that is unknown. */
export async function dsPoolSvcRebuildFailure(xs: Xstream, pool: PoolSvcTarget): Promise<string> {
  return (await svcCall(xs, pool, POOL_REBUILD_FAILURE, {})).detail;
}

/** See `POOL_SCRUB`. */
export function dsPoolSvcScrub(xs: Xstream, pool: PoolSvcTarget, action: number): Promise<PoolScrubStatus> {
  return orEarlier(svcCall(xs, pool, POOL_SCRUB, { action }), () => {
    if (action === ScrubAction.QUERY) return { run: undefined, objects: [], omittedState: 0, devices: [] };
    throw new DaosError('NOTSUPPORTED', "the pool's leader runs an earlier release, which cannot scrub on request; upgrade all servers");
  });
}
