import { DaosError, isDaosError } from '@daos/common';
import { POOL_QUERY_BITS, REBUILD_OPERATIONS, RankSet, describeError } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { PoolDrainReq, PoolQueryReq, PoolQueryResp, PoolRebuildStartReq, PoolRebuildStopReq, PoolReintReq } from '@daos/proto/mgmt/pool';
import { DaosResp } from '@daos/proto/mgmt/svc';
import type {
  PoolRanksResp,
  PoolRebuildManageResult,
  SystemDrainReq,
  SystemDrainResp,
  SystemRebuildManageReq,
  SystemRebuildManageResp,
} from '@daos/proto/mgmt/system';
import { RankResult } from '@daos/proto/shared/ranks';

import type { ServerContext } from '../context.js';
import type { CallContext, UnaryHandler } from '../grpc/chain.js';
import { faultAdminExcluded } from '../faults.js';
import type { PoolRecord } from '../system/pool_record.js';
import { namedMembers } from '../system/selection.js';
import { forwardToPool } from './pools/forward.js';
import type { PoolLocks } from './pools/locks.js';
import type { PoolRankHandlers } from './pools/ranks.js';
import { servingInPart } from './pools/ranks_in_use.js';

/** Drains ranks in every pool that uses them, or takes them back in every pool that has them disabled. */
export function drainSystem(context: ServerContext, ranks: PoolRankHandlers): UnaryHandler<SystemDrainReq, SystemDrainResp> {
  const query = forwardToPool(context, MgmtMethod.POOL_QUERY, PoolQueryReq, PoolQueryResp);
  const concerned = async (pool: PoolRecord, wanted: RankSet, reint: boolean, call: CallContext): Promise<number[]> => {
    const queryMask = POOL_QUERY_BITS.disabled_engines | POOL_QUERY_BITS.enabled_engines;
    const found = await query(PoolQueryReq.fromPartial({ id: pool.uuid, queryMask }), call);
    const named = (text: string): number[] => RankSet.parse(text).ranks.filter((rank) => wanted.has(rank));
    const disabled = named(found.disabledRanks);
    return reint ? disabled : [...named(found.enabledRanks), ...(await servingInPart(context, pool, disabled))];
  };
  const changeOne = ({ pool, found }: PoolRanks, rank: number, { reint, force }: SystemDrainReq, call: CallContext): Promise<unknown> =>
    reint
      ? ranks.reintegrate(PoolReintReq.fromPartial({ id: pool.uuid, rank }), call)
      : ranks.drain(PoolDrainReq.fromPartial({ id: pool.uuid, rank, allRanks: found, force }), call);
  return async (request, call) => {
    const { ranks: rankText, hosts, reint, force } = request;
    const db = context.ms.requireLeader();
    const members = namedMembers(db.state.members, rankText, hosts, context.config.port);
    const excluded = members.filter(({ state }) => state === 'AdminExcluded');
    if (excluded.length > 0) throw faultAdminExcluded(new RankSet(excluded.map(({ rank }) => rank)).toString());
    const wanted = new RankSet(members.map(({ rank }) => rank));
    const changes: PoolRanks[] = [];
    for (const pool of readyPools(context)) {
      const found = await concerned(pool, wanted, reint, call).catch((error: unknown) => {
        throw new Error(`query on pool failed: ${describeError(error)}`, { cause: error });
      });
      if (found.length > 0) changes.push({ pool, found });
    }
    const refusals = reint || force ? [] : await drainRefusals(ranks, changes, call);
    if (refusals.length > 0) return { reint, responses: refusals };
    const responses: PoolRanksResp[] = [];
    for (const change of changes) {
      const results: RankResult[] = [];
      for (const rank of change.found) results.push(rankResult(rank, await failureOf(changeOne(change, rank, request, call))));
      responses.push({ id: poolId(change.pool), results });
    }
    return { reint, responses };
  };
}

/** The ranks that a command changes in a pool. */
interface PoolRanks {
  readonly pool: PoolRecord;
  readonly found: number[];
}

/** The pools in which the drain would lower the redundancy. Other failures are left to the drain itself, so that they stop no other pool. */
async function drainRefusals(ranks: PoolRankHandlers, changes: readonly PoolRanks[], call: CallContext): Promise<PoolRanksResp[]> {
  const refusals: PoolRanksResp[] = [];
  for (const { pool, found } of changes) {
    try {
      await ranks.drain(PoolDrainReq.fromPartial({ id: pool.uuid, rank: Math.min(...found), allRanks: found, dryRun: true }), call);
    } catch (error) {
      if (isDaosError(error, 'RF'))
        refusals.push({ id: poolId(pool), results: found.map((rank) => rankResult(rank, describeError(error))) });
    }
  }
  return refusals;
}

function rankResult(rank: number, failure: string): RankResult {
  return RankResult.fromPartial({ rank, errored: failure !== '', msg: failure });
}

/** Starts or stops the rebuild of every pool that is ready. */
export function manageRebuild(context: ServerContext, locks: PoolLocks): UnaryHandler<SystemRebuildManageReq, SystemRebuildManageResp> {
  const { start, stop } = rebuildHandlers(context, locks);
  return async ({ opCode, force }, call) => {
    context.ms.requireLeader();
    const isStart = opCode === REBUILD_OPERATIONS.start;
    if (!isStart && opCode !== REBUILD_OPERATIONS.stop) throw new DaosError('INVAL', `unknown rebuild operation ${opCode}`);
    const results: PoolRebuildManageResult[] = [];
    for (const pool of readyPools(context)) {
      const msg = await failureOf(
        isStart
          ? start(PoolRebuildStartReq.fromPartial({ id: pool.uuid }), call)
          : stop(PoolRebuildStopReq.fromPartial({ id: pool.uuid, force }), call),
      );
      results.push({ id: poolId(pool), opCode, errored: msg !== '', msg });
    }
    return { results };
  };
}

export interface RebuildHandlers {
  readonly start: UnaryHandler<PoolRebuildStartReq, DaosResp>;
  readonly stop: UnaryHandler<PoolRebuildStopReq, DaosResp>;
}

export function rebuildHandlers(context: ServerContext, locks: PoolLocks): RebuildHandlers {
  return {
    start: forwardToPool(context, MgmtMethod.POOL_REBUILD_START, PoolRebuildStartReq, DaosResp, { locks }),
    stop: forwardToPool(context, MgmtMethod.POOL_REBUILD_STOP, PoolRebuildStopReq, DaosResp, { locks }),
  };
}

function readyPools({ ms }: ServerContext): readonly PoolRecord[] {
  return ms.requireLeader().state.pools.filter(({ state }) => state === 'Ready');
}

function poolId({ label, uuid }: PoolRecord): string {
  return label === '' ? uuid : label;
}

/** Text of the failure; empty when there is none. */
async function failureOf(work: Promise<unknown>): Promise<string> {
  try {
    await work;
    return '';
  } catch (error) {
    return describeError(error);
  }
}
