import { POOL_QUERY_BITS, POOL_QUERY_MASK_DEFAULT, RankSet } from '@daos/control';
import { MgmtMethod } from '@daos/drpc';
import { PoolQueryReq, PoolQueryResp } from '@daos/proto/mgmt/pool';

import type { ServerContext } from '../../context.js';
import type { UnaryHandler } from '../../grpc/chain.js';
import { isAvailable } from '../../system/member.js';
import { readProperty } from '../../system/properties.js';
import { isRetired } from '../../system/retired_ranks.js';
import { forwardToPool } from './forward.js';
import { servingInPart } from './ranks_in_use.js';
import { explainingRollback } from './rollback.js';

const DISABLED_RANKS = POOL_QUERY_BITS.disabled_engines;

/** What a pool's service knows, with what only the system knows: its policy of self-healing, and ranks that do not run. */
export function queryPool(context: ServerContext): UnaryHandler<PoolQueryReq, PoolQueryResp> {
  const forward = explainingRollback(context, forwardToPool(context, MgmtMethod.POOL_QUERY, PoolQueryReq, PoolQueryResp));
  return async (request, call) => {
    // DAOS's `pool list` sends no bits and means the usual ones.
    const queryMask = request.queryMask === 0n ? POOL_QUERY_MASK_DEFAULT : request.queryMask;
    const response = await forward(
      {
        ...request,
        queryMask: queryMask & (POOL_QUERY_BITS.rebuild | POOL_QUERY_BITS.dead_engines) ? queryMask | DISABLED_RANKS : queryMask,
      },
      call,
    );
    const { state } = context.ms.requireReplica();
    const { rebuild } = response;
    // The pool still counts a rank in that was not excluded from it: its data have a replica less all the same. Of those that were, it knows itself.
    const disabled = RankSet.parse(response.disabledRanks);
    const pool = state.poolByUuid(response.uuid);
    const stopped = (pool?.ranks ?? []).filter((rank) => {
      if (isRetired(state, rank)) return false;
      const member = state.memberByRank(rank);
      return member === undefined || !isAvailable(member);
    });
    const inPart = pool
      ? await servingInPart(
          context,
          pool,
          stopped.filter((rank) => disabled.has(rank)),
        )
      : [];
    const missing = stopped.filter((rank) => !disabled.has(rank) || inPart.includes(rank));
    const dead = new RankSet([...RankSet.parse(response.deadRanks), ...missing]);
    return {
      ...response,
      queryMask,
      disabledRanks: queryMask & DISABLED_RANKS ? response.disabledRanks : '',
      deadRanks: queryMask & POOL_QUERY_BITS.dead_engines ? dead.toString() : '',
      rebuild: rebuild && { ...rebuild, degraded: rebuild.degraded || response.health?.isDegraded === true || missing.length > 0 },
      sysSelfHealPolicy: readProperty(state.attributes, 'self_heal'),
    };
  };
}
